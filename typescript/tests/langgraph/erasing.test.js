// After an erasure, no node can return the text of a thread or of a user's items.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Command } from "@langchain/langgraph";
import { JsonPlusSerializer } from "@langchain/langgraph-checkpoint";
import { autoMerge, RejoinSaver, RejoinStore } from "rejoin/langgraph";
import { expect, test } from "vitest";
import { assistant, say, texts, thread } from "../support/graphs.js";
import { waitUntil } from "../support/node.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const secret = "hunter2";
const large = `${secret} `.repeat(5000);
const offloading = { offloadAbove: 16_384 };
const of = (user_id, thread_id, title) => ({ configurable: { thread_id }, metadata: { user_id, title } });
const compile = (space) => assistant().compile({ checkpointer: new RejoinSaver(space, offloading) });

/** The ways in which the secret can be obtained from a node. */
async function leaks(space, node) {
  const { events } = await space.call("history", { limit: 10_000 });
  const { indexes } = await space.call("indexes", {});
  const answers = { read: await space.value(), feed: await space.call("feed", { limit: 10_000 }), history: events };
  answers.search = await Promise.all(indexes.map(({ name }) => space.call("search", { index: name, limit: 1000 })));
  const files = readdirSync(join(node.folder, "state"), { recursive: true, withFileTypes: true });
  const attachments = files.filter((each) => each.isFile() && each.parentPath.includes("attachments"));
  answers.attachment = attachments.map((each) => readFileSync(join(each.parentPath, each.name), "latin1"));
  return Object.keys(answers).filter((name) => JSON.stringify(answers[name]).includes(secret));
}

async function expectErasure(spaces, erase) {
  const places = spaces.map((space, at) => [space, [regions.a, regions.b][at]]);
  await new RejoinSaver(spaces[0]).listThreads();
  await new RejoinStore(spaces[0]).search([]);
  await regions.settle();
  for (const place of places) await waitUntil(async () => (await leaks(...place)).length === 5);
  const result = await erase();
  await regions.settle();
  for (const [space, node] of places) {
    await waitUntil(async () => (await space.call("erasures", {})).erasures.every(({ open }) => !open.length));
    expect(await leaks(space, node)).toEqual([]);
  }
  return result;
}

test("a thread is erased on both nodes", async () => {
  const spaces = await regions.spaces({ history: "full" });
  const [a, b] = spaces.map((space) => autoMerge(compile(space), { resumeOnce: true }));
  await say(a, "kept", of("bob", "other"));
  for (const text of [large, "pay"]) await say(a, text, of("ada", "ada/1", secret));
  await a.invoke(new Command({ resume: secret }), thread);
  await expectErasure(spaces, () => b.checkpointer.eraseThread("ada/1"));
  expect(await a.checkpointer.threads()).toEqual(["other"]);
  expect(texts(await say(a, "again"))).toEqual(["again", "re again"]);
});

test("a user is erased with deleted threads and items", async () => {
  const spaces = await regions.spaces({ history: "full" });
  const [graph, store] = [compile(spaces[0]), new RejoinStore(spaces[0], offloading)];
  const saver = graph.checkpointer;
  for (const name of ["a/b", "deleted", "unset"]) await say(graph, large, of("ada", name, secret));
  await say(graph, "more", of(null, "unset"));
  await saver.deleteThread("deleted");
  await say(graph, "handed over", of("ada", "bob's"));
  await say(graph, "kept", of("bob", "bob's"));
  await say(graph, "deleted", of("ada", "reused"));
  await saver.deleteThread("reused");
  await say(graph, "kept", of(undefined, "reused"));
  const put = (place, text) => store.put(place.split(" ").slice(0, -1), place.split(" ").at(-1), { text });
  for (const place of ["users ada seat", "users ada deleted key", "users ada", "mail a@b.org"])
    await put(place, secret);
  await put("users ada trips rome", large);
  await store.delete(["users", "ada", "deleted"], "key");
  const kept = ["mail a@b org key", "users adam seat", "users bob"];
  for (const place of kept) await put(place, "kept");
  const options = {
    store: new RejoinStore(spaces[1]),
    namespaces: [
      ["users", "ada"],
      ["mail", "a@b.org"],
    ],
  };
  const erased = await expectErasure(spaces, () => new RejoinSaver(spaces[1]).eraseUser("ada", options));
  expect([erased, await saver.threads()]).toEqual([
    ["a/b", "deleted", "unset"],
    ["bob's", "reused"],
  ]);
  expect((await store.search([])).map((each) => [...each.namespace, each.key].join(" ")).sort()).toEqual(kept);
});

test("wrong arguments erase nothing, and a user is found without history", async () => {
  const [space] = await regions.spaces();
  const [graph, store] = [compile(space), new RejoinStore(space)];
  const saver = graph.checkpointer;
  for (const owner of [7, 8]) await say(graph, "hi", { configurable: { thread_id: `t${owner}` }, metadata: { owner } });
  const key = "owner";
  for (const namespaces of [[], [[]], ["users", "7"], [["users", ""]]]) {
    await expect(saver.eraseUser(7, { key, store, namespaces })).rejects.toMatchObject({ code: "invalid_argument" });
  }
  await expect(saver.eraseUser(undefined, { key })).rejects.toThrow("userId");
  await expect(new RejoinSaver(space, { serde: new JsonPlusSerializer() }).eraseUser(7)).rejects.toThrow(
    "indexedMetadata",
  );
  expect(await saver.eraseUser(7, { key })).toEqual(["t7"]);
  expect(await saver.threads()).toEqual(["t8"]);
});
