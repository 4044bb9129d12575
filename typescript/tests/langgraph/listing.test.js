// Threads and checkpoints are listed by their metadata, at the cost of the result.
import { emptyCheckpoint, JsonPlusSerializer } from "@langchain/langgraph-checkpoint";
import { connect } from "rejoin";
import { RejoinSaver } from "rejoin/langgraph";
import { expect, onTestFinished, test, vi } from "vitest";
import { Paths } from "../../src/langgraph/threads/layout.js";
import { assistant, compileBoth, say, thread } from "../support/graphs.js";
import { readerToken, token, waitUntil } from "../support/node.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const ids = ({ threads }) => threads.map((each) => each.threadId);
let clock = Date.UTC(2030, 0);

async function write(saver, name, metadata, { namespace = "", ...fields } = {}) {
  const config = { configurable: { thread_id: name, checkpoint_ns: namespace } };
  const checkpoint = { ...emptyCheckpoint(), ts: new Date(++clock).toISOString(), ...fields };
  return saver.put((await saver.getTuple(config))?.config ?? config, checkpoint, metadata, {});
}

async function all(saver, config, options) {
  const found = [];
  for await (const tuple of saver.list(config, options)) found.push(tuple);
  return found;
}

test.for([token, readerToken])("threads are listed newest first, in pages (%s)", async (secret) => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {}); // a reader cannot create the index
  onTestFinished(() => warn.mockRestore());
  const [space] = await regions.spaces();
  const writer = new RejoinSaver(space);
  for (const [number, name] of ["", "a/b", "$bytes", "é\n", "list:x", "five", "six"].entries()) {
    await write(writer, name, { user: "ada", odd: number % 2 === 1, title: `chat ${number}` });
    await write(writer, `other ${number}`, { user: "bob" });
  }
  await write(writer, "a/b", { title: "renamed" });
  await write(writer, "", { user: "bob" }, { namespace: "subgraph" });
  const saver = new RejoinSaver(connect(regions.a.url, { token: secret }).space(space.name));
  const pages = [];
  do pages.push(await saver.listThreads({ filter: { user: "ada" }, limit: 3, cursor: pages.at(-1)?.next }));
  while (pages.at(-1).next);
  expect(pages.map(ids)).toEqual([["a/b", "six", "five"], ["list:x", "é\n", "$bytes"], [""]]);
  expect(pages[0].threads[0]).toEqual({
    threadId: "a/b",
    updatedAt: (await saver.get({ configurable: { thread_id: "a/b" } })).ts,
    metadata: { user: "ada", odd: true, title: "renamed" },
  });
  expect(ids(await saver.listThreads({ filter: { user: "ada", odd: true } }))).toEqual(["a/b", "five", "é\n"]);
  expect((await saver.listThreads()).threads).toHaveLength(14);
  expect(await all(saver, {}, { filter: { user: "bob" } })).toHaveLength(8);
});

test("the metadata of a run outlives updates, merges and pruning, but not the thread", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "one", { metadata: { user_id: "ada" } });
  await regions.partition();
  await Promise.all([say(a, "two"), say(b, "three")]);
  await regions.heal();
  await b.updateState(thread, { last: "x" });
  const saver = b.checkpointer;
  await saver.prune(["ada/1"]);
  const { threads } = await saver.listThreads({ filter: { user_id: "ada" } });
  expect(threads.map((each) => [each.threadId, each.metadata])).toEqual([["ada/1", { user_id: "ada" }]]);
  await saver.deleteThread("ada/1");
  await write(new RejoinSaver(saver.writer.reader.space, { ttlMs: 50 }), "expired", {});
  await waitUntil(async () => !(await saver.threads()).length);
  expect(await saver.listThreads()).toEqual({ threads: [] });
});

test.for([[null], [["work"]], ["x".repeat(2000)]])(
  "a thread leaves a listing when its value is no longer indexed (%#)",
  async ([later]) => {
    const [graph] = await compileBoth(regions, assistant());
    const saver = graph.checkpointer;
    const inFolder = async () => ids(await saver.listThreads({ filter: { folder: "work" } }));
    await say(graph, "one", { metadata: { folder: "work", user: "ada" } });
    await say(graph, "two", { metadata: { folder: later, user: undefined } });
    await saver.reindex();
    expect(await inFolder()).toEqual([]);
    expect((await saver.listThreads()).threads[0].metadata).toEqual({ user: "ada" });
    await say(graph, "three", { metadata: { folder: "work" } });
    await saver.reindex();
    expect(await inFolder()).toEqual(["ada/1"]);
    await write(saver, "ada/1", { folder: later });
    expect(await inFolder()).toEqual([]);
  },
);

