import { Annotation, Command, DeltaChannel, Send, START, StateGraph } from "@langchain/langgraph";
import { emptyCheckpoint, JsonPlusSerializer } from "@langchain/langgraph-checkpoint";
import { connect, Timeout } from "rejoin";
import { RejoinSaver } from "rejoin/langgraph";
import { expect, test } from "vitest";
import { Paths } from "../../src/langgraph/threads/layout.js";
import { assistant, compileBoth, say, State, texts, thread } from "../support/graphs.js";
import { Node, token, waitUntil } from "../support/node.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const compile = (space, options) => assistant().compile({ checkpointer: new RejoinSaver(space, options) });
const storedText = async (space) => JSON.stringify(await space.value());

async function idsOf(saver, config = thread) {
  const ids = [];
  for await (const { checkpoint } of saver.list(config)) ids.push(checkpoint.id);
  return ids;
}

function put(saver, config, id, values = {}) {
  const versions = Object.fromEntries(Object.keys(values).map((name) => [name, saver.getNextVersion()]));
  const checkpoint = { ...emptyCheckpoint(), id, channel_values: values, channel_versions: versions };
  return saver.put(config, checkpoint, { source: "loop", step: 0, parents: {} }, versions);
}

test("a child is newer than its parent, although its clock was behind", async () => {
  const [a, b] = (await regions.spaces()).map((space) => new RejoinSaver(space));
  const parent = await put(a, thread, "5");
  await regions.settle();
  await put(b, await put(b, parent, "2"), "1");
  await regions.settle();
  expect((await a.getTuple(thread)).checkpoint.id).toBe("1");
  expect(await idsOf(a)).toEqual(["1", "2", "5"]);
});

test("values are read back as LangGraph's serializer would return them", async () => {
  const [space] = await regions.spaces();
  const values = {
    bytes: Uint8Array.of(0, 255),
    long: Array.from({ length: 5000 }, (_, index) => (index % 2 ? index : { index })),
    lookalikes: [["v", "name"], ["l"], "json:1", { $bytes: "AA==" }, undefined, "\ud800"],
    nested: { lists: { of: [[1], []] }, set: new Set([1]), map: new Map([["k", [1]]]) },
    large: Array.from({ length: 20 }, (_, index) => `${index}`.padEnd(1 << 20, "x")),
  };
  await put(new RejoinSaver(space), thread, "1", values);
  const read = (await new RejoinSaver(space).get(thread)).channel_values;
  expect({ ...read, large: read.large.join() === values.large.join() }).toEqual({ ...values, large: true });
});

test("storage grows linearly with the turns, also if each turn has a new saver", async () => {
  const [space] = await regions.spaces();
  const sizes = [];
  for (let turn = 1; turn <= 60; turn++) {
    await say(compile(space), `${turn}`.padEnd(2000, "x"));
    if (turn % 30 === 0) sizes.push((await storedText(space)).length);
  }
  expect(sizes[1] / sizes[0]).toBeLessThan(2.2);
  expect((await compile(space).getState(thread)).values.messages).toHaveLength(120);
});

test("a custom serializer sees all values and metadata", async () => {
  const [space] = await regions.spaces();
  const json = new JsonPlusSerializer();
  const scramble = (bytes) => bytes.map((byte) => byte ^ 0xaa);
  const serde = {
    dumpsTyped: async (value) => ["xor;1", scramble((await json.dumpsTyped(value))[1])],
    loadsTyped: (type, bytes) => type === "xor;1" && json.loadsTyped("json", scramble(bytes)),
  };
  await say(compile(space, { serde }), "secret");
  expect(await storedText(space)).not.toMatch(/secret|loop/);
  expect(texts((await compile(space, { serde }).getState(thread)).values)).toEqual(["secret", "re secret"]);
});

