// Reads and writes one chat.
import type { UIMessageChunk } from "ai";
import type { Operation } from "../data/ref.js";
import { Forbidden, OutcomeUnknown } from "../errors.js";
import { sleep } from "../http/retry.js";
import { randomId } from "../json.js";
import { assign } from "../operations.js";
import type { Space } from "../space.js";
import { type Progress, type Turn, turnsOf } from "./conversation.js";
import { type Entry, type Line, type Parts, type Paths, type Stop, stopPath } from "./layout.js";
import { asksApproval } from "./parts.js";

/** How often a run writes its chunks, and a resumed stream reads them. */
export const batchMs = 200;
const previewLength = 100;
const requestTtlMs = 60_000;
const stopTtlMs = 86_400_000;

export interface Snapshot {
  entries: Entry[];
  progress: Map<string, Progress>;
  turns: Turn[];
}

export class StoredChat {
  constructor(
    readonly space: Space,
    readonly paths: Paths,
    private readonly ttlMs: number | undefined,
  ) {}

  async read(): Promise<Snapshot> {
    const [texts = []] = (await this.space.read(this.paths.entries)) as [string[]?];
    const entries = texts.map((text) => JSON.parse(text) as Entry);
    const open = new Set(entries.flatMap((entry) => (entry.type === "start" ? [entry.run] : [])));
    for (const entry of entries) if (entry.type === "end") open.delete(entry.run);
    const logs = open.size ? await this.space.read(...[...open].map((run) => this.paths.lines(run))) : [];
    const progress = new Map<string, Progress>();
    for (const [index, run] of [...open].entries()) {
      const tail = new Tail();
      const chunks = tail.take((logs[index] ?? []) as string[]);
      progress.set(run, { chunks, isLive: tail.lease > Date.now() });
    }
    return { entries, progress, turns: await turnsOf(entries, progress) };
  }

  /** The runs that have not ended, or have only just ended. */
  runs(): Promise<string[]> {
    return this.space.read({ path: this.paths.runs, as: "names" }).then(([names = []]) => names as string[]);
  }

  /** Yields all chunks of a run, on whichever node has them. */
  async *follow(run: string, signal: AbortSignal): AsyncGenerator<UIMessageChunk[], void> {
    const tail = new Tail();
    let lastText: string | undefined;
    for (let count = 0; !signal.aborted; await sleep(batchMs, signal)) {
      const from = Math.max(count - 1, 0);
      const found = await this.space.read({ path: this.paths.lines(run), from }, stopPath(run));
      const [texts = [], stop = "stop"] = found as [string[]?, Stop?];
      if (stop !== "stop") return void (yield [{ type: "abort" }]);
      // After a failover or a merge, the indexes may differ.
      if (count && texts[0] !== lastText) {
        count = 0;
        continue;
      }
      [count, lastText] = [from + texts.length, texts.at(-1)];
      const chunks = tail.take(texts);
      if (chunks.length) yield chunks;
      if (tail.hasEnded) return;
      if (tail.lease <= Date.now()) return void (yield [{ type: "error", errorText: "The answer was interrupted." }]);
    }
  }

  /** Appends the entries, and updates the chat's line in the list. `turns` includes the entries. */
  additions(entries: Entry[], turns: Turn[]): Operation[] {
    const { paths } = this;
    const parts = turns.find(({ question }) => question?.role === "user")?.question?.parts ?? [];
    const text = parts.find((part) => part.type === "text")?.text ?? "";
    const preview = [...text.slice(0, 2 * previewLength)].slice(0, previewLength).join("");
    return [
      ...entries.map((entry) => paths.push(entry)),
      assign(`${paths.summary}/max_register:updated`, Date.now()),
      assign(`${paths.summary}/register:preview`, preview.replace(/\p{Surrogate}/gu, "\uFFFD")),
      ...this.renewal(),
    ];
  }

  renewal(): Operation[] {
    return this.ttlMs ? [{ op: "expire", path: this.paths.chat, in_ms: this.ttlMs }] : [];
  }

  /** Spends the rights and commits the operations, or does neither. The node fetches the rights that it lacks. */
  async spend(rights: string[], operations: Operation[] = []): Promise<void> {
    // A hub gives a device only the rights that are listed here. A token that is limited to paths may not allow it.
    const requests = rights.flatMap((right) =>
      temporary(`/rejoin.requests/register:${randomId()}`, right, requestTtlMs),
    );
    if (requests.length) {
      await this.space.apply(requests, { wait: "applied", idempotent: true }).catch((error: unknown) => {
        if (!(error instanceof Forbidden)) throw error;
      });
    }
    const spending = rights.map((path): Operation => ({ op: "add", path, amount: -1 }));
    await this.space.apply([...spending, ...operations], { idempotent: !rights.length });
  }

  /**
   * Creates one escrow right for each approval request, and returns their mint. An attempt with an unknown outcome is
   * abandoned rather than repeated, so that no right exists twice.
   */
  async mint(parts: Parts): Promise<string | undefined> {
    const refs = parts.filter(([, part]) => asksApproval(part)).map(([ref]) => ref);
    while (refs.length) {
      const mint = randomId();
      try {
        await this.space.apply(refs.map((ref) => ({ op: "add", path: this.paths.right(mint, ref), amount: 1 })));
        return mint;
      } catch (error) {
        if (!(error instanceof OutcomeUnknown)) throw error;
      }
    }
  }
}

export function stopping(runs: string[], stop: Stop): Operation[] {
  return runs.flatMap((run) => temporary(stopPath(run), stop, stopTtlMs));
}

function temporary(path: string, value: string, ttlMs: number): Operation[] {
  return [assign(path, value), { op: "expire", path, in_ms: ttlMs }];
}

/** Joins the lines of a run, which overlap after a failover. */
class Tail {
  lease = 0;
  hasEnded = false;
  #count = 0;

  /** Returns the chunks that are new. */
  take(texts: string[]): UIMessageChunk[] {
    return texts.flatMap((text) => {
      const { at, chunks, lease, last = false } = JSON.parse(text) as Line;
      const fresh = chunks.slice(this.#count - at);
      this.#count += fresh.length;
      this.lease = Math.max(this.lease, lease);
      this.hasEnded ||= last;
      return fresh;
    });
  }
}
