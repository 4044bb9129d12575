import { InMemoryStore, START, StateGraph } from "@langchain/langgraph";
import { connect } from "rejoin";
import { RejoinStore } from "rejoin/langgraph";
import { expect, test, vi } from "vitest";
import { State } from "../support/graphs.js";
import { readerToken, waitUntil } from "../support/node.js";
import { generator, seeds } from "../support/random.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const stores = async (options) => (await regions.spaces()).map((space) => new RejoinStore(space, options));
const keysOf = (items) => items.map((item) => item.key);

/** Counts three letters. */
const embed = async (text) => [..."xyz"].map((letter) => text.split(letter).length - 1);
const index = { dims: 3, embeddings: { embedQuery: embed, embedDocuments: (texts) => Promise.all(texts.map(embed)) } };

test.each(seeds(3))("it agrees with InMemoryStore (seed %i)", async (seed) => {
  const draw = generator(seed);
  const pick = (all) => all[draw(all.length)];
  const both = [(await stores())[0], new InMemoryStore()];
  const namespaces = [["a"], ["a", "b"], ["a", "b/%", "c"], ["ab"], ["z", "b"]];
  const filters = [
    undefined,
    { n: 2 },
    { n: { $gte: 1, $lt: 4 } },
    { n: { $ne: 0 } },
    { n: { $in: [1, 3] } },
    { n: { $nin: [1] } },
  ];
  const content = (items) => items.map((item) => item && JSON.stringify([item.namespace, item.key, item.value])).sort();
  for (const namespace of namespaces) for (const store of both) await store.put(namespace, "kept", { n: 0 });
  for (let step = 0; step < 80; step++) {
    const [namespace, key, filter, n] = [pick(namespaces), pick(["", "k", "k:/1"]), pick(filters), draw(5)];
    const listing = {
      prefix: pick([undefined, ["a"], ["*", "b"]]),
      suffix: pick([undefined, ["b"]]),
      maxDepth: pick([undefined, 1, 2]),
    };
    const operation = pick([
      (store) => store.put(namespace, key, { n }),
      (store) => store.put(namespace, key, { n }),
      (store) => store.delete(namespace, key),
      async (store) => content([await store.get(namespace, key)]),
      async (store) => content(await store.search(namespace.slice(0, n), { filter, limit: 100 })),
      async (store) => (await store.listNamespaces(listing)).sort(),
    ]);
    expect(await operation(both[0])).toEqual(await operation(both[1]));
  }
});

test("a batch reads before it writes, and an update keeps the creation time", async () => {
  const [store] = await stores();
  const at = { namespace: ["n"], key: "k" };
  expect(await store.batch([{ ...at, value: { v: 1 } }, at, { ...at, value: { v: 2 } }])).toEqual([
    undefined,
    null,
    undefined,
  ]);
  const first = await store.get(["n"], "k");
  expect(first.value).toEqual({ v: 2 });
  await waitUntil(() => Date.now() > first.updatedAt.getTime());
  await store.put(["n"], "k", { v: 3 });
  const second = await store.get(["n"], "k");
  expect([second.createdAt, second.updatedAt > first.updatedAt]).toEqual([first.createdAt, true]);
  await expect(store.search(["n"], { filter: { v: { $like: 1 } } })).rejects.toThrow(/no \$like operator/);
});

test("a search ranks by the best field, and pages", async () => {
  const [store] = await stores({ index: { ...index, fields: ["title", "parts[*].text"] } });
  await store.put(["docs"], "exact", { title: "z", parts: [{ text: "y" }, { text: "xx" }], n: 1 });
  await store.put(["docs", "more"], "near", { title: "xy", n: 2 });
  await store.put(["docs"], "far", { title: "z", n: 2 });
  await store.put(["docs"], "unindexed", { title: "x", n: 2 }, false);
  await store.put(["other"], "elsewhere", { title: "x" });
  const found = await store.search(["docs"], { query: "x" });
  expect(keysOf(found)).toEqual(["exact", "near", "far", "unindexed"]);
  expect(found.map((item) => item.score)).toEqual([1, expect.closeTo(Math.SQRT1_2), 0, undefined]);
  expect(keysOf(await store.search(["docs"], { query: "x", filter: { n: 2 }, offset: 1, limit: 1 }))).toEqual(["far"]);
});