test("sends survive an interruption", async () => {
  const [space] = await regions.spaces();
  const builder = new StateGraph(State)
    .addNode("work", (topic) => ({ topics: [topic] }))
    .addConditionalEdges(START, () => ["x", "y"].map((topic) => new Send("work", topic)));
  const graph = () => builder.compile({ checkpointer: new RejoinSaver(space), interruptBefore: ["work"] });
  await graph().invoke({ last: "" }, thread);
  expect((await graph().invoke(null, thread)).topics).toEqual(["x", "y"]);
});

test("a run continues on another node when a response is lost", async () => {
  const [{ name }] = await regions.spaces();
  let requests = 0;
  const lossy = (url, init) => fetch(url, init).then((r) => (++requests % 3 ? r : Promise.reject(new Error("lost"))));
  const graph = compile(connect([regions.a.url, regions.b.url], { token, fetch: lossy }).space(name));
  for (const text of ["1", "2", "3"]) await say(graph, text);
  await regions.settle();
  expect((await graph.getState(thread)).values).toMatchObject({ turns: 3, topics: ["1", "2", "3"] });
});

test("a run continues when its node fails during a write, and creates no second right", async () => {
  const [{ name }] = await regions.spaces();
  let isDown = false;
  const failing = async (url, init) => {
    if (!url.startsWith(regions.a.url)) return fetch(url, init);
    if (!isDown && !init.body?.includes("rejoin.handover")) return fetch(url, init);
    isDown = true;
    throw new Error("lost");
  };
  const space = connect([regions.a.url, regions.b.url], { token, fetch: failing, retryForMs: 200 }).space(name);
  const graph = compile(space);
  await say(graph, "1", { durability: "exit" });
  expect([isDown, texts((await graph.getState(thread)).values)]).toEqual([true, ["1", "re 1"]]);
  expect(await space.read(new Paths(thread.configurable.thread_id).resumes)).toEqual([undefined]);
});

test("a checkpoint that a failover wrote on two nodes does not become a branch", async () => {
  const [a, b] = (await regions.spaces()).map((space) => new RejoinSaver(space));
  await regions.partition();
  await put(a, thread, "1");
  await put(b, await put(b, thread, "1"), "2");
  await regions.heal();
  expect(await a.ends(thread)).toMatchObject([{ configurable: { checkpoint_id: "2" } }]);
});

test("a thread expires, and a saver that had cached it starts again", async () => {
  const [space] = await regions.spaces();
  const lasting = compile(space);
  await say(lasting, "same");
  await say(compile(space, { ttlMs: 60_000 }), "soon gone");
  const ref = space.map("langgraph.js").map(thread.configurable.thread_id);
  expect((await ref.expiry()) - Date.now()).toBeLessThanOrEqual(60_000);
  await ref.expire(1);
  await waitUntil(async () => !(await lasting.checkpointer.threads()).length);
  await say(lasting, "same");
  expect(texts((await compile(space).getState(thread)).values)).toEqual(["same", "re same"]);
  expect(await ref.expiry()).toBeUndefined();
});

test("a checkpoint whose thread was deleted during the step is stored whole", async () => {
  const [space] = await regions.spaces();
  const saver = new RejoinSaver(space);
  const values = { text: "x".repeat(100) };
  const parent = await put(saver, thread, "1", values);
  const checkpoint = await saver.get(parent);
  await new RejoinSaver(space).deleteThread(thread.configurable.thread_id);
  await saver.put(parent, { ...checkpoint, id: "2" }, {}, {});
  expect((await new RejoinSaver(space).get(thread)).channel_values).toEqual(values);
});

test("a concurrent turn that needs deleted values is hidden", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "0");
  await regions.partition();
  await a.checkpointer.deleteThread(thread.configurable.thread_id);
  await say(b, "b");
  await regions.heal();
  expect(await idsOf(a.checkpointer)).toEqual([]);
  expect(texts(await say(b, "new"))).toEqual(["new", "re new"]);
  await regions.settle();
  expect(texts(await say(a, "next"))).toEqual(["new", "re new", "next", "re next"]);
});