test.for([{}, { thread_id: "t" }])("a continued thread of release 0.2.0 is listed whole (%j)", async (configurable) => {
  const [space] = await regions.spaces();
  await write(new RejoinSaver(space), "t", { user: "ada" });
  const paths = new Paths("t");
  await space.apply([
    { op: "remove", path: paths.labels },
    { op: "remove", path: paths.summary },
    { op: "set", path: `${paths.stamp}/multi_register:born`, value: "old" },
  ]);
  const saver = new RejoinSaver(space);
  await write(saver, "t", { user: "ada" });
  expect(await all(saver, { configurable }, { filter: { user: "ada" } })).toHaveLength(2);
});

test("a filter finds the same checkpoints with and without the index", async () => {
  const [space] = await regions.spaces();
  const [saver, scanner] = [new RejoinSaver(space), new RejoinSaver(space, { indexedMetadata: [] })];
  const values = [1, true, "1", '{"a": 1}', "x".repeat(2000), null, [1], "\ud800", "rejoin-offloaded::"];
  const configs = [];
  for (let number = 0; number < 36; number++) {
    const metadata = { "a.b": values[number % 9], $bytes: values[number % 4], even: number % 2 === 0 };
    const id = String(100 + ((number * 7) % 36)); // a child's ID can sort before its parent's
    configs.push(await write(saver, `t${number % 2}`, metadata, { id, namespace: number % 5 ? "" : "sub" }));
  }
  let found = 0;
  for (const configurable of [
    {},
    { checkpoint_ns: "sub" },
    { thread_id: "t1" },
    { thread_id: "t0", checkpoint_ns: "" },
  ]) {
    for (const filter of [...values.map((value) => ({ "a.b": value })), { $bytes: 1, even: true }]) {
      for (const before of [undefined, ...(configurable.checkpoint_ns === undefined ? [configs[21]] : [])]) {
        const expected = await all(scanner, { configurable }, { filter, before });
        expect(await all(saver, { configurable }, { filter, before, limit: 3 })).toEqual(expected.slice(0, 3));
        found += expected.length;
      }
    }
  }
  expect(found).toBeGreaterThan(100);
});

test("the download depends on the result only", async () => {
  const [{ name }] = await regions.spaces();
  let bytes = 0;
  const counting = async (url, init) => {
    const response = await fetch(url, init);
    const { length } = await response.clone().text();
    bytes += length;
    return response;
  };
  const saver = new RejoinSaver(connect(regions.a.url, { token, fetch: counting }).space(name, { wait: "applied" }));
  const sizes = [];
  for (let number = 0; number < 60; number++) {
    await write(saver, `chat ${number}`, { user: `u${number}` });
    await write(saver, "long", { turn: number });
    if (number !== 2 && number !== 59) continue;
    bytes = 0;
    expect(ids(await saver.listThreads({ filter: { user: "u1" } }))).toEqual(["chat 1"]);
    expect(await all(saver, {}, { filter: { user: "u1" } })).toHaveLength(1);
    expect(await all(saver, {}, { limit: 2 })).toHaveLength(2);
    expect(await all(saver, { configurable: { thread_id: "long" } }, { filter: { turn: 2 } })).toHaveLength(1);
    sizes.push(bytes);
  }
  expect(sizes[1]).toBeLessThan(1.3 * sizes[0]);
});

test("a saver with a custom serializer reveals only the keys that it is given", async () => {
  const [space] = await regions.spaces();
  const json = new JsonPlusSerializer();
  const serde = {
    dumpsTyped: async (value) => ["opaque", (await json.dumpsTyped(value))[1]],
    loadsTyped: (_, bytes) => json.loadsTyped("json", bytes),
  };
  const stored = async () => JSON.stringify(await space.value());
  const filter = { user: "the user" };
  await write(new RejoinSaver(space, { serde }), "t", { ...filter, title: "the title" });
  expect(await stored()).not.toContain("the ");
  await expect(new RejoinSaver(space, { serde }).listThreads({ filter })).rejects.toThrow("indexedMetadata");
  const saver = new RejoinSaver(space, { serde, indexedMetadata: ["user"] });
  await saver.reindex();
  expect(ids(await saver.listThreads({ filter }))).toEqual(["t"]);
  expect(await stored()).not.toContain("the title");
});

test.for([{ limit: 0 }, { limit: 1001 }, { cursor: 3 }, { filter: { a: [1] } }])("%j is refused", async (options) => {
  const saver = new RejoinSaver(connect(regions.a.url, { token }).space("unused"));
  await expect(saver.listThreads(options)).rejects.toMatchObject({ where: Object.keys(options)[0] });
});
