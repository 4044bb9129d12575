// The right to continue a root checkpoint. docs/internals/formats.md specifies its states.
//
// The right is one unit of a bounded counter, so only the node that holds it can commit a transition. It is created in
// the same commit as its checkpoint, and removed in the same commit as the child. A missing right permits nothing, so
// removing one is always safe.
import { escape } from "../../data/paths.js";
import type { Operation, Query } from "../../data/ref.js";
import type { Rights } from "../../data/types.js";
import { hasCode } from "../../errors.js";
import { assign, remove, when } from "../../operations.js";
import type { Space } from "../../space.js";
import { aliasPrefix, keyOf, originOf, Paths, still } from "./layout.js";
import type { Cell } from "./values.js";

const counterStep = "/bounded_counter:rejoin.handover";

export function rightCreation(paths: Paths, id: string): Operation {
  return add(paths.resume(id) + counterStep, 1);
}

/** An answer as it is stored. */
export interface Recorded {
  answer?: Cell | undefined;
  command?: Cell | undefined;
}

/** A right and its checkpoint at one moment. */
export interface Observed extends Recorded {
  amount: number;
  usedBy: string | undefined;
  /** Of the logs of the checkpoint and its aliases. */
  lengths: Record<string, number> | undefined;
  ends: string[];
}

/**
 * `record` and `spend` fail with `out_of_range` on a node that does not hold the right, and with `conflict` if the
 * right was spent or a task has written since `seen`.
 */
export class Right {
  readonly #at: Record<"counter" | "usedBy" | "run" | "answer" | "command" | "request", string>;
  readonly #lengths: Query;
  readonly #ends: Query;
  #hasAsked = false;

  constructor(
    private readonly space: Space,
    thread: string,
    id: string,
  ) {
    const paths = new Paths(thread);
    const register = (name: string): string => `${paths.resume(id)}/register:${name}`;
    this.#at = {
      counter: paths.resume(id) + counterStep,
      usedBy: register("used_by"),
      run: register("run"),
      answer: register("answer"),
      command: register("command"),
      request: `/rejoin.requests/register:${escape(originOf(id))}`,
    };
    this.#lengths = { path: paths.writes, prefix: keyOf("", aliasPrefix(id)), each: { path: "/", as: "size" } };
    this.#ends = { path: paths.ends, prefix: keyOf(""), as: "names" };
  }

  async observe(): Promise<Observed> {
    const at = this.#at;
    const found = await this.space.read(at.counter, at.usedBy, at.answer, at.command, this.#lengths, this.#ends);
    const [amount = 0, usedBy, answer, command, lengths, ends = []] = found;
    return { amount, usedBy, answer, command, lengths, ends } as Observed;
  }

  /** Enters the state "answered", in which any run can still spend the right. */
  record(seen: Observed, answer: Recorded): Promise<void> {
    return this.#transition(seen, answer, [add(this.#at.counter, 1)]);
  }

  /** Enters the state "may have started". */
  spend(seen: Observed, answer: Recorded, node: string, run: string): Promise<void> {
    return this.#transition(seen, answer, [assign(this.#at.usedBy, node), assign(this.#at.run, run)]);
  }

  /** Does nothing unless this run has spent the right, and the checkpoint has no child. */
  async giveBack(run: string, keepsAnswer: boolean): Promise<void> {
    const at = this.#at;
    const restore = [add(at.counter, 1), remove(at.usedBy), remove(at.run), ...(keepsAnswer ? [] : this.#store({}))];
    await this.space.apply([when({ path: at.run, equals: run }, ...restore)], { wait: "durable" });
  }

  /** An update that came with the answer may have been stored, so it is not replayed. */
  renewal(): Operation[] {
    const at = this.#at;
    return [
      ...[at.counter, at.usedBy, at.run].map(remove),
      when({ path: at.command, as: "type", exists: true }, ...this.#store({})),
      add(at.counter, 1),
    ];
  }

  /** Makes the holder transfer the right to the node that serves this request. */
  async ask(forMs: number): Promise<void> {
    this.#hasAsked = true;
    const { counter, request } = this.#at;
    const operations: Operation[] = [
      { op: "ask", path: counter, amount: 1 },
      assign(request, counter),
      // The request must not outlive a run that stops while it waits.
      { op: "expire", path: request, in_ms: Math.ceil(Math.min(forMs, 2 ** 31)) + 60_000 },
    ];
    try {
      await this.space.apply(operations, { wait: "applied", idempotent: true });
    } catch (error) {
      if (!hasCode(error, "not_found")) throw error; // otherwise no other node holds it
    }
  }

  async withdraw(): Promise<void> {
    if (this.#hasAsked) await this.space.apply([remove(this.#at.request)], { wait: "applied", idempotent: true });
  }

  /** The name of the node that holds the right. */
  async holder(): Promise<string | undefined> {
    const [rights] = (await this.space.read({ path: this.#at.counter, as: "rights" })) as [Rights?];
    const [replica] = Object.keys(rights?.holders ?? {});
    return replica && ((await this.space.call("writers", {})).nodes[replica] ?? `replica ${replica}`);
  }

  async #transition(seen: Observed, answer: Recorded, rest: Operation[]): Promise<void> {
    const { counter, request } = this.#at;
    const operations = [add(counter, -1), ...rest, ...this.#store(answer)];
    if (this.#hasAsked) operations.push(remove(request));
    const conditions = [{ path: counter, equals: seen.amount }, still(this.#lengths, seen.lengths)];
    await this.space.apply(operations, { if: conditions, wait: "durable" });
  }

  #store(recorded: Recorded): Operation[] {
    return (["answer", "command"] as const).map((name) => {
      const cell = recorded[name];
      return cell ? assign(this.#at[name], cell) : remove(this.#at[name]);
    });
  }
}

function add(path: string, amount: number): Operation {
  return { op: "add", path, amount };
}
