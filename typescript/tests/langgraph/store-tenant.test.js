import { createHash } from "node:crypto";
import { connect, Forbidden } from "rejoin";
import { RejoinStore } from "rejoin/langgraph";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Node, token } from "../support/node.js";
import { newName } from "../support/regions.js";

const embed = async (text) => [..."xy"].map((letter) => text.split(letter).length - 1);
const index = { dims: 2, embeddings: { embedQuery: embed, embedDocuments: (texts) => Promise.all(texts.map(embed)) } };
const keysOf = (items) => items.map((item) => item.key);
let node;

beforeAll(async () => {
  const hash = createHash("sha256").update("acme-token").digest("hex");
  const paths = JSON.stringify(["/items/acme.", "/items/acme.ada."]);
  const config = `[[access]]\nname = "acme"\nmay = "write"\nspaces = ["*"]\npaths = ${paths}\ntoken_hash = "sha256:${hash}"`;
  node = await Node.start("a", { config });
});
afterAll(() => node.remove());

test.each([false, true])("a token searches only its own namespaces (with an index: %s)", async (isIndexed) => {
  const name = newName();
  const all = new RejoinStore(await connect(node.url, { token }).open(name), { index });
  const acme = new RejoinStore(connect(node.url, { token: "acme-token" }).space(name), { index });
  await acme.put(["acme"], "1", { text: "x", n: 1 });
  await acme.put(["acme", "ada"], "2", { text: "xy", n: 2 });
  await acme.put(["acme"], "3", { text: "y", n: 3 });
  for (const other of [["acme", "eve"], ["acmecorp"]]) await all.put(other, "secret", { text: "x", n: 1 });
  if (isIndexed) await all.search([]);

  expect(keysOf(await acme.search(["acme"], { query: "x" }))).toEqual(["1", "2", "3"]);
  expect(keysOf(await acme.search([], { query: "y", offset: 1, limit: 1 }))).toEqual(["2"]);
  expect(keysOf(await acme.search(["acme"], { filter: { n: { $lt: 3 } } })).sort()).toEqual(["1", "2"]);
  expect(await acme.search(["acme", "ada"])).toMatchObject([{ namespace: ["acme", "ada"], key: "2" }]);
  await expect(acme.search(["acme", "eve"])).rejects.toThrow(Forbidden);
});
