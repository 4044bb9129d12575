import { CausalTimeout, connect, OutcomeUnknown } from "rejoin";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { token } from "../support/node.js";
import { Regions } from "../support/regions.js";

let regions, a, b;

beforeEach(async () => {
  ({ a, b } = regions = await Regions.start({ config: '[[spaces]]\nname = "s"' }));
  await regions.spaces({}, "s");
});

afterEach(() => {
  vi.restoreAllMocks();
  return regions.remove();
});

const spaceWith = (fetch) => connect([a.url, b.url], { token, retryForMs: 0, fetch }).space("s");
const expectBlocked = (space) => expect(space.call("token", { timeout_ms: 50 })).rejects.toThrow(CausalTimeout);

/** Returns a space whose key "lost" has a write that only a dead node has. */
async function stranded() {
  const space = spaceWith();
  await space.scoped("safe").transaction((t) => t.get("safe").put(1), { wait: 1 });
  await regions.partition();
  await space.scoped("lost").get("lost").put(1);
  await a.kill();
  return space;
}

test("a stranded write fails only its key", async () => {
  const space = await stranded();
  for (let round = 0; round < 2; round++) {
    await expectBlocked(space.scoped("safe").scoped("lost"));
    expect(await space.scoped("safe").get("safe").value()).toBe(1);
    await space.scoped("new").get("new").put(2);
    expect(await space.get("new").value()).toBe(2);
  }
  expect(() => space.scoped()).toThrow("expected a string");
});

test.each(["lost", undefined])("resetting the tokens of %s frees a key", async (key) => {
  const space = await stranded();
  space.scoped("los").client.resetTokens();
  await expectBlocked(space.scoped("lost"));
  (key ? space.scoped(key) : space).client.resetTokens();
  expect(await space.scoped("lost").get("lost").value()).toBeUndefined();
});

test("a key is evicted only when it is old and many others were used", async () => {
  let carried;
  const space = spaceWith(async (url, { headers }) => {
    carried = headers["Rejoin-After"];
    return new Response('{"ok":true}', { headers: { "Rejoin-After": "token" } });
  });
  const hasTokens = (key) =>
    space
      .scoped(key)
      .token()
      .then(() => !!carried);
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
  const useOthers = (count) => {
    // An aborted call uses its key, and sends no request.
    const signal = AbortSignal.abort();
    return Promise.allSettled(
      Array.from({ length: count }, (_, n) => space.scoped(`${n}`).call("token", {}, { signal })),
    );
  };
  await Promise.all(["kept", "evicted"].map(hasTokens));
  for (let round = 0; round < 2; round++) {
    skippedMs += 300_000;
    await useOthers(10_001);
    expect(await hasTokens("kept")).toBe(true);
  }
  expect(await hasTokens("evicted")).toBe(false);
});

test("a repeated write belongs to its key", async () => {
  await regions.partition();
  let losses = 1;
  const space = spaceWith(async (url, init) => {
    const response = await fetch(url, init);
    if (url.endsWith("/apply") && losses-- > 0) throw new TypeError("fetch failed");
    return response;
  });
  const error = await space
    .scoped("key")
    .get("x")
    .put(1)
    .catch((thrown) => thrown);
  expect(error).toBeInstanceOf(OutcomeUnknown);
  await space.client.repeat(error);
  await a.kill();
  expect(await space.get("x").value()).toBeUndefined();
  await expectBlocked(space.scoped("key"));
});

test("a watch advances the tokens of its key", async () => {
  await regions.partition();
  const space = spaceWith();
  const changes = await space.scoped("key").get("x").watch();
  await a.admin("apply", { space: "s", ops: [{ op: "put", path: "/x", value: 1 }] });
  await changes.next();
  changes.close();
  await a.kill();
  expect(await space.get("x").value()).toBeUndefined();
  await expectBlocked(space.scoped("key"));
});
