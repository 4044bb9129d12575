// The right to continue a root checkpoint. docs/internals/formats.md specifies its states.
//
// The right is one unit of a bounded counter, so only the node that holds it can commit a transition. It is created in
// the same commit as its checkpoint, and removed in the same commit as the child. A missing right permits no approval,
// so removing one is always safe.
//
// Spending the right moves the unit to a second counter. A run needs that unit to take over a step whose lease has
// ended, so it has seen the start of the step, and only one run takes over.
import { escape } from "../../data/paths.js";
import type { Condition, Operation, Query } from "../../data/ref.js";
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
  /** The amount of the second counter. */
  started: number;
  usedBy: string | undefined;
  run: string | undefined;
  /** When the lease ends, in Unix milliseconds. */
  lease: number | undefined;
  isApproved: boolean;
  attempts: number;
  /** Of the logs of the checkpoint and its aliases. */
  lengths: Record<string, number> | undefined;
  ends: string[];
}

export function isRunning({ lease = 0 }: Observed): boolean {
  return lease > Date.now();
}

/** A lease. */
export interface Term {
  end: number;
  /** Identifies the graph that can continue the step. */
  graph: string;
}

/** A run that begins the step of a checkpoint. */
export interface Start {
  node: string;
  run: string;
  term: Term;
  isApproved: boolean;
}

type Register = "used_by" | "run" | "answer" | "command" | "lease" | "graph" | "approved" | "attempts";

/**
 * `record`, `spend` and `giveBack` fail with `out_of_range` on a node that does not hold the unit. The first two fail
 * with `conflict` if a run has started, renewed its lease or written since `seen`.
 */
export class Right {
  readonly #path: string;
  readonly #counter: string;
  readonly #started: string;
  readonly #request: string;
  readonly #lengths: Query;
  readonly #ends: Query;
  #hasAsked = false;

  constructor(
    private readonly space: Space,
    thread: string,
    id: string,
  ) {
    const paths = new Paths(thread);
    this.#path = paths.resume(id);
    this.#counter = this.#path + counterStep;
    this.#started = `${this.#path}/map:started${counterStep}`;
    this.#request = `/rejoin.requests/register:${escape(originOf(id))}`;
    this.#lengths = { path: paths.writes, prefix: keyOf("", aliasPrefix(id)), each: { path: "/", as: "size" } };
    this.#ends = { path: paths.ends, prefix: keyOf(""), as: "names" };
  }

