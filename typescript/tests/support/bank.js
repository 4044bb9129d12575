// An agent whose tool `pay` needs approval.
import { BaseChatModel } from "@langchain/core/language_models/chat_models";
import { AIMessage } from "@langchain/core/messages";
import { Command, interrupt, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { ToolNode, toolsCondition } from "@langchain/langgraph/prebuilt";
import { createAgent, createMiddleware, humanInTheLoopMiddleware, tool } from "langchain";
import { autoMerge, RejoinSaver } from "rejoin/langgraph";
import { expect } from "vitest";
import { z } from "zod";
import { say, thread } from "./graphs.js";

export const shapes = ["batched", "per_call", "nested", "tool_node"];

/** Calls the tools that the user names, and otherwise replies "ok". */
class Model extends BaseChatModel {
  _llmType() {
    return "scripted";
  }
  bindTools = () => this;
  async _generate(messages) {
    const { type, content } = messages.at(-1);
    const names = (type === "human" && content.match(/pay|look/g)) || [];
    const calls = names.map((name) => ({ id: crypto.randomUUID(), name, args: {} }));
    return { generations: [{ message: new AIMessage({ content: calls.length ? "" : "ok", tool_calls: calls }) }] };
  }
}

export class Bank {
  /** The call ID of each payment. `before` and `after` surround it. */
  paid = [];
  before = () => {};
  after = () => {};

  constructor(space, { shape = "batched", name, idempotent = [], ...options } = {}) {
    const pay = async (_, { toolCall }) => {
      if (shape === "tool_node") interrupt({});
      await this.before();
      this.paid.push(toolCall.id);
      await this.after();
      return "paid";
    };
    const tools = Object.entries({ pay, look: () => "seen" }).map(([name, run]) => {
      return tool(run, { name, description: name, schema: z.object({}) });
    });
    const [model, checkpointer] = [new Model({}), new RejoinSaver(space)];
    const builder = new StateGraph(MessagesAnnotation);
    const interruptMode = shape === "per_call" ? shape : "batched";
    const middleware = [
      humanInTheLoopMiddleware({ interruptOn: { pay: true }, interruptMode }),
      // With this hook, the error of a tool fails the run instead of becoming its result.
      createMiddleware({ name: "strict", wrapToolCall: (request, handler) => handler(request) }),
    ];
    if (shape === "tool_node") {
      builder.addNode("model", async ({ messages }) => ({ messages: [await model.invoke(messages)] }));
      builder.addNode("tools", new ToolNode(tools, { handleToolErrors: false })).addEdge(START, "model");
      builder.addConditionalEdges("model", toolsCondition).addEdge("tools", "model");
      idempotent = [...idempotent, "model"];
    } else if (shape === "nested") {
      builder.addNode("agent", createAgent({ model, tools, middleware }).graph).addEdge(START, "agent");
    }
    const isAgent = shape === "batched" || shape === "per_call";
    const graph = isAgent
      ? createAgent({ model, tools, middleware, name, checkpointer })
      : builder.compile({ checkpointer });
    this.graph = autoMerge(graph, { idempotent, ...options });
  }

  /** Returns the approval. */
  async ask(text = "pay", config = thread) {
    const [{ id, value }] = (await say(this.graph, text, config)).__interrupt__;
    const decisions = value.actionRequests?.map(() => ({ type: "approve" }));
    return new Command({ resume: { [id]: decisions ? { decisions } : { type: "approve" } } });
  }

  approve(command, config = thread) {
    return this.graph.invoke(command, { ...config, durability: "sync" });
  }

  async failAfterPaying(text) {
    const command = await this.ask(text);
    this.after = () => Promise.reject(new Error("no reply"));
    await expect(this.approve(command)).rejects.toThrow("no reply");
    this.after = () => {};
    return command;
  }

  /** The tool results of a finished thread. */
  async results(config = thread) {
    const { next, values } = await this.graph.getState(config);
    expect([next, values.messages.at(-1).content]).toEqual([[], "ok"]);
    return values.messages.filter(({ type }) => type === "tool").map(({ content }) => content);
  }
}
