// The escrow right to continue a root checkpoint: a bounded counter with the value 1.
//
//   THREAD/resumes/ORIGIN/rejoin.handover   bounded counter
//   THREAD/resumes/ORIGIN/used_by           register   the node that has taken the right
//   /rejoin.requests/ORIGIN                 register   the counter's path, while a node waits
//
// The right is created in the same commit as its checkpoint, and removed in the same commit as the checkpoint's child.
// A missing right permits nothing, so removing one is always safe. A node transfers the rights of a counter named
// `rejoin.handover` if `/rejoin.requests` lists it.
import { escape } from "../../data/paths.js";
import type { Operation } from "../../data/ref.js";
import type { Rights } from "../../data/types.js";
import { hasCode } from "../../errors.js";
import { sleep } from "../../http/retry.js";
import { assign, remove, when } from "../../operations.js";
import type { Space } from "../../space.js";
import { originOf, Paths } from "./layout.js";

const counterStep = "/bounded_counter:rejoin.handover";
const pollMs = 10;
const askAgainMs = 500;

export function rightCreation(paths: Paths, id: string): Operation {
  return { op: "add", path: paths.resume(id) + counterStep, amount: 1 };
}

/** The state of a right, as the client's node sees it. */
export interface Whereabouts {
  isHere: boolean;
  /** A replica ID. */
  holder: string | undefined;
  /** A node name. */
  usedBy: string | undefined;
}

export class Right {
  readonly #counter: string;
  readonly #usedBy: string;
  readonly #listing: string;

  constructor(
    private readonly space: Space,
    readonly node: string,
    thread: string,
    id: string,
  ) {
    this.#counter = new Paths(thread).resume(id) + counterStep;
    this.#usedBy = `${new Paths(thread).resume(id)}/register:used_by`;
    this.#listing = `/rejoin.requests/register:${escape(originOf(id))}`;
  }

  /** Uses the right, and requests it from its holder if necessary. With `mayReturn`, also waits while it is in use. */
  async take(timeoutMs: number, mayReturn: boolean): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    let askAt = 0;
    try {
      for (; ; await sleep(pollMs)) {
        const right = await this.find();
        const now = performance.now();
        if (right.isHere && (await this.#use())) return true;
        if (now >= deadline || !(right.holder || (right.usedBy && mayReturn))) return false;
        if (right.holder && !right.isHere && now >= askAt) {
          askAt = now + askAgainMs;
          await this.#ask(deadline - now);
        }
      }
    } finally {
      if (askAt) await this.space.apply([remove(this.#listing)], { wait: "applied", idempotent: true });
    }
  }

  /** Restores the right that this node has used, unless it has been removed since. */
  async giveBack(): Promise<void> {
    const restore = [{ op: "add", path: this.#counter, amount: 1 } as const, remove(this.#usedBy)];
    await this.space.apply([when({ path: this.#usedBy, equals: this.node }, ...restore)], { wait: "durable" });
  }

  async find(): Promise<Whereabouts> {
    const found = await this.space.read({ path: this.#counter, as: "rights" }, this.#usedBy);
    const [rights, usedBy] = found as [Rights?, string?];
    return { isHere: !!rights && rights.here > 0, holder: Object.keys(rights?.holders ?? {})[0], usedBy };
  }

  async nodeOf(replica: string): Promise<string> {
    return (await this.space.call("writers", {})).nodes[replica] ?? `replica ${replica}`;
  }

  async #use(): Promise<boolean> {
    const use = { op: "add", path: this.#counter, amount: -1 } as const;
    try {
      await this.space.apply([use, assign(this.#usedBy, this.node)], { wait: "durable" });
      return true;
    } catch (error) {
      if (hasCode(error, "out_of_range")) return false; // another run was faster
      throw error;
    }
  }

  async #ask(forMs: number): Promise<void> {
    const operations: Operation[] = [
      { op: "ask", path: this.#counter, amount: 1 },
      assign(this.#listing, this.#counter),
      // The listing must not outlive a process that dies while it waits.
      { op: "expire", path: this.#listing, in_ms: Math.ceil(Math.min(forMs, 2 ** 31)) + 60_000 },
    ];
    try {
      await this.space.apply(operations, { wait: "applied", idempotent: true });
    } catch (error) {
      if (!hasCode(error, "not_found")) throw error; // otherwise the right has just arrived or been used
    }
  }
}