test("both sides of a partition are kept, and concurrent puts are not mixed", async () => {
  const [a, b] = await stores({ index });
  await a.put(["n"], "deleted", { v: "old" });
  await regions.partition();
  await a.put(["n"], "a", { v: "a" });
  await a.put(["n"], "both", { first: "x" });
  await a.delete(["n"], "deleted");
  await b.put(["n"], "deleted", { v: "new" });
  await b.put(["n"], "both", { second: "y" });
  await regions.heal();
  for (const store of [a, b]) {
    const items = await store.search(["n"], { query: "y" });
    expect(Object.fromEntries(items.map((item) => [item.key, item.value]))).toEqual({
      a: { v: "a" },
      both: { second: "y" },
      deleted: { v: "new" },
    });
    expect(items[0]).toMatchObject({ key: "both", score: 1 });
  }
});

test("a read renews the TTL", async () => {
  const [space] = await regions.spaces();
  const store = new RejoinStore(space, { ttlMs: 3_600_000 });
  const ref = space.map("items").map("n.").map("k");
  await store.put(["n"], "k", {});
  await ref.expire(60_000);
  await new RejoinStore(space, { renewOnRead: false }).get(["n"], "k");
  expect((await ref.expiry()) - Date.now()).toBeLessThanOrEqual(60_000);
  await store.get(["n"], "k");
  expect((await ref.expiry()) - Date.now()).toBeGreaterThan(60_000);
  await ref.expire(1);
  await waitUntil(async () => !(await store.search(["n"])).length);
});

test("a search through the index agrees with the scan that a read-only token gets", async () => {
  const [space] = await regions.spaces();
  const indexed = new RejoinStore(space, { index });
  const scanning = new RejoinStore(connect(regions.a.url, { token: readerToken }).space(space.name), { index });
  const values = [0, 1, 2.5, true, null, "a", "b", "😀", "\uffff", [1], { b: 1 }, {}, "x".repeat(300)];
  const puts = Array.from({ length: 120 }, (_, at) => ({
    namespace: [at % 3 ? "n" : "other"],
    key: `${at}`,
    value: { a: values[at % values.length], text: "x".repeat(at + 1) + "y".repeat(60) },
    index: at % 7 ? ["text"] : false,
  }));
  await indexed.batch(puts);
  const filters = values.flatMap((a) => [
    { a },
    { "a.b": a },
    { a: { $gt: a } },
    { a: { $lte: a } },
    { a: { $ne: a } },
  ]);
  const searches = [undefined, ...filters].flatMap((filter) =>
    [undefined, "x"].map((query) => ({ namespacePrefix: ["n"], filter, query, offset: 1, limit: filter ? 4 : 100 })),
  );
  const scanned = (await scanning.batch(searches)).map(keysOf);
  expect(await space.index("langgraph_store_3").status()).toBeUndefined();
  const calls = vi.spyOn(space.client, "call");
  expect((await indexed.batch(searches)).map(keysOf)).toEqual(scanned);
  expect(new Set(calls.mock.calls.map(([command]) => command))).toEqual(new Set(["search", "create_index"]));
  expect(await space.index("langgraph_store_3").status()).toMatchObject({ items: 120 });
  expect(scanned[1]).toHaveLength(79);
});

test("values and vectors in attachments are found", async () => {
  const [store] = await stores({ index: { ...index, fields: ["texts[*]"] }, offloadAbove: 16_384 });
  await store.put(["n"], "large", { n: 1, texts: Array(5000).fill("xxx") });
  await store.put(["n"], "small", { n: 2, texts: ["xy"] });
  expect(keysOf(await store.search(["n"], { filter: { n: 1 } }))).toEqual(["large"]);
  expect(keysOf(await store.search(["n"], { query: "x" }))).toEqual(["large", "small"]);
});

test("its index has the fields that the Python store searches", async () => {
  const [space] = await regions.spaces();
  await new RejoinStore(space, { index }).search(["n"]);
  const { definition } = await space.index("langgraph_store_3").status();
  expect(definition.fields).toEqual({ value: "/item/json/**", updated: "/item/updated", vectors: "/vectors" });
});

test("a graph uses it", async () => {
  const [store] = await stores();
  const remember = async (_, runtime) => {
    await runtime.store.put(["users"], "ada", { likes: "window" });
    return { topics: keysOf(await runtime.store.search(["users"])) };
  };
  const graph = new StateGraph(State).addNode({ remember }).addEdge(START, "remember").compile({ store });
  expect((await graph.invoke({ last: "" })).topics).toEqual(["ada"]);
});
