// Continues the steps whose runs have stopped.
import { BaseMessage } from "@langchain/core/messages";
import type { RunnableConfig } from "@langchain/core/runnables";
import { invalid } from "../../errors.js";
import { isPlainObject } from "../../json.js";
import { settingsOf } from "../auto-merge.js";
import { graphOf, type GraphOrAgent, saverOf } from "../merge/graph.js";
import { Recovery } from "../runs/continuation.js";
import { Head } from "../runs/head.js";
import { ResumeRefused } from "../runs/resume.js";
import { configOf, placeOf } from "../threads/layout.js";
import { doubtsAt } from "./doubts.js";

/** A graph or an agent that `autoMerge` has returned. */
export type Recoverable = GraphOrAgent & { invoke(input: never, config: never): Promise<unknown> };

/** The config of a run, with any further options of `invoke`, such as `context`. */
export type RunConfig = RunnableConfig & { context?: unknown; durability?: "sync" | "async" | "exit" };

export interface Decision {
  /**
   * Maps the ID of a tool call to its result text, and the name of a node to its update. The model is told that the
   * outcome of any other call is unknown.
   */
  outcomes?: Record<string, unknown>;
  /** Runs the step again. */
  repeat?: boolean;
}

/** Continues the thread if it has stalled in an idempotent step, and returns whether it did. */
export async function recover(graph: Recoverable, config: RunConfig): Promise<boolean> {
  try {
    await takeOver(graph, config, {});
    return true;
  } catch (error) {
    if (error instanceof ResumeRefused) return false;
    throw error;
  }
}

/** Records what a stalled step has done, or runs it again, and finishes the run. Returns the result of `invoke`. */
export async function decide<G extends Recoverable>(
  graph: G,
  config: RunConfig,
  decision: Decision = {},
): Promise<Awaited<ReturnType<G["invoke"]>>> {
  const { outcomes, repeat = false, ...others } = decision;
  if (Object.keys(others).length || typeof repeat !== "boolean" || (repeat && outcomes)) {
    throw invalid("expected either { outcomes } or { repeat: true }", "decision");
  }
  if (outcomes !== undefined && !isPlainObject(outcomes)) {
    throw invalid("expected an object whose keys are tool call IDs or node names", "outcomes");
  }
  const how = repeat ? { repeat } : { outcomes: new Map(Object.entries(outcomes ?? {})) };
  return (await takeOver(graph, config, how)) as Awaited<ReturnType<G["invoke"]>>;
}

/** Runs a turn. A second call with the same message ID finishes that turn, or does nothing. */
export async function sendMessage(graph: Recoverable, config: RunConfig, message: BaseMessage): Promise<void> {
  if (!BaseMessage.isInstance(message) || !message.id) {
    throw invalid("expected a message with an ID, as in new HumanMessage({ content, id })", "message");
  }
  const head = new Head(graphOf(graph), settingsOf(graph), placeOf(config)[0]);
  const pause = await head.look();
  const { messages = [] } = (await head.stateAt(pause.id)).values as { messages?: BaseMessage[] };
  const prompts = messages.filter(({ type }) => type === message.type).map(({ id }) => id);
  if (!prompts.includes(message.id)) return void (await invoke(graph, { messages: [message] }, config));
  if (message.id !== prompts.at(-1) || !pause.hasTasks || pause.interrupts.length || pause.isBreakpoint) return;
  try {
    await invoke(graph, null, config);
  } catch (error) {
    if (!(error instanceof ResumeRefused) || error.reason !== "held_elsewhere") throw error;
    const doubts = await doubtsAt(head, pause, await head.right(pause.id).observe());
    // The failed node holds the right. A second one may repeat an idempotent step, but must not approve anything.
    const mayApprove = pause.calls.length > 0 || doubts.waiting.size > 0 || doubts.hasSubgraph;
    if (mayApprove || !doubts.nodes.size || !doubts.isRepeatable) throw error;
    await saverOf(head.graph).takeOver(configOf(head.thread, "", pause.id));
    await invoke(graph, null, config);
  }
}

/** The config's checkpoint identifies the step. LangGraph would take it for time travel. */
function takeOver(graph: Recoverable, config: RunConfig, how: Recovery["how"]): Promise<unknown> {
  settingsOf(graph);
  const recovery = new Recovery({ ...how, at: placeOf(config)[2] });
  const configurable = { ...config.configurable, checkpoint_id: undefined, checkpoint_map: undefined };
  return invoke(graph, recovery, { ...config, configurable });
}

/** Stores each checkpoint before the next step starts, so that only one step can be in doubt. */
function invoke(graph: Recoverable, input: unknown, config: RunConfig): Promise<unknown> {
  return graph.invoke(input as never, { durability: "sync", ...config } as never);
}
