// Finds the steps whose runs have stopped.
import type { RunnableConfig } from "@langchain/core/runnables";
import { CausalTimeout } from "../../errors.js";
import { settingsOf } from "../auto-merge.js";
import { graphOf, type GraphOrAgent, saverOf } from "../merge/graph.js";
import type { ToolRequest } from "../merge/tool-calls.js";
import { Head } from "../runs/head.js";
import { identityOf } from "../runs/lease.js";
import { configOf, originOf, placeOf } from "../threads/layout.js";
import { endedLeases, threadsWithEndedLeases } from "../threads/leases.js";
import { isRunning } from "../threads/rights.js";
import { doubtsAt } from "./doubts.js";

/** A step whose run has stopped without storing the result. */
export interface Stalled {
  threadId: string;
  /** Identifies the step, for `recover` and `decide`. */
  config: RunnableConfig;
  /** The graph nodes that may have started. */
  nodes: string[];
  /** The calls that may have taken effect. */
  toolCalls: ToolRequest[];
  /** False if `recover` continues it. */
  needsDecision: boolean;
}

/** Lists the steps whose leases have ended: in all threads of the graph, or in that of `config`. */
export async function stalled(given: GraphOrAgent, config?: RunnableConfig): Promise<Stalled[]> {
  const [graph, settings] = [graphOf(given), settingsOf(given)];
  if (config) return stalledIn(new Head(graph, settings, placeOf(config)[0]));
  const steps: Stalled[] = [];
  for (const thread of await threadsWithEndedLeases(saverOf(graph).catalog)) {
    try {
      steps.push(...(await stalledIn(new Head(graph, settings, thread), identityOf(graph))));
    } catch (error) {
      if (!(error instanceof CausalTimeout)) throw error; // otherwise its last write is on a node that is down
    }
  }
  return steps;
}

async function stalledIn(head: Head, identity?: string): Promise<Stalled[]> {
  const threadId = head.thread;
  const ended = await endedLeases(head.reader.space, threadId);
  if (!ended.size) return [];
  const [newest, { graph }] = [...ended].at(-1)!;
  if (identity && graph !== identity) {
    // Another graph, or another version of this one.
    if (nameIn(graph) !== nameIn(identity)) return [];
    return [{ threadId, config: configOf(threadId, "", newest), nodes: [], toolCalls: [], needsDecision: true }];
  }
  const pause = await head.look();
  const current = pause.hasTasks ? originOf(pause.id) : "";
  for (const [origin, { end }] of ended) if (origin !== current) await head.right(origin).forget(end);
  const seen = ended.has(current) ? await head.right(pause.id).observe() : undefined;
  if (seen?.lease === undefined || isRunning(seen)) return [];
  const { nodes, calls, needsDecision } = await doubtsAt(head, pause, seen);
  const config = configOf(threadId, "", pause.id);
  return [{ threadId, config, nodes: [...nodes.values()], toolCalls: [...calls.values()], needsDecision }];
}

function nameIn(identity: string): string {
  return identity.slice(identity.indexOf(" ") + 1);
}
