import { connect } from "rejoin";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Node, readerToken, token, waitUntil } from "../support/node.js";

// The last two sort the other way round in UTF-16.
const names = ["a", "t-1", "t-2", "t-3", "t-\uff21", "t-\u{1f600}"];
let node;

beforeAll(async () => {
  node = await Node.start("a", { config: "dormant_after_ms = 100\nawake_spaces_max = 1\n" });
  for (const space of names) await node.admin("open", { space });
  await waitUntil(async () => (await node.admin("spaces")).totals.dormant === names.length, "dormancy");
});
afterAll(() => node.remove());

async function namesOf(spaces) {
  const found = [];
  for await (const { name } of spaces) found.push(name);
  return found;
}

test("spaces are listed in pages, and stay dormant", async () => {
  const client = connect(node.url, { token: readerToken });
  expect(await namesOf(client.spaces({ limit: 2 }))).toEqual(names);
  expect(await namesOf(client.spaces({ awake: true }))).toEqual([]);
  expect(await client.spacesPage({ prefix: "t-", after: "t-1", limit: 1 })).toMatchObject({
    spaces: [{ name: "t-2", dormant: true }],
    next: "t-2",
    totals: { awake: 0, dormant: names.length },
  });
  const status = await connect(node.url, { token }).statusPage({ limit: 1 });
  expect(status).toMatchObject({ spaces: [{ name: "a" }], next: "a", counters: { spaces_woken: 0 } });
  await expect(client.spacesPage({ limit: 0 })).rejects.toMatchObject({ code: "out_of_range" });
});
