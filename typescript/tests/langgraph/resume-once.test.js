import { Command, interrupt, START, StateGraph } from "@langchain/langgraph";
import { autoMerge, RejoinSaver, ResumeRefused } from "rejoin/langgraph";
import { expect, test } from "vitest";
import { assistant, compileBoth, say, State, thread } from "../support/graphs.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const resume = (graph, answer) => graph.invoke(new Command({ resume: answer }), thread);

async function paused(resumeTimeoutMs) {
  const payments = [];
  const [a, b] = await compileBoth(regions, assistant(payments), { resumeOnce: true, resumeTimeoutMs });
  await say(a, "pay");
  await regions.settle();
  return [a, b, payments];
}

test("during a partition, only the holder resumes", async () => {
  const [a, b, payments] = await paused(200);
  await regions.partition();
  await expect(resume(b, "b")).rejects.toMatchObject({ name: "ResumeRefused", holder: "a", resumed: false });
  await expect(b.updateState(thread, { last: "x" })).rejects.toThrow(ResumeRefused);
  await resume(a, "a");
  await regions.heal();
  await expect(resume(b, "b")).rejects.toMatchObject({ resumed: true });
  expect(payments).toEqual(["a"]);
});

test("a connected node obtains the right", async () => {
  const [, b, payments] = await paused(60_000);
  await resume(b, "b");
  expect(payments).toEqual(["b"]);
});

test("a conversation over two nodes moves no ownership", async () => {
  const spaces = await regions.spaces({ history: "full" });
  const [a, b] = spaces.map((space) =>
    autoMerge(assistant().compile({ checkpointer: new RejoinSaver(space) }), {
      resumeOnce: true,
      resumeTimeoutMs: 60_000,
    }),
  );
  const authors = async () => {
    await regions.settle();
    return (await spaces[0].call("feed", { limit: 1000 })).steps.map((step) => step.author);
  };
  await say(a, "pay");
  await regions.settle();
  await resume(b, "yes");
  expect(await authors()).not.toContain("rejoin.owner");
  for (const space of spaces) await space.apply([{ op: "add", path: "/n" }], { exclusive: "required" });
  expect(await authors()).toContain("rejoin.owner");
});

test("of several simultaneous resumes on two nodes, one runs", async () => {
  const [a, b, payments] = await paused(60_000);
  const outcomes = await Promise.allSettled([a, b, a, b].map((graph) => resume(graph, "yes")));
  expect(outcomes.filter(({ reason }) => reason instanceof ResumeRefused)).toHaveLength(3);
  expect(payments).toEqual(["yes"]);
});

test("the right survives a merge", async () => {
  const payments = [];
  const [a, b] = await compileBoth(regions, assistant(payments), { resumeOnce: true, resumeTimeoutMs: 60_000 });
  await regions.partition();
  await say(a, "pay");
  await say(b, "b");
  await regions.heal();
  await resume(b, "yes");
  expect(payments).toEqual(["yes"]);
});

test("takeOver overrides a lost holder", async () => {
  const [, b, payments] = await paused(200);
  await regions.partition();
  await b.checkpointer.takeOver(thread);
  await resume(b, "b");
  expect(payments).toEqual(["b"]);
});

test("the right returns when a task asks a second question", async () => {
  const ask = () => ({ topics: [interrupt("first"), interrupt("second")] });
  const builder = new StateGraph(State).addNode({ ask }).addEdge(START, "ask");
  const [a, b] = await compileBoth(regions, builder, { resumeOnce: true, resumeTimeoutMs: 60_000 });
  await a.invoke({ last: "" }, thread);
  await resume(a, "one");
  await regions.settle();
  expect((await resume(b, "two")).topics).toEqual(["one", "two"]);
});

test("a resume that failed is not repeated", async () => {
  const ask = () => Promise.reject(new Error(interrupt("?")));
  const [a] = await compileBoth(regions, new StateGraph(State).addNode({ ask }).addEdge(START, "ask"), {
    resumeOnce: true,
  });
  await a.invoke({ last: "" }, thread);
  await expect(resume(a, "declined")).rejects.toThrow("declined");
  await expect(resume(a, "again")).rejects.toMatchObject({ resumed: true, holder: "a" });
});