test("prune keeps the state and a paused subgraph, and frees the rest", async () => {
  const outer = new StateGraph(State).addNode("inner", assistant().compile()).addEdge(START, "inner");
  const [a, b] = await compileBoth(regions, outer);
  for (const text of ["0", "1", "2", "pay"]) await say(a, text);
  await regions.settle();
  const { space } = a.checkpointer.writer.reader;
  const count = async () => (await space.map("langgraph.js").map("ada/1").map("values").names()).length;
  expect(await count()).toBeGreaterThan(9);
  await b.checkpointer.prune(await b.checkpointer.threads());
  await regions.settle();
  expect(await idsOf(a.checkpointer)).toHaveLength(2);
  expect(await count()).toBe(9); // eight messages and the interrupt
  const done = await a.invoke(new Command({ resume: "yes" }), thread);
  expect(texts(done)).toEqual(["0", "re 0", "1", "re 1", "2", "re 2", "pay", "re pay", "yes", "done yes"]);
});

test("prune keeps what a delta channel is built from", async () => {
  const state = Annotation.Root({
    all: new DeltaChannel((all, more) => all.concat(...more), { snapshotFrequency: 7 }),
  });
  const [a] = await compileBoth(regions, new StateGraph(state).addNode("n", () => ({})).addEdge(START, "n"));
  const all = Array.from({ length: 10 }, (_, index) => index);
  for (const each of all) await a.invoke({ all: [each] }, thread);
  await a.checkpointer.prune(["ada/1"]);
  expect((await idsOf(a.checkpointer)).length).toBeLessThan(15);
  expect((await a.getState(thread)).values).toEqual({ all });
});

test("prune refuses during a partition, and spares unmerged branches", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "0");
  await regions.partition();
  await say(a, "a");
  await say(b, "b");
  await expect(a.checkpointer.prune(["ada/1"])).rejects.toThrow(Timeout);
  await regions.heal();
  await a.checkpointer.prune(["ada/1"]);
  expect((await say(a, "1")).topics).toEqual(["0", "a", "b", "1"]);
});

test("prune waits for a member that is not a peer", async ({ onTestFinished }) => {
  const nodes = await Promise.all(["hub", "a", "b"].map((name) => Node.start(name)));
  onTestFinished(() => Promise.all(nodes.map((node) => node.remove())));
  const [hub, a, b] = nodes;
  await Promise.all([a.dial(hub), b.dial(hub)]);
  const body = JSON.stringify({ space: "s", timeout_ms: 1000 });
  const impatient = (url, init) => fetch(url, url.endsWith("/wait_members") ? { ...init, body } : init);
  const [, space] = await Promise.all(nodes.map((node) => connect(node.url, { token }).open("s")));
  const graph = compile(space);
  await say(graph, "0");
  await waitUntil(async () => (await a.admin("members")).all_members.length === 3);
  await b.admin("link", { peer: "hub", up: false });
  const refusing = compile(connect(a.url, { token, fetch: impatient }).space("s")).checkpointer;
  await expect(refusing.prune(["ada/1"])).rejects.toThrow(/b does not respond/);
  await b.admin("link", { peer: "hub", up: true });
  await graph.checkpointer.prune(["ada/1"]);
  expect(await idsOf(graph.checkpointer)).toHaveLength(1);
});

test("prune refuses behind a load balancer", async () => {
  const [{ name }] = await regions.spaces();
  const nodes = [regions.a, regions.b];
  let turn = 0;
  const balancer = (url, init) =>
    fetch(url.endsWith("/status") ? url.replace(regions.a.url, nodes[turn++ % 2].url) : url, init);
  const graph = compile(connect(regions.a.url, { token, fetch: balancer }).space(name));
  await say(graph, "0");
  const ids = await idsOf(graph.checkpointer);
  await expect(graph.checkpointer.prune(["ada/1"])).rejects.toThrow(/reached different nodes/);
  expect(await idsOf(graph.checkpointer)).toEqual(ids);
});
