// Paused threads without a right to resume get exactly one.
import { Command, interrupt, START, StateGraph } from "@langchain/langgraph";
import { expect, test } from "vitest";
import { Paths } from "../../src/langgraph/threads/layout.js";
import { assistant, compileBoth, say, State, thread } from "../support/graphs.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const options = { resumeOnce: true, resumeTimeoutMs: 60_000 };
const { resumes } = new Paths("ada/1");
const spaceOf = (graph) => graph.checkpointer.writer.reader.space;
const resume = (graph, answer) => graph.invoke(new Command({ resume: answer }), thread);

/** Leaves the thread as release 0.3.0 stored it without `resumeOnce`. */
async function forgetRights(graph) {
  await spaceOf(graph).apply([{ op: "remove", path: resumes }]);
  await regions.settle();
}

async function rights(graph) {
  await regions.settle();
  const [origins = {}] = await spaceOf(graph).read(resumes);
  return Object.values(origins).map((each) => each["rejoin.handover"]);
}

test("a paused thread gets one right, however often and wherever it is asked", async () => {
  const payments = [];
  const [a, b] = await compileBoth(regions, assistant(payments), options);
  await say(a, "pay");
  await forgetRights(a);
  await Promise.allSettled([a, b, a, b].map((graph) => graph.checkpointer.createRights()));
  await regions.settle();
  await a.checkpointer.createRights();
  expect(await rights(b)).toEqual([1]);
  await resume(b, "yes");
  await forgetRights(b);
  expect(await a.checkpointer.createRights()).toEqual([]);
  expect(payments).toEqual(["yes"]);
});

test("no right is created during a partition, or while another call is active", async () => {
  const [a] = await compileBoth(regions, assistant(), options);
  await say(a, "pay");
  await forgetRights(a);
  await regions.partition();
  await expect(a.checkpointer.createRights()).rejects.toThrow("no right to resume was created: b does not respond");
  await regions.heal();
  await spaceOf(a).apply([{ op: "set", path: "/creating_rights/other", value: true }]);
  await expect(a.checkpointer.createRights()).rejects.toMatchObject({ code: "busy" });
  expect(await rights(a)).toEqual([]);
});

test("a breakpoint gets a right, and an answered step that failed does not", async () => {
  const ask = () => Promise.reject(new Error(interrupt("?")));
  const [a] = await compileBoth(regions, new StateGraph(State).addNode({ ask }).addEdge(START, "ask"), options);
  await a.invoke({ last: "" }, { ...thread, interruptBefore: ["ask"] });
  await forgetRights(a);
  expect(await a.checkpointer.createRights()).toEqual(["ada/1"]);
  await a.invoke(null, thread);
  await expect(resume(a, "declined")).rejects.toThrow("declined");
  await forgetRights(a);
  expect(await a.checkpointer.createRights()).toEqual([]);
});
