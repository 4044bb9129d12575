import { START, StateGraph } from "@langchain/langgraph";
import { connect } from "rejoin";
import { RejoinStore } from "rejoin/langgraph";
import { expect, test } from "vitest";
import { State } from "../support/graphs.js";
import { readerToken } from "../support/node.js";
import { useNode } from "../support/regions.js";

const shared = useNode();
const integers = [-(2n ** 63n), -(2n ** 53n) - 1n, 2n ** 53n, 2n ** 53n + 1n, 2n ** 60n, 2n ** 60n + 1n];
integers.push(2n ** 63n - 1n, 2n ** 63n, 2n ** 64n - 2n, 2n ** 64n - 1n);

const textAt = (space, key) => space.map("items").map("n.").map(key).map("item").register("json");

/** Stores items with the given JSON texts, as another client would. */
async function spaceWith(texts) {
  const space = await shared.open();
  for (const [key, text] of Object.entries(texts)) {
    await new RejoinStore(space).put(["n"], key, {});
    await textAt(space, key).put(text);
  }
  return space;
}

test("a graph reads, modifies and writes an item without rounding its integers", async () => {
  const text = (visits) => `{"ids":[${integers}],"as text":"${2n ** 60n}","tag":{"$bytes":"AA=="},"visits":${visits}}`;
  const space = await spaceWith({ k: text(0) });
  const visit = async (_, { store }) => {
    const { value } = await store.get(["n"], "k");
    expect(value).toEqual({ ids: integers, "as text": String(2n ** 60n), tag: { $bytes: "AA==" }, visits: 0 });
    await store.put(["n"], "k", { ...value, visits: 1 });
    return {};
  };
  const builder = new StateGraph(State).addNode({ visit }).addEdge(START, "visit");
  await builder.compile({ store: new RejoinStore(space) }).invoke({ last: "" });
  expect(await textAt(space, "k").value()).toBe(text(1));
});

test("numbers stay numbers, and an integer that Python would round is refused", async () => {
  const space = await spaceWith({ old: JSON.stringify({ n: 1e20 }) });
  const store = new RejoinStore(space);
  const numbers = [2 ** 53 - 1, 2 ** 53, -(2 ** 60), 1e18, 1e300, 0.1234567890123456];
  await store.put(["n"], "k", { numbers, small: 5n, date: new Date(0), absent: undefined });
  expect((await store.get(["n"], "k")).value).toEqual({ numbers, small: 5, date: new Date(0).toJSON() });
  expect((await store.get(["n"], "old")).value).toEqual({ n: 1e20 });
  for (const id of [2n ** 64n, -(2n ** 63n) - 1n])
    await expect(store.put(["n"], "k", { id })).rejects.toThrow("64 bits");
});

test.each(["a scan", "an index"])("filters compare exactly with %s", async (way) => {
  const ids = [5n, ...integers];
  const space = await spaceWith(Object.fromEntries(ids.map((id) => [id, `{"id":${id},"in":[{"id":${id}}]}`])));
  const reader = connect(shared.node.url, { token: readerToken }).space(space.name); // cannot create the index
  const store = new RejoinStore(way === "a scan" ? reader : space);
  const found = async (filter) => new Set((await store.search(["n"], { filter, limit: 99 })).map(({ key }) => key));
  const where = (holds) => new Set(ids.filter(holds).map(String));
  for (const id of ids) {
    for (const filter of [{ id }, { id: { $in: [id] } }, { in: [{ id }] }, { id: { $gte: id, $lte: id } }]) {
      expect(await found(filter)).toEqual(where((each) => each === id));
    }
    expect(await found({ id: { $ne: id } })).toEqual(where((each) => each !== id));
    expect(await found({ id: { $gt: id } })).toEqual(where((each) => each > id));
    expect(await found({ id: { $lt: id } })).toEqual(where((each) => each < id));
  }
  expect(await found({ id: { $gt: 5.5, $lt: 1e18 } })).toEqual(where((each) => each > 5n && each < 10n ** 18n));
  await expect(found({ id: Number(2n ** 60n + 1n) })).rejects.toThrow("pass a bigint");
  expect(!!(await space.index("langgraph_store").status())).toBe(way === "an index");
});

test("a large number still finds the item that release 0.2.0 stored for it", async () => {
  const store = new RejoinStore(await spaceWith({ k: JSON.stringify({ n: 2 ** 60 }) }));
  expect(await store.search(["n"], { filter: { n: 2 ** 60 } })).toHaveLength(1);
});

test("the embedded text has the exact integer", async () => {
  const texts = [];
  const embeddings = { embedDocuments: async (all) => all.map((text) => [texts.push(text)]) };
  const store = new RejoinStore(await shared.open(), { index: { dims: 1, embeddings, fields: ["id", "$"] } });
  await store.put(["n"], "k", { id: 2n ** 60n + 1n });
  expect(texts).toEqual(["1152921504606846977", '{\n  "id": 1152921504606846977\n}']);
});
