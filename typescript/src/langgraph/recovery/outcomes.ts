// Runs a stalled step with recorded outcomes in place of the code that may have run.
import { ToolMessage } from "@langchain/core/messages";
import type { RunnableConfig } from "@langchain/core/runnables";
import { invalid } from "../../errors.js";
import { unknownText } from "../../placeholders.js";
import { isSubgraph, type Wrapper } from "../runs/nodes.js";
import { type Answer, guardingTools } from "../runs/tools.js";
import { configurableOf } from "../threads/layout.js";
import type { Doubts } from "./doubts.js";

/** The result of each tool call by its ID, and the update of each node by its name. */
export type Outcomes = ReadonlyMap<string, unknown>;

export function checkOutcomes(outcomes: Outcomes, doubts: Doubts): void {
  for (const [key, outcome] of outcomes) {
    if (!doubts.calls.has(key) && !doubts.allNodes.has(key)) {
      throw invalid(`${JSON.stringify(key)} is no open tool call and no node`, "outcomes");
    }
    if (doubts.calls.has(key) && typeof outcome !== "string") {
      throw invalid(`the result of call ${key} must be a string`, "outcomes");
    }
  }
  const missing = doubts.unsafeNodes.find((name) => !outcomes.has(name));
  if (missing !== undefined) throw invalid(`expected the update of node ${JSON.stringify(missing)}`, "outcomes");
  if (doubts.hasCustomTools && ![...doubts.allNodes].some((name) => outcomes.has(name))) {
    throw invalid("expected the update of the node that runs the tools", "outcomes");
  }
}

export function supplying(outcomes: Outcomes, doubts: Doubts): Wrapper[] {
  const used = new Set<string>(); // a model can reuse a call ID
  const taskOf = (config: RunnableConfig): string => configurableOf(config).__pregel_task_id as string;

  const answer: Answer = ({ id, name }, config) => {
    const isKnown = outcomes.has(id);
    if (doubts.waiting.has(taskOf(config)) || used.has(id) || !(isKnown || doubts.unsafeCalls.has(id))) return;
    used.add(id);
    const content = isKnown ? (outcomes.get(id) as string) : unknownText;
    return new ToolMessage({ content, tool_call_id: id, name, status: isKnown ? "success" : "error" });
  };

  const replacing: Wrapper = (invoke, code, name) => {
    if (!outcomes.has(name)) return invoke;
    let firstStep: unknown;
    return (input, config) => {
      // A subgraph that has stored its progress continues, with outcomes for its own nodes.
      const runs = isSubgraph(code) ? !doubts.nodes.has(taskOf(config)) : doubts.waiting.has(taskOf(config));
      const step = config.metadata?.langgraph_step;
      return runs || (firstStep ??= step) !== step ? invoke(input, config) : Promise.resolve(outcomes.get(name));
    };
  };

  return [guardingTools(answer), replacing];
}
