/**
 * Yields what `work` emits, and throws what it throws. The work does not depend on the reader: after an abort,
 * LangChain may neither resume nor close this generator. Closing it waits for the work.
 */
export async function* detached<T>(work: (emit: (chunk: T) => void) => Promise<void>): AsyncGenerator<T> {
  const queue: T[] = [];
  let [wake, hasEnded] = [(): void => {}, false];
  const result = work((chunk) => {
    queue.push(chunk);
    wake();
  });
  const end = (): void => {
    hasEnded = true;
    wake();
  };
  const ended = result.then(end, end);
  try {
    while (queue.length || !hasEnded) {
      if (queue.length) yield* queue.splice(0);
      else await new Promise<void>((resolve) => (wake = resolve));
    }
    await result;
  } finally {
    await ended;
  }
}
