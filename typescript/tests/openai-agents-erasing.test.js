import { RejoinSession } from "rejoin/openai-agents";
import { expect, test } from "vitest";
import { waitUntil } from "./support/node.js";
import { useRegions } from "./support/regions.js";

const regions = useRegions();
const user = (content) => ({ type: "message", role: "user", content });
const ids = {
  secretfirst: "a/1:first",
  secretsecond: "a/1:second",
  secretcleared: "a/1:cleared",
  secretother: "a/12:first",
};
const secrets = Object.keys(ids);

/** The secrets that each way of reading finds. */
async function traces(space, references) {
  const content = async (reference) => {
    const { complete } = await space.call("attachment", { reference });
    return complete && new TextDecoder().decode(await space.attachments.read(reference));
  };
  const found = {
    adapter: await Promise.all(Object.values(ids).map((id) => new RejoinSession(id, space).getItems())),
    read: await space.value(),
    search: await Promise.all(secrets.map((text) => space.index("text").search({ text }))),
    feed: await space.call("feed", { limit: 1000 }),
    history: await space.history({ limit: 1000 }),
    attachments: await Promise.all(references.map(content)),
  };
  const secretsIn = (value) => secrets.filter((secret) => JSON.stringify(value).includes(secret));
  return Object.fromEntries(Object.entries(found).map(([way, value]) => [way, secretsIn(value)]));
}

test("erasing a session and then a user leaves no trace on either node", async () => {
  const spaces = await regions.spaces({ history: "full" });
  await spaces[0].index("text").create({ path: "/openai.js/*/items/*", text: ["/"] });
  const session = (id) => new RejoinSession(id, spaces[0], { offloadAbove: 16_384 });
  for (const [secret, id] of Object.entries(ids)) await session(id).addItems([secret, secret.padEnd(20_000)].map(user));
  const references = JSON.stringify(await spaces[0].value()).match(/(?<=rejoin-offloaded::)[^"]+/g);
  for (const reference of references) await spaces[0].attachments.wait(reference, 1, { timeoutMs: 60_000 });
  await session(ids.secretcleared).clearSession();

  async function expectOnly(past) {
    await regions.settle();
    await waitUntil(async () => (await spaces[0].call("erasures", {})).erasures.every(({ open }) => !open.length));
    const now = past.filter((secret) => secret !== "secretcleared");
    const expected = { adapter: now, read: now, search: now, feed: past, history: past, attachments: past };
    for (const space of spaces) expect(await traces(space, references)).toEqual(expected);
  }

  await expectOnly(secrets);
  await session(ids.secretfirst).eraseSession();
  await expectOnly(secrets.slice(1));
  expect(await RejoinSession.eraseUser(spaces[1], { prefix: "a/1:" })).toEqual([ids.secretcleared, ids.secretsecond]);
  await expectOnly(["secretother"]);

  await session(ids.secretfirst).addItems([user("new")]);
  expect(await session(ids.secretfirst).getItems()).toEqual([user("new")]);
});

test("a prefix selects whole user IDs in a space without history", async () => {
  const [space] = await regions.spaces();
  for (const id of ["u1:a", "u1:b", "u12:a"]) await new RejoinSession(id, space).addItems([user("x")]);
  for (const prefix of ["", "u1", "ü", undefined]) {
    await expect(RejoinSession.eraseUser(space, { prefix })).rejects.toThrow(/separator/);
  }
  expect(await RejoinSession.eraseUser(space, { prefix: "u1:" })).toEqual(["u1:a", "u1:b"]);
  expect(await RejoinSession.eraseUser(space, { prefix: "u1:" })).toEqual([]);
  expect(await space.map("openai.js").names()).toEqual(["u12:a"]);
});
