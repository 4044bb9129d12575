// A run whose thread is deleted does not bring it back.
import { MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { autoMerge, RejoinSaver } from "rejoin/langgraph";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { say, texts, thread } from "../support/graphs.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const id = thread.configurable.thread_id;
const nothing = () => {};
let warn;
beforeEach(() => void (warn = vi.spyOn(console, "warn").mockImplementation(nothing)));
afterEach(() => warn.mockRestore());

/** Each step of a turn takes one of the actions. The second step is a subgraph. */
function chat(space, actions = []) {
  const step = async () => void (await actions.shift()?.());
  const inner = new StateGraph(MessagesAnnotation).addNode({ step }).addEdge(START, "step").compile();
  const builder = new StateGraph(MessagesAnnotation).addSequence({ step, inner, last: step });
  return builder.addEdge(START, "step").compile({ checkpointer: new RejoinSaver(space) });
}

const variants = ["sync", "async", "exit"].flatMap((durability) => [false, true].map((merges) => [durability, merges]));

test.for(variants)("nothing is stored after the deletion (%s, autoMerge: %s)", async ([durability, merges]) => {
  const [space] = await regions.spaces();
  const actions = [];
  const graph = merges ? autoMerge(chat(space, actions)) : chat(space, actions);
  for (const [steps, saver] of [graph.checkpointer, new RejoinSaver(space), graph.checkpointer].entries()) {
    expect(texts(await say(graph, "secret"))).toEqual(["secret"]);
    actions.push(...Array(steps).fill(nothing), () => saver.deleteThread(id));
    warn.mockClear();
    await say(graph, "more", { durability });
    expect(await space.value()).toEqual({});
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("was deleted"));
  }
});

test("a new conversation under the same ID is left alone", async () => {
  const [space] = await regions.spaces();
  const actions = [];
  const [graph, other] = [autoMerge(chat(space, actions)), autoMerge(chat(space))];
  await say(graph, "secret");
  const restart = other.checkpointer.deleteThread.bind(other.checkpointer, id);
  let start;
  const restarted = new Promise((resolve) => (start = resolve)).then(restart).then(() => say(other, "new"));
  actions.push(() => (start(), restarted));
  await say(graph, "more", { durability: "sync" });
  expect(texts(await say(graph, "next"))).toEqual(["new", "next"]);
});

test("a deletion that arrives from another region ends the storing", async () => {
  const [here, there] = await regions.spaces();
  const actions = [];
  const graph = chat(there, actions);
  await say(graph, "secret");
  await regions.partition();
  await new RejoinSaver(here).deleteThread(id);
  actions.push(nothing, () => regions.heal());
  await say(graph, "more", { durability: "sync" });
  expect((await graph.checkpointer.list({}).next()).done).toBe(true);
  expect((await graph.checkpointer.listThreads()).threads).toEqual([]);
});

test("a run continues if only the stamp is removed, as a full node does when it prunes", async () => {
  const [space] = await regions.spaces();
  const graph = chat(space, [() => space.map("langgraph.js").map(id).map("stamp").delete()]);
  await say(graph, "one", { durability: "sync" });
  expect(await chat(space).getState(thread)).toMatchObject({ next: [], metadata: { step: 3 } });
});
