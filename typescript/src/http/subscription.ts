// Server-sent events that continue on another connection, and if necessary on another node.
import { ConnectionLost, hasCode } from "../errors.js";
import { parse } from "../json.js";
import type { Body } from "./endpoint.js";
import { sleep } from "./retry.js";
import type { CallOptions } from "./transport.js";

export type StreamOptions = Pick<CallOptions, "signal" | "retryForMs">;

export interface Connection {
  body: Body;
  /** Receives the ID of each event, before the event is reported. */
  onId?: (id: string) => void;
}

/** Connects. `id` is that of the last complete event, or empty; it is `undefined` on the first connection. */
type Open = (id: string | undefined, signal: AbortSignal) => Promise<Connection>;

const reconnectMs = 50;

/** A stream for one reader. It ends on `close()`, when its signal is aborted, or when a `for await` loop exits. */
export class Subscription<T> implements AsyncIterableIterator<T> {
  readonly #closed = new AbortController();
  readonly #signal: AbortSignal | undefined;
  #messages!: AsyncGenerator<T, void>;

  private constructor(signal: AbortSignal | undefined) {
    this.#signal = signal;
    signal?.addEventListener("abort", this.close);
  }

  static async start<T>(open: Open, convert: (data: never) => T, signal?: AbortSignal): Promise<Subscription<T>> {
    signal?.throwIfAborted();
    const subscription = new Subscription<T>(signal);
    try {
      subscription.#messages = subscription.#read(await open(undefined, subscription.#closed.signal), open, convert);
      return subscription;
    } catch (error) {
      subscription.close();
      throw error;
    }
  }

  readonly close = (): void => {
    this.#signal?.removeEventListener("abort", this.close);
    this.#closed.abort(this.#signal?.reason);
  };

  next(): Promise<IteratorResult<T, void>> {
    return this.#messages.next();
  }

  return(): Promise<IteratorResult<T, void>> {
    this.close();
    return this.#messages.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async *#read(connection: Connection, open: Open, convert: (data: never) => T): AsyncGenerator<T, void> {
    const { signal } = this.#closed;
    let lastId = "";
    try {
      for (;;) {
        for await (const { id, data } of eventsIn(connection.body)) {
          if (id) connection.onId?.(id);
          for (const line of data) {
            if (signal.aborted) return;
            yield convert(parse(line) as never);
          }
          lastId = id ?? lastId;
        }
        await sleep(reconnectMs, signal);
        connection = await open(lastId, signal);
      }
    } catch (cause) {
      if (signal.aborted) return;
      if (!hasCode(cause, "unavailable", "busy", "closed", "causal_timeout")) throw cause;
      throw new ConnectionLost("connection_lost", `cannot resume the stream: ${cause.message}`, "", { cause });
    } finally {
      this.close();
    }
  }
}

/** Yields the complete events, until the stream ends for any reason. */
async function* eventsIn(body: Body): AsyncGenerator<{ id?: string; data: string[] }, void> {
  let event: { id?: string; data: string[] } = { data: [] };
  let unfinished = "";
  for (let part; (part = await body.next().catch(() => undefined)) !== undefined;) {
    const lines = part.split("\n");
    lines[0] = unfinished + lines[0]!;
    unfinished = lines.pop()!;
    for (const line of lines) {
      if (line.startsWith("id: ")) event.id = line.slice(4);
      if (line.startsWith("data: ")) event.data.push(line.slice(6));
      if (line) continue;
      yield event;
      event = { data: [] };
    }
  }
  body.abort();
}
