import { BaseChatModel } from "@langchain/core/language_models/chat_models";
import { AIMessage, RemoveMessage, SystemMessage } from "@langchain/core/messages";
import {
  Annotation,
  Command,
  DeltaChannel,
  interrupt,
  messagesDeltaReducer,
  Overwrite,
  REMOVE_ALL_MESSAGES,
  START,
  StateGraph,
} from "@langchain/langgraph";
import { createAgent, createMiddleware } from "langchain";
import { autoMerge, merge, RejoinSaver } from "rejoin/langgraph";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { assistant, compileBoth, expectValid, say, State, texts, thread } from "../support/graphs.js";
import { generator, seeds } from "../support/random.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();

const DeltaState = Annotation.Root({
  ...State.spec,
  messages: new DeltaChannel(messagesDeltaReducer, { snapshotFrequency: 5 }),
  topics: new DeltaChannel((all, writes) => all.concat(...writes), { snapshotFrequency: 3 }),
});

const unguarded = { resumeOnce: false }; // both regions may answer an interrupt
const resume = (graph, answer, options) => graph.invoke(new Command({ resume: answer }), { ...thread, ...options });
const idOf = (paused) => paused.__interrupt__[0].id;
const valuesOf = async (graph) => (await graph.getState(thread)).values;

describe.each([
  ["sync", "reducers", State],
  ["async", "delta channels", DeltaState],
  ["exit", "reducers", State],
  ["exit", "delta channels", DeltaState],
])("with durability %s and %s", (durability, _, state) => {
  test("both sides of a partition are kept, each update once", async () => {
    const [a, b, reports] = await compileBoth(regions, assistant([], state));
    await say(a, "0", { durability });
    await regions.partition();
    for (const text of ["a1", "a2"]) await say(a, text, { durability });
    await say(b, "b1", { durability });
    await regions.heal();
    const merged = await say(a, "1", { durability });
    expect(texts(merged)).toEqual(["0", "a1", "a2", "b1", "1"].flatMap((text) => [text, `re ${text}`]));
    expect(merged).toMatchObject({ turns: 5, topics: ["0", "a1", "a2", "b1", "1"] });
    expect(reports).toMatchObject([{ ends: [{}, {}], unjoined: [{ channel: "last", value: "a2" }], repeated: [] }]);
    expect((await a.getState(reports[0].unjoined[0].config)).values.last).toBe("a2");
    await regions.settle();
    expect(texts(await valuesOf(b))).toEqual(texts(merged));
  });

  test("a paused branch keeps its interrupt, and is resumed after the other's turns", async () => {
    const [a, b] = await compileBoth(regions, assistant([], state));
    await say(a, "0", { durability });
    await regions.partition();
    const paused = await say(a, "pay", { durability });
    await say(b, "b", { durability });
    await regions.heal();
    const done = await resume(b, { [idOf(paused)]: "yes" }, { durability });
    expect(texts(done)).toEqual(["0", "re 0", "b", "re b", "pay", "re pay", "yes", "done yes"]);
  });

  test.each(seeds(2))("random partitions lose and double nothing (seed %i)", async (seed) => {
    const draw = generator(seed);
    const graphs = await compileBoth(regions, assistant([], state), unguarded);
    const said = [];
    for (let round = 0; round < 4; round++) {
      await regions.partition();
      for (let turn = 0; turn < 4; turn++) {
        const graph = graphs[draw(2)];
        await merge(graph, thread);
        const [pending] = (await graph.getState(thread)).tasks.flatMap((task) => task.interrupts);
        if (pending && draw(3)) {
          expectValid(await resume(graph, { [pending.id]: draw(2) ? "yes" : "no" }, { durability }));
        } else {
          said.push(`${draw(3) ? "say" : "pay"} ${said.length}`);
          expectValid(await say(graph, said.at(-1), { durability }));
        }
      }
      await regions.heal();
    }
    said.push("end");
    const end = await say(graphs[0], "end", { durability });
    expectValid(end);
    said.sort();
    expect(texts({ messages: end.messages.filter(({ type }) => type === "human") }).sort()).toEqual(said);
    expect([end.topics.toSorted(), end.turns]).toEqual([said, said.length]);
  });
});