  async observe(): Promise<Observed> {
    const names = ["used_by", "run", "answer", "command", "lease", "approved", "attempts"] as const;
    const registers = names.map((name) => this.#at(name));
    const found = await this.space.read(this.#counter, this.#started, this.#lengths, this.#ends, ...registers);
    const [amount = 0, started = 0, lengths, ends = [], ...rest] = found;
    const [usedBy, run, answer, command, lease, isApproved = false, attempts = 0] = rest;
    return { amount, started, lengths, ends, usedBy, run, answer, command, lease, isApproved, attempts } as Observed;
  }

  /** Creates the right. With a lease, the run that writes the checkpoint goes on from it. */
  unspent(term?: Term, isApproved = false): Operation[] {
    return [add(this.#counter, 1), ...this.#leasing(term, isApproved)];
  }

  /** Enters the state "started". */
  spent({ node, run, term, isApproved }: Start): Operation[] {
    const names = [assign(this.#at("used_by"), node), assign(this.#at("run"), run)];
    return [add(this.#started, 1), ...names, ...this.#leasing(term, isApproved)];
  }

  /** Stores the answer, which any run can still use. */
  record(seen: Observed, answer: Recorded, term: Term | undefined): Promise<void> {
    return this.#transition(seen, answer, [add(this.#unit(!seen.amount), 1), ...this.#leasing(term, false)]);
  }

  spend(seen: Observed, answer: Recorded, start: Start): Promise<void> {
    return this.#transition(seen, answer, [...this.spent(start), assign(this.#at("attempts"), seen.attempts + 1)]);
  }

  /** `run` is undefined for the run that wrote the checkpoint, while the right is unspent. */
  async extend(run: string | undefined, lease: number): Promise<void> {
    await this.space.apply([this.#ifLeased(run, assign(this.#at("lease"), lease))], { idempotent: true });
  }

  /** Ends the lease. A stalled step remains in the index of leases. */
  async release(run: string | undefined, isStalled: boolean): Promise<void> {
    await this.space.apply([this.#ifLeased(run, ...this.#ending(isStalled))], { idempotent: true });
  }

  async giveBack(run: string, isStalled: boolean, keepsAnswer: boolean): Promise<void> {
    const operations = [add(this.#started, -1), ...this.#restoration(), ...this.#ending(isStalled)];
    if (!keepsAnswer) operations.push(...this.#store({}));
    if (!keepsAnswer && !isStalled) operations.push(remove(this.#at("approved")));
    await this.space.apply([this.#ifLeased(run, ...operations), ...this.#withdrawal()], { wait: "durable" });
  }

  /** Removes an ended lease that no run can take over. */
  async forget(lease: number): Promise<void> {
    const path = this.#at("lease");
    await this.space.apply([when(still({ path }, lease), remove(path))], { wait: "applied", idempotent: true });
  }

  /** An update that came with the answer may have been stored, so it is not replayed. */
  renewal(): Operation[] {
    return [
      remove(this.#counter),
      ...this.#ending(false),
      when({ path: this.#at("command"), as: "type", exists: true }, ...this.#store({})),
      ...this.#restoration(),
    ];
  }

  /** Makes the holder transfer the unit to the node that serves this request. */
  async ask(isSpent: boolean, forMs: number): Promise<void> {
    this.#hasAsked = true;
    const operations: Operation[] = [
      { op: "ask", path: this.#unit(isSpent), amount: 1 },
      assign(this.#request, this.#unit(isSpent)),
      // The request must not outlive a run that stops while it waits.
      { op: "expire", path: this.#request, in_ms: Math.ceil(Math.min(forMs, 2 ** 31)) + 60_000 },
    ];
    try {
      await this.space.apply(operations, { wait: "applied", idempotent: true });
    } catch (error) {
      if (!hasCode(error, "not_found")) throw error; // otherwise no other node holds it
    }
  }

  async withdraw(): Promise<void> {
    if (this.#hasAsked) await this.space.apply(this.#withdrawal(), { wait: "applied", idempotent: true });
  }

  /** The name of the node that holds the unit. */
  async holder(isSpent: boolean): Promise<string | undefined> {
    const [rights] = (await this.space.read({ path: this.#unit(isSpent), as: "rights" })) as [Rights?];
    const [replica] = Object.keys(rights?.holders ?? {});
    return replica && ((await this.space.call("writers", {})).nodes[replica] ?? `replica ${replica}`);
  }

  #at(name: Register): string {
    return `${this.#path}/register:${name}`;
  }

  #unit(isSpent: boolean): string {
    return isSpent ? this.#started : this.#counter;
  }

  #leasing(term: Term | undefined, isApproved: boolean): Operation[] {
    return [
      ...(term ? [assign(this.#at("lease"), term.end), assign(this.#at("graph"), term.graph)] : []),
      ...(isApproved ? [assign(this.#at("approved"), true)] : []),
    ];
  }

  /** Does nothing if the checkpoint has a child, or another run has started. */
  #ifLeased(run: string | undefined, ...operations: Operation[]): Operation {
    return when(still({ path: this.#at("run") }, run), when({ path: this.#at("lease"), exists: true }, ...operations));
  }

  #ending(isStalled: boolean): Operation[] {
    return isStalled ? [assign(this.#at("lease"), 0)] : [this.#at("lease"), this.#at("attempts")].map(remove);
  }

  #withdrawal(): Operation[] {
    return this.#hasAsked ? [remove(this.#request)] : [];
  }

  #restoration(): Operation[] {
    return [...[this.#started, this.#at("used_by"), this.#at("run")].map(remove), add(this.#counter, 1)];
  }

  async #transition(seen: Observed, answer: Recorded, rest: Operation[]): Promise<void> {
    const unit = this.#unit(!seen.amount);
    const operations = [add(unit, -1), ...rest, ...this.#store(answer), ...this.#withdrawal()];
    const conditions: Condition[] = [
      { path: unit, equals: seen.amount || seen.started },
      still(this.#lengths, seen.lengths),
    ];
    if (!seen.amount) {
      conditions.push(...(["run", "lease"] as const).map((name) => still({ path: this.#at(name) }, seen[name])));
    }
    await this.space.apply(operations, { if: conditions, wait: "durable" });
  }

  #store(recorded: Recorded): Operation[] {
    return (["answer", "command"] as const).map((name) => {
      const cell = recorded[name];
      return cell ? assign(this.#at(name), cell) : remove(this.#at(name));
    });
  }
}

function add(path: string, amount: number): Operation {
  return { op: "add", path, amount };
}
