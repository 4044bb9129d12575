// Runs that share a saver and start from one checkpoint keep their writes apart.
import { Annotation, DeltaChannel, START, StateGraph } from "@langchain/langgraph";
import { autoMerge, merge, RejoinSaver } from "rejoin/langgraph";
import { expect, test } from "vitest";
import { thread } from "../support/graphs.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const State = Annotation.Root({ log: new DeltaChannel((all, writes) => all.concat(...writes)) });
const turn = (word) => [word, `re ${word}`];

/** Runs "first", and then "slow", which stores nothing until `meanwhile` has finished. */
async function overlap(merges, meanwhile) {
  const [space] = await regions.spaces();
  let start, finish;
  const started = new Promise((resolve) => (start = resolve));
  const finished = new Promise((resolve) => (finish = resolve));
  const reply = async ({ log }) => {
    if (log.at(-1) === "slow") await (start(), finished);
    return { log: [`re ${log.at(-1)}`] };
  };
  const builder = new StateGraph(State).addNode({ reply }).addEdge(START, "reply");
  const plain = builder.compile({ checkpointer: new RejoinSaver(space) });
  const graph = merges ? autoMerge(plain) : plain;
  await graph.invoke({ log: ["first"] }, thread);
  const slow = graph.invoke({ log: ["slow"] }, { ...thread, durability: "exit" });
  await started;
  await meanwhile(graph);
  finish();
  await slow;
  const states = await Promise.all((await graph.checkpointer.ends(thread)).map((end) => graph.getState(end)));
  return { graph, logs: states.map(({ values }) => values.log.slice(2)).sort() };
}

const variants = ["sync", "exit"].flatMap((durability) => [false, true].map((merges) => [durability, merges]));

test.for(variants)("each branch has only the writes of its run (%s, autoMerge: %s)", async ([durability, merges]) => {
  const { graph, logs } = await overlap(merges, async (graph) => {
    const fork = (await graph.getState(thread)).config;
    await graph.invoke({ log: ["quick"] }, { ...thread, durability });
    await graph.getState(fork); // the saver now knows of writes that the slow run has not loaded
  });
  expect(logs).toEqual([turn("quick"), turn("slow")]);
  await merge(graph, thread);
  const { log } = (await graph.getState(thread)).values;
  expect(log.sort()).toEqual(["first", "quick", "slow"].flatMap(turn).sort());
});

test.for([false, true])("a run does not take the write of an overlapping update (autoMerge: %s)", async (merges) => {
  const { logs } = await overlap(merges, (graph) => graph.updateState(thread, { log: ["update"] }, "reply"));
  expect(logs).toEqual([turn("slow"), ["update"]]);
});

test("a copy has the writes of its original", async () => {
  const { graph } = await overlap(false, (graph) =>
    graph.invoke({ log: ["quick"] }, { ...thread, durability: "exit" }),
  );
  const logs = [];
  for (const end of await graph.checkpointer.ends(thread)) {
    const copy = await graph.updateState(end, undefined, "__copy__");
    logs.push((await graph.getState(copy)).values.log.slice(2));
  }
  expect(logs.sort()).toEqual([turn("quick"), turn("slow")]);
});
