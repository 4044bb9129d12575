// Graphs for the tests of merging, and the rule that model APIs have for tool calls.
import { AIMessage, HumanMessage, ToolMessage } from "@langchain/core/messages";
import { Annotation, END, interrupt, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { autoMerge, RejoinSaver } from "rejoin/langgraph";
import { expect } from "vitest";

export const thread = { configurable: { thread_id: "ada/1" } };

export const State = Annotation.Root({
  ...MessagesAnnotation.spec,
  turns: Annotation({ reducer: (sum, more) => sum + more, default: () => 0 }),
  topics: Annotation({ reducer: (all, more) => all.concat(more), default: () => [] }),
  last: Annotation(),
});

/** Replies to each message. For one that starts with "pay", it first calls a tool that asks for approval. */
export function assistant(payments = [], state = State) {
  const model = ({ messages }) => {
    const { type, content } = messages.at(-1);
    if (type === "tool") return { messages: [new AIMessage(`done ${content}`)] };
    const calls = content.startsWith("pay") ? [{ id: `call ${content}`, name: "pay", args: {} }] : [];
    const reply = new AIMessage({ content: `re ${content}`, tool_calls: calls });
    return { messages: [reply], turns: 1, topics: [content], last: content };
  };
  const tools = ({ messages }) => {
    const [{ id }] = messages.at(-1).tool_calls;
    const answer = interrupt(id);
    payments.push(answer);
    const status = answer === "no" ? "error" : "success";
    return { messages: [new ToolMessage({ content: answer, tool_call_id: id, name: "pay", status })] };
  };
  return new StateGraph(state)
    .addNode({ model, tools })
    .addEdge(START, "model")
    .addConditionalEdges("model", ({ messages }) => (messages.at(-1).tool_calls?.length ? "tools" : END))
    .addEdge("tools", "model");
}

/** Compiles the graph for each region. Both add their merge reports to `reports`. */
export async function compileBoth(regions, builder, options = {}) {
  const reports = [];
  const graphs = (await regions.spaces()).map((space) => {
    const graph = builder.compile({ checkpointer: new RejoinSaver(space) });
    return autoMerge(graph, { onMerge: (merged) => reports.push(merged), ...options });
  });
  return [...graphs, reports];
}

export function say(graph, text, options = {}) {
  return graph.invoke({ messages: [new HumanMessage(text)] }, { ...thread, ...options });
}

export function texts({ messages }) {
  return messages.map((message) => message.content);
}

/** Each call is directly followed by exactly one result, unless it is in the last message. */
export function expectValid({ messages }) {
  const open = [];
  for (const message of messages) {
    if (message.type === "tool") expect(open.shift()).toBe(message.tool_call_id);
    else expect(open.splice(0, Infinity, ...(message.tool_calls ?? []).map((call) => call.id))).toEqual([]);
  }
}