test("two nodes that merge at the same time do not double anything", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  for (const round of [1, 2]) {
    await regions.partition();
    await say(a, `a${round}`);
    await say(b, `b${round}`);
    await regions.heal();
  }
  const merged = await say(b, "end");
  expect(merged).toMatchObject({ turns: 5, topics: ["a1", "b1", "a2", "b2", "end"] });
  expect(merged.messages).toHaveLength(10);
  expect(await b.checkpointer.ends(thread)).toHaveLength(1);
});

test("concurrent runs on one node are merged", async () => {
  const [a] = await compileBoth(regions, assistant());
  await say(a, "0");
  await Promise.all(["1", "2", "3"].map((text) => say(a, text)));
  const merged = await say(a, "4");
  expect([merged.turns, merged.topics.toSorted()]).toEqual([5, ["0", "1", "2", "3", "4"]]);
});

test("without a merge, the newest branch is visible and a warning is logged once", async () => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const [a, b] = await compileBoth(regions, assistant());
  await regions.partition();
  await say(a, "a");
  await say(b, "b");
  await regions.heal();
  for (let round = 0; round < 2; round++) expect(texts(await valuesOf(a))).toEqual(["b", "re b"]);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/2 branches/)]]);
  warn.mockRestore();
});

test("a call that both sides answered keeps the success, and is reported", async () => {
  const [a, b, reports] = await compileBoth(regions, assistant(), unguarded);
  await say(a, "pay");
  await regions.partition();
  await resume(a, "yes");
  await resume(b, "no");
  await regions.heal();
  const merged = await say(a, "end");
  expectValid(merged);
  expect(merged.messages.filter(({ type }) => type === "tool")).toMatchObject([{ content: "yes" }]);
  expect(reports[0].repeated).toMatchObject([{ toolCallId: "call pay", name: "pay", results: [{}, {}] }]);
  expect(reports[0].unjoined).toMatchObject([{ channel: "messages", value: { content: "no" } }]);
});

test("two paused branches are each resumed by the ID of their interrupt", async () => {
  const payments = [];
  const [a, b] = await compileBoth(regions, assistant(payments));
  await say(a, "0");
  await regions.partition();
  const [first, second] = [await say(a, "pay a"), await say(b, "pay b")];
  await regions.heal();
  await expect(resume(a, "yes")).rejects.toThrow(/several interrupts/);
  expectValid(await resume(a, { [idOf(first)]: "for a" }));
  const done = await resume(a, { [idOf(second)]: "for b" });
  expectValid(done);
  expect(payments).toEqual(["for a", "for b"]);
  expect(done.messages.filter(({ type }) => type === "tool").map((each) => each.content)).toEqual(payments);
  expect(done.turns).toBe(3);
});

test("new input gives the pending call an error result", async () => {
  const [a] = await compileBoth(regions, assistant());
  await say(a, "pay");
  const state = await say(a, "never mind");
  expectValid(state);
  expect(state.messages[2]).toMatchObject({ status: "error", tool_call_id: "call pay" });
});

test("summaries on both sides leave one summary and the other side's new turns", async () => {
  const [a, b, reports] = await compileBoth(regions, assistant());
  const summarize = (graph, text) =>
    graph.updateState(thread, { messages: [new RemoveMessage({ id: REMOVE_ALL_MESSAGES }), new SystemMessage(text)] });
  await say(a, "0");
  await regions.partition();
  await say(a, "a");
  await summarize(a, "summary a");
  await summarize(b, "summary b");
  await say(b, "b");
  await regions.heal();
  expect(texts(await say(a, "1"))).toEqual(["summary b", "b", "re b", "a", "re a", "1", "re 1"]);
  expect(reports[0].unjoined).toContainEqual(expect.objectContaining({ value: [expect.any(SystemMessage)] }));
});

test("of two overwrites, the head's stays and the other is reported", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "0");
  await regions.partition();
  await a.updateState(thread, { topics: new Overwrite(["a"]) });
  await b.updateState(thread, { topics: new Overwrite(["b"]) });
  await regions.heal();
  expect((await merge(a, thread)).unjoined).toMatchObject([{ channel: "topics", value: ["a"] }]);
  expect((await valuesOf(a)).topics).toEqual(["b"]);
});

