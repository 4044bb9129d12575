// A run's lease on the step that it is executing. It moves on with each root checkpoint.
import type { Operation } from "../../data/ref.js";
import { randomId } from "../../json.js";
import type { Graph } from "../merge/graph.js";
import { mayHaveTasks } from "../merge/pending.js";
import { lastResults } from "../merge/tool-calls.js";
import type { Stored } from "../threads/layout.js";
import type { Right, Start, Term } from "../threads/rights.js";
import type { Head } from "./head.js";
import { toolsOf } from "./nodes.js";
import { every } from "./timing.js";

const renewals = 3; // in the duration of one lease

export interface Held {
  right: Right;
  /** Absent while the right is unspent. */
  run?: string;
}

export class Lease {
  node = "";
  held: Held | undefined;
  /** Whether the run began with an approval. */
  isApproved = false;
  /** Until these have results, the run's checkpoints are written with their rights spent. */
  approvedCalls: Set<string> = new Set();
  /** False if the run's checkpoints get no lease, because it may stop at any of them. */
  isMoving = true;
  /** Whether continuing such a checkpoint counts as an approval. */
  leavesApprovals = false;
  readonly #run = randomId();
  #identity: string | undefined;

  constructor(readonly head: Head) {}

  async findNode(): Promise<void> {
    this.node = (await this.head.reader.space.client.call("hello", {})).name;
  }

  term(): Term {
    const { settings, graph } = this.head;
    return { end: Date.now() + Math.ceil(settings.leaseMs), graph: (this.#identity ??= identityOf(graph)) };
  }

  /** Holds the step even if the outcome of spending its right stays unknown. */
  start(right: Right): Start {
    this.held = { right, run: this.#run };
    return { node: this.node, run: this.#run, term: this.term(), isApproved: this.isApproved };
  }

  noteResults(values: unknown[]): void {
    for (const id of this.approvedCalls.size ? values.flatMap(lastResults) : []) this.approvedCalls.delete(id);
  }

  /** The operations that create a checkpoint's right, and what the run holds after them. */
  rightOf(record: Stored): [Operation[], Held?] {
    const [right, run] = [this.head.right(record.id), this.#run];
    if (!mayHaveTasks(this.head.graph, record)) return [right.unspent()];
    if (this.approvedCalls.size) {
      return [right.spent({ node: this.node, run, term: this.term(), isApproved: true }), { right, run }];
    }
    return this.isMoving ? [right.unspent(this.term()), { right }] : [right.unspent(undefined, this.leavesApprovals)];
  }

  /** Renews the lease until the work has ended. */
  async during(work: () => Promise<void>): Promise<void> {
    const stop = every(this.head.settings.leaseMs / renewals, async () => {
      // The next renewal may reach a node in time.
      await this.held?.right.extend(this.held.run, this.term().end).catch(() => {});
    });
    await work().finally(stop);
  }
}

/** A hash of the names of its nodes and tools, a space, and its name. */
export function identityOf(graph: Graph): string {
  const tools = Object.values(graph.nodes as Record<string, { bound: object }>).map(({ bound }) => toolsOf(bound));
  const text = JSON.stringify([Object.keys(graph.nodes).sort(), tools.flatMap((names) => names ?? []).sort()]);
  const hash = [...text].reduce((sum, each) => Math.imul(sum ^ each.codePointAt(0)!, 0x1000193), 0x811c9dc5); // FNV-1a
  return `${(hash >>> 0).toString(16)} ${graph.name ?? "LangGraph"}`;
}
