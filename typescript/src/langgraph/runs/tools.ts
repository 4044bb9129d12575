// Lets the adapter see and answer the single calls of a `ToolNode`.
import type { ToolMessage } from "@langchain/core/messages";
import type { RunnableConfig } from "@langchain/core/runnables";
import { isGraphInterrupt } from "@langchain/langgraph";
import { invalid } from "../../errors.js";
import type { ToolRequest } from "../merge/tool-calls.js";
import { configurableOf } from "../threads/layout.js";
import { toolsOf, type Wrapper } from "./nodes.js";

/** Can supply the result of a call, in which case its tool does not run. */
export type Answer = (call: ToolRequest, config: RunnableConfig) => ToolMessage | undefined;

interface ToolNode {
  runTool(call: ToolRequest, config: RunnableConfig, state: unknown): Promise<unknown>;
}

/** LangGraph has one for each task. `resume` contains the task's answers. */
interface Scratchpad {
  resume: unknown[];
}

// A `ToolNode` has private members and calls itself through a closure, so a view of it cannot replace `runTool`. Its
// method is replaced once instead, and behaves as before in a task that has no interceptor.
const interceptors = new WeakMap<Scratchpad, (call: ToolRequest, run: () => Promise<unknown>) => Promise<unknown>>();
const intercepted = new WeakSet<ToolNode>();

/** The calls of one task share their answers, and all run again with each answer. So only one of them may interrupt. */
export function guardingTools(answer?: Answer): Wrapper {
  return (invoke, code, name) => {
    if (!toolsOf(code)) return invoke;
    intercept(code as ToolNode);
    return async (input, config) => {
      const [scratchpad, runs] = [scratchpadOf(config), [] as Promise<unknown>[]];
      interceptors.set(scratchpad, (call, run) => {
        runs.push(Promise.resolve(answer?.(call, config) ?? run()));
        return runs.at(-1)!;
      });
      try {
        return await invoke(input, config);
      } catch (error) {
        if (!isGraphInterrupt(error) || runs.length < 2) throw error;
        const ends = await Promise.allSettled(runs);
        const interrupts = ends.filter((end) => end.status === "rejected" && isGraphInterrupt(end.reason));
        if (interrupts.length + scratchpad.resume.length < 2) throw error;
        const message =
          "the calls in one ToolNode task asked for several approvals, and each answer would run all of them again; " +
          "give each call its own task with new Send(node, { ...state, lg_tool_call: call }), as createAgent does";
        throw invalid(message, `node ${name}`);
      }
    };
  };
}

function intercept(node: ToolNode): void {
  if (intercepted.has(node)) return;
  intercepted.add(node);
  const runTool = node.runTool.bind(node);
  node.runTool = (call, config, state) => {
    const run = () => runTool(call, config, state);
    return interceptors.get(scratchpadOf(config))?.(call, run) ?? run();
  };
}

function scratchpadOf(config: RunnableConfig): Scratchpad {
  return configurableOf(config).__pregel_scratchpad as Scratchpad;
}
