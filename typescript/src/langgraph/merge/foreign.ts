// Channels for stored values whose reducers the merging graph does not have.
import { BinaryOperatorAggregate, messagesStateReducer, START } from "@langchain/langgraph";
import { LastValue } from "@langchain/langgraph/channels";
import { isDeltaSnapshot, TASKS } from "@langchain/langgraph-checkpoint";
import { same } from "../../equality.js";
import type { Channel } from "./graph.js";
import { hasUniqueIds } from "./messages.js";

export const noReducer = "merging it needs its reducer, and the graph does not have this channel";

/**
 * A `Foreign` channel merges if only one branch has changed it. The value of a `ForeignDelta` consists of the writes
 * along one branch, so it merges only if it is unchanged.
 */
class Foreign extends LastValue<unknown> {
  constructor(override lc_graph_name: "Foreign" | "ForeignDelta") {
    super();
  }

  override fromCheckpoint(checkpoint?: unknown): this {
    const channel = new Foreign(this.lc_graph_name);
    if (checkpoint !== undefined) channel.update([checkpoint]);
    return channel as this;
  }
}

/** Whether the channel only schedules the nodes of a `StateGraph`. */
export function isTrigger(name: string): boolean {
  return name === START || name === TASKS || /^(branch|join|start):/.test(name);
}

export function foreignChannel(value: unknown, isDelta: boolean): Channel {
  if (isDelta || isDeltaSnapshot(value)) return new Foreign("ForeignDelta");
  if (hasUniqueIds(value) && value.length) return new BinaryOperatorAggregate(messagesStateReducer, () => []);
  return new Foreign("Foreign");
}

/** Whether both branches have a value that any usual reducer would keep. Equal sums and arrays can be two additions. */
export function isSettled(ours: unknown, theirs: unknown, bases: unknown[]): boolean {
  const mayAdd = typeof ours === "number" || typeof ours === "bigint" || Array.isArray(ours);
  return same(ours, theirs) && (!mayAdd || (bases.length > 0 && bases.every((base) => same(ours, base))));
}
