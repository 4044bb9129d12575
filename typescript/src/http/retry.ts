// The order and timing of a call's attempts (docs/reference/failover.md).
import type { Endpoint } from "./endpoint.js";

const firstDelayMs = 50;
const delayMsMax = 1000;

export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, signal?.aborted ? 0 : Math.min(ms, 2 ** 31 - 1));
    signal?.addEventListener("abort", wake);
  });
}

/** Yields the endpoint for each attempt, starting with `first`. Asking for another means that an attempt failed. */
export async function* attempts(
  endpoints: Endpoint[],
  first: Endpoint,
  retryForMs: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<Endpoint, void> {
  const start = endpoints.indexOf(first);
  const order = [...endpoints.slice(start), ...endpoints.slice(0, start)];
  let deadline: number | undefined;
  for (let delayMs = firstDelayMs; ; delayMs = Math.min(delayMs * 2, delayMsMax)) {
    for (const endpoint of order) {
      if (endpoint.notBefore > performance.now()) continue;
      yield endpoint;
      deadline ??= performance.now() + retryForMs;
    }
    const now = performance.now();
    deadline ??= now + retryForMs;
    const allowedAt = Math.min(...order.map((endpoint) => endpoint.notBefore));
    if (allowedAt >= deadline || now >= deadline) return;
    const pauseMs = Math.min((delayMs * (1 + Math.random())) / 2, deadline - now);
    await sleep(Math.max(pauseMs, allowedAt - now), signal);
    signal?.throwIfAborted();
  }
}