test("a paused subgraph continues after a merge", async () => {
  const outer = new StateGraph(State).addNode("inner", assistant().compile()).addEdge(START, "inner");
  const [a, b] = await compileBoth(regions, outer);
  await say(a, "0");
  await regions.partition();
  const paused = await say(a, "pay");
  await say(b, "b");
  await regions.heal();
  const done = await resume(b, { [idOf(paused)]: "yes" });
  expect(texts(done)).toEqual(["0", "re 0", "b", "re b", "pay", "re pay", "yes", "done yes"]);
});

test("a call that both sides answered inside a subgraph is reported", async () => {
  const outer = new StateGraph(State).addNode("inner", assistant().compile()).addEdge(START, "inner");
  const [a, b] = await compileBoth(regions, outer, unguarded);
  await say(a, "pay");
  await regions.partition();
  for (const graph of [a, b]) await resume(graph, "yes");
  await regions.heal();
  expect((await merge(a, thread)).repeated).toMatchObject([{ toolCallId: "call pay" }]);
  expectValid(await valuesOf(a));
});

test("tasks that finished before an interrupt do not run again after a merge", async () => {
  let runs = 0;
  const builder = new StateGraph(State)
    .addNode({ work: () => ({ turns: 1, topics: [`run ${++runs}`] }), ask: () => ({ topics: [interrupt("?")] }) })
    .addConditionalEdges(START, ({ last }) => (last === "ask" ? ["work", "ask"] : ["work"]));
  const [a, b] = await compileBoth(regions, builder);
  await regions.partition();
  await a.invoke({ last: "ask" }, thread);
  await b.invoke({ last: "work" }, thread);
  await regions.heal();
  const done = await resume(b, "answer");
  expect([done.turns, done.topics.toSorted()]).toEqual([2, ["answer", "run 1", "run 2"]]);
});

test.each([
  ["new input", (graph, config) => say(graph, "other", config)],
  ["a replay", (graph, config) => graph.invoke(null, config)],
  ["an update", (graph, config) => graph.updateState(config, { topics: ["edited"] })],
])("a branch that is left by time travel with %s is not merged", async (_, travel) => {
  const [a] = await compileBoth(regions, assistant());
  await say(a, "0");
  const { config } = await a.getState(thread);
  await say(a, "regretted");
  await travel(a, config);
  expect(await a.checkpointer.ends(thread)).toHaveLength(1);
  expect((await say(a, "1")).topics).not.toContain("regretted");
});

test("withConfig, stream and streamEvents merge too", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  const input = () => ({ messages: [{ role: "user", content: "x" }] });
  const drain = async (stream) => {
    for await (const chunk of await stream) expect(chunk).toBeDefined();
  };
  const ways = [
    () => a.withConfig(thread).invoke(input()),
    () => drain(a.stream(input(), thread)),
    () => drain(a.streamEvents(input(), { ...thread, version: "v2" })),
  ];
  for (const [round, run] of ways.entries()) {
    await regions.partition();
    for (const graph of [a, b]) await say(graph, "y");
    await regions.heal();
    await run();
    expect((await valuesOf(a)).turns).toBe(3 * (round + 1));
  }
});

class Echo extends BaseChatModel {
  _llmType() {
    return "echo";
  }
  bindTools = () => this;
  _generate = async (messages) => ({ generations: [{ message: new AIMessage(`re ${messages.at(-1).content}`) }] });
}

test("an agent of createAgent keeps both sides, and the state of its middleware", async () => {
  const middleware = createMiddleware({
    name: "mood",
    stateSchema: z.object({ mood: z.string().default("calm") }),
    afterModel: ({ messages }) => (messages.at(-1).content === "re a" ? { mood: "happy" } : undefined),
  });
  const [a, b] = (await regions.spaces()).map((space) => {
    const agent = createAgent({ model: new Echo({}), middleware: [middleware], checkpointer: new RejoinSaver(space) });
    return autoMerge(agent, { onMerge() {} }).withConfig({ tags: ["copy"] });
  });
  await say(a, "0");
  await regions.partition();
  await say(b, "b");
  await say(a, "a");
  await regions.heal();
  const merged = await say(b, "1");
  expect(texts(merged)).toEqual(["0", "re 0", "b", "re b", "a", "re a", "1", "re 1"]);
  expect(merged.mood).toBe("happy");
});
