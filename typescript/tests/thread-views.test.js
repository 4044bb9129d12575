// The commands `threads` and `thread`, on what the TypeScript adapters have stored.
import { AIMessage, HumanMessage, ToolMessage } from "@langchain/core/messages";
import { Command, interrupt, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { Agent, Runner, tool } from "@openai/agents-core";
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents-core/testing";
import { RejoinSaver } from "rejoin/langgraph";
import { RejoinSession } from "rejoin/openai-agents";
import { expect, test } from "vitest";
import { z } from "zod";
import { useRegions } from "./support/regions.js";

const regions = useRegions();
const config = { configurable: { thread_id: "trip/1" }, durability: "sync" };
const lines = ({ messages }) => messages.map(({ role, text }) => `${role}: ${text}`);

function travelGraph(space, options) {
  return new StateGraph(MessagesAnnotation)
    .addNode("model", ({ messages }) => {
      const call = { id: `c${messages.length}`, name: "book", args: { city: messages.at(-1).content } };
      return { messages: [new AIMessage({ content: "", tool_calls: [call] })] };
    })
    .addNode("tools", ({ messages }) => {
      const [call] = messages.at(-1).tool_calls;
      const content = interrupt({ requests: [call.args.city] });
      return { messages: [new ToolMessage({ content, tool_call_id: call.id })] };
    })
    .addEdge(START, "model")
    .addEdge("model", "tools")
    .compile({ checkpointer: new RejoinSaver(space, options) });
}

async function onlyThread(space, fields) {
  const { threads } = await space.call("threads", {});
  expect(threads).toHaveLength(1);
  return { line: threads[0], ...(await space.call("thread", { path: threads[0].path, ...fields })) };
}

test("a LangGraph thread shows its messages, calls and pending approval", async () => {
  const [space] = await regions.spaces();
  const graph = travelGraph(space);
  for (let turn = 0; turn < 6; turn++) {
    await graph.invoke({ messages: [new HumanMessage(`city ${turn}`)] }, config);
    await graph.invoke(new Command({ resume: `booked ${turn}` }), config);
  }
  const paused = await graph.invoke({ messages: [{ role: "user", content: "Oslo" }] }, config);

  const thread = await onlyThread(space);
  expect(thread.line).toMatchObject({ adapter: "langgraph.js", thread: "trip/1", preview: "Oslo", approvals: 1 });
  expect(Math.abs(thread.time_ms - Date.now())).toBeLessThan(3_600_000);
  expect(thread.messages).toHaveLength(20);
  expect(lines(thread).slice(0, 3)).toEqual(["user: city 0", "assistant: ", "tool: booked 0"]);
  expect(thread.messages[2].answers).toBe("c1");
  expect(thread.pending).toEqual([
    { id: paused.__interrupt__[0].id, name: "interrupt", arguments: '{"requests":["Oslo"]}', approval: true },
    { id: "c19", name: "book", arguments: '{"city":"Oslo"}', approval: false },
  ]);
  await graph.invoke(new Command({ resume: "booked" }), config);
  expect((await onlyThread(space)).pending).toEqual([]);
});

test("the branches of a partition and an offloaded message can be read", async () => {
  const [a, b] = await regions.spaces();
  await regions.partition();
  await travelGraph(a, { offloadAbove: 16384 }).invoke({ messages: [new HumanMessage("x".repeat(20_000))] }, config);
  await travelGraph(b).invoke({ messages: [new HumanMessage("Rome")] }, config);
  await regions.heal();
  const firstLines = [];
  for (const { id } of (await onlyThread(a)).branches)
    firstLines.push(lines(await onlyThread(a, { branch: id, text_bytes: 5 }))[0]);
  expect(firstLines.sort()).toEqual(["user: Rome", "user: xxxxx… [19995 more bytes]"]);
});

test("a session of the OpenAI Agents SDK shows its items, and a call that awaits its result", async () => {
  const [space] = await regions.spaces();
  const session = new RejoinSession("trip", space);
  const parameters = z.object({ city: z.string() });
  const needsApproval = async (_, { city }) => city === "Rome";
  const book = tool({ name: "book", description: "", parameters, needsApproval, execute: () => "booked" });
  for (const city of ["Oslo", "Rome"]) {
    const model = new ScriptedModel([[functionCall("book", { city }, { callId: city })], [assistantMessage("done")]]);
    await new Runner({ tracingDisabled: true }).run(new Agent({ name: "a", model, tools: [book] }), city, { session });
  }
  const providerData = { type: "mcp_approval_request", id: "m1", name: "pay", arguments: "{}" };
  await session.addItems([{ type: "hosted_tool_call", name: "pay", providerData }]);

  const thread = await onlyThread(space);
  expect(thread.adapter).toBe("openai.js");
  expect(lines(thread).slice(0, 5)).toEqual([
    "user: Oslo",
    "assistant: ",
    "tool: booked",
    "assistant: done",
    "user: Rome",
  ]);
  expect(thread.pending).toEqual([
    { id: "m1", name: "pay", arguments: "{}", approval: true },
    { id: "Rome", name: "book", arguments: '{"city":"Rome"}', approval: false },
  ]);
});
