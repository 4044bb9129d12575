// Writes the chunks of a run as they arrive, so that any node can resume or stop it.
import type { UIMessageChunk } from "ai";
import type { Condition, Operation } from "../data/ref.js";
import { Conflict } from "../errors.js";
import { sleep } from "../http/retry.js";
import { assign, remove } from "../operations.js";
import type { WriteOptions } from "../space.js";
import { type End, type Line, type Stop, stopPath } from "./layout.js";
import { batchMs, type StoredChat } from "./stored-chat.js";

/** A silent run writes this often, to renew its lease and to notice a stop. */
const heartbeatMs = 1000;
/** How long the end of a run is retried, and how long its chunks stay afterwards. */
const lingerMs = 60_000;

export class Recording {
  readonly chunks: UIMessageChunk[] = [];
  readonly #stopped = new AbortController();
  readonly #ended = new AbortController();
  #stop: Stop | undefined;
  #storedChunks = 0;
  #writes = 0;
  #writing: Promise<void> | undefined;

  /** `opening` stores the run's question and start. */
  constructor(
    private readonly chat: StoredChat,
    private readonly run: string,
    private readonly opening: Operation[],
    private readonly leaseMs: number,
  ) {}

  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Commits the opening and spends the rights, or does neither. */
  async begin(rights: string[]): Promise<void> {
    await this.chat.spend(rights, [...this.opening, ...this.#line(0)]);
    this.#writes++;
    this.#writing = this.#keepWriting();
  }

  async end(makeEntry: () => Promise<End>): Promise<void> {
    const { space, paths } = this.chat;
    try {
      // A read finds a node that is alive sooner than a durable write does.
      const entry = await space
        .call("read", { paths: [] }, { retryForMs: lingerMs })
        .then(makeEntry)
        .finally(() => this.#ended.abort());
      await this.#writing;
      const expiry: Operation = { op: "expire", path: paths.run(this.run), in_ms: lingerMs };
      await this.#write({ retryForMs: lingerMs }, [paths.push(entry), expiry]);
    } finally {
      // Chunks that were in flight have survived the removal of the chat.
      if (this.#stop === "delete") await space.apply([remove(paths.run(this.run))]);
      if (this.#stop === "erase") await space.call("erase", { path: paths.run(this.run) });
    }
  }

  async #keepWriting(): Promise<void> {
    const { signal } = this.#ended;
    for (let writtenAt = performance.now(); await sleep(batchMs, signal), !signal.aborted;) {
      const isDue = performance.now() - writtenAt >= Math.min(heartbeatMs, this.leaseMs / 3);
      if (!isDue && this.#storedChunks === this.chunks.length) continue;
      writtenAt = performance.now();
      // The page still gets the answer. The next write includes these chunks, and `end` reports a lasting failure.
      await this.#write({ wait: "applied" }).catch(() => {});
    }
  }

  /** A node that lacks the previous write gets the whole run again. */
  async #write(options: WriteOptions, ending?: Operation[]): Promise<void> {
    const { space, paths } = this.chat;
    const path = stopPath(this.run);
    for (let isWhole = false; !this.#stop || this.#stop === "stop";) {
      const conditions: Condition[] = [this.#stop ? { path, equals: this.#stop } : { path, exists: false }];
      if (!isWhole) conditions.push({ path: paths.writes(this.run), equals: this.#writes });
      const count = this.chunks.length;
      const line = this.#line(isWhole ? 0 : this.#storedChunks, !!ending);
      try {
        const operations = [...(isWhole ? this.opening : []), ...line, ...(ending ?? []), ...this.chat.renewal()];
        await space.apply(operations, { ...options, if: conditions, idempotent: true });
        this.#storedChunks = count;
        this.#writes++;
        return;
      } catch (error) {
        if (!(error instanceof Conflict)) throw error;
      }
      const [stop] = (await space.read(path)) as [Stop?];
      isWhole ||= stop === this.#stop;
      this.#stop = stop;
      if (stop) this.#stopped.abort();
    }
  }

  #line(at: number, last = false): Operation[] {
    const { paths } = this.chat;
    const line: Line = { at, chunks: this.chunks.slice(at), lease: Date.now() + this.leaseMs, ...(last && { last }) };
    return [
      { op: "push", path: paths.lines(this.run), value: JSON.stringify(line) },
      assign(paths.writes(this.run), this.#writes + 1),
    ];
  }
}
