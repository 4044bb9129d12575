// Merges by a saver without `autoMerge`, and by a graph that lacks some channels.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { AIMessage, HumanMessage, RemoveMessage, ToolMessage } from "@langchain/core/messages";
import { Annotation, Command, DeltaChannel, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { createAgent, createMiddleware, FakeToolCallingModel } from "langchain";
import { autoMerge, merge, RejoinSaver, UnmergedBranches } from "rejoin/langgraph";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { assistant, State, texts, thread } from "../support/graphs.js";
import { root } from "../support/node.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const { vectors } = JSON.parse(readFileSync(join(root, "tests/vectors/langgraph.json"), "utf8"));
const Newer = Annotation.Root({
  ...State.spec,
  language: Annotation(),
  log: new DeltaChannel((all, writes) => all.concat(...writes)),
});

beforeAll(() => void vi.spyOn(console, "warn").mockImplementation(() => {}));
afterAll(() => vi.restoreAllMocks());

const idle = (state = MessagesAnnotation) => new StateGraph(state).addNode("model", () => ({})).addEdge(START, "model");
const say = (graph, text, state) => graph.invoke({ messages: [text], ...state }, thread);

async function plain(...builders) {
  const spaces = await regions.spaces();
  return builders.map((builder, index) => builder.compile({ checkpointer: new RejoinSaver(spaces[index % 2]) }));
}

async function apart(...turns) {
  await regions.partition();
  for (const turn of turns) await turn();
  await regions.heal();
}

test("a plain saver merges what needs no reducer", async () => {
  const [a, b] = await plain(idle(Newer), idle(Newer));
  await say(a, "1", { turns: 1, log: ["kept"] });
  await apart(
    () => say(a, "2", { last: "gold", language: "en" }),
    () => say(b, "3", { turns: 1, language: "en" }),
  );
  const state = await say(b, "4");
  expect(texts(state)).toEqual(["1", "2", "3", "4"]);
  expect(state).toMatchObject({ last: "gold", language: "en", turns: 2, log: ["kept"] });
});

test.for([
  ["turns", { turns: 1 }, { turns: 1 }],
  ["last", { last: "gold" }, { last: "free" }],
  ["log", { log: ["one"] }, {}],
])("a plain saver refuses to guess the reducer of %s", async ([channel, here, there]) => {
  const [a, b] = await plain(idle(Newer), idle(Newer));
  await apart(
    () => say(a, "1", here),
    () => say(b, "2", there),
  );
  const error = await say(a, "3").catch((thrown) => thrown);
  expect([error instanceof UnmergedBranches, error.message]).toEqual([true, expect.stringContaining(`"${channel}"`)]);
  expect(error.message).toContain("autoMerge");
  expect(await a.checkpointer.ends(thread)).toHaveLength(2);
  expect(texts(await say(autoMerge(a), "3"))).toEqual(["1", "2", "3"]);
});

test("a plain saver continues the only waiting branch", async () => {
  const [a, b] = await plain(assistant([], MessagesAnnotation), assistant([], MessagesAnnotation));
  const resume = (graph) => graph.invoke(new Command({ resume: "yes" }), thread);
  await apart(
    () => say(a, "pay 1"),
    () => say(b, "2"),
  );
  expect(texts(await resume(b))).toEqual(["2", "re 2", "pay 1", "re pay 1", "yes", "done yes"]);
  await apart(
    () => say(a, "pay 3"),
    () => say(b, "pay 4"),
  );
  await expect(resume(a)).rejects.toThrow("several of them are unfinished");
});

test("a plain saver creates the right that a guarded run needs", async () => {
  const [a, b] = await plain(assistant(), assistant());
  await say(a, "pay");
  await regions.settle();
  const guarded = autoMerge(b, { resumeTimeoutMs: 60_000 });
  expect(texts(await guarded.invoke(new Command({ resume: "yes" }), thread)).at(-1)).toBe("done yes");
});

test("a plain saver refuses the branches of a subgraph", async () => {
  const inner = idle().compile({ checkpointer: true });
  const outer = new StateGraph(MessagesAnnotation).addNode({ inner }).addEdge(START, "inner");
  const [a, b] = await plain(outer, outer);
  await apart(
    () => say(a, "1"),
    () => say(b, "2"),
  );
  await expect(say(a, "3")).rejects.toThrow("in a subgraph");
});

test("an agent with a plain saver keeps the state of its middleware", async () => {
  const middleware = [createMiddleware({ name: "mood", stateSchema: z.object({ mood: z.string().optional() }) })];
  const [a, b] = (await regions.spaces()).map((space) => {
    return createAgent({ model: new FakeToolCallingModel(), middleware, checkpointer: new RejoinSaver(space) });
  });
  await say(a, "0", { mood: "calm" });
  await apart(
    () => say(a, "1", { mood: "happy" }),
    () => b.graph.invoke({ messages: ["2"] }, thread),
  );
  const { mood, messages } = await say(b, "3");
  expect([mood, texts({ messages: messages.filter(HumanMessage.isInstance) })]).toEqual(["happy", [..."0123"]]);
});

test.for([false, true])("an older graph keeps the channels that it lacks (newest: %s)", async (isNewest) => {
  const [newer, older] = await plain(idle(Newer), idle());
  const turns = [() => say(newer, "1", { last: "gold", turns: 1 }), () => say(older, "2")];
  await apart(...(isNewest ? turns : turns.reverse()));
  expect((await merge(older, thread)).unjoined).toEqual([]);
  await say(older, "3");
  await regions.settle();
  expect((await newer.getState(thread)).values).toMatchObject({ last: "gold", turns: 1 });
});

test("an older graph reports a channel that needs its reducer", async () => {
  const [a, b, older] = await plain(idle(Newer), idle(Newer), idle());
  await apart(
    () => say(a, "1", { turns: 1 }),
    () => say(b, "2", { turns: 1 }),
  );
  expect((await merge(older, thread)).unjoined).toMatchObject([{ channel: "turns", value: 1 }]);
});

function messageOf({ id, text: content = id, role, remove, answers, status = "success", calls = [] }) {
  if (remove) return new RemoveMessage({ id: remove });
  if (answers) return new ToolMessage({ id, content, tool_call_id: answers, status });
  if (role === "user") return new HumanMessage({ id, content });
  return new AIMessage({ id, content, tool_calls: calls.map((call) => ({ id: call, name: "tool", args: {} })) });
}

async function mergeVector({ shared, first, second }, wrap) {
  const [a, b] = await plain(idle(), idle());
  const run = async (graph, turns) => {
    for (const turn of turns) await graph.invoke({ messages: turn.map(messageOf) }, thread);
  };
  await run(a, shared);
  await apart(
    () => run(a, first),
    () => run(b, second),
  );
  return texts(await wrap(a).invoke(null, thread));
}

test.for(vectors)("shared vector: $name", async (vector) => {
  for (const wrap of [(graph) => graph, autoMerge]) expect(await mergeVector(vector, wrap)).toEqual(vector.merged);
});

test("a result replaces the placeholder of release 0.3.0", async () => {
  const text = "No result was recorded for this tool call: the conversation continued before it completed.";
  const vector = {
    shared: [[{ id: "q", role: "user" }], [{ id: "a", calls: ["c"] }]],
    first: [[{ id: "a:c", answers: "c", status: "error", text }]],
    second: [[{ id: "declined", answers: "c", status: "error" }]],
  };
  expect(await mergeVector(vector, autoMerge)).toEqual(["q", "a", "declined"]);
});
