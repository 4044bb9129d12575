import assert from "node:assert/strict";
import { test } from "node:test";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { A, B, LOCAL_A, LOCAL_B, connect, partition, synchronize, waitUntil } from "./cluster.js";

function limiter(t, url, options = {}) {
  return new RateLimiterRedis({ storeClient: connect(t, url), points: 10, duration: 3600, ...options });
}

async function admits(limiter, key) {
  try {
    await limiter.consume(key);
    return true;
  } catch (refusal) {
    if (refusal instanceof Error) throw refusal;
    return false;
  }
}

test("every node admits exactly the limit", async (t) => {
  const limiters = [limiter(t, A), limiter(t, B)];
  const admitted = await Promise.all(Array.from({ length: 30 }, (_, index) => admits(limiters[index % 2], "exact")));
  assert.equal(admitted.filter(Boolean).length, 10);
});

test("every node applies penalties, rewards and blocks", async (t) => {
  const [a, b] = [limiter(t, A), limiter(t, B)];
  await a.penalty("user", 5);
  await b.reward("user", 2);
  assert.equal((await b.get("user")).remainingPoints, 7);
  await b.block("user", 1000);
  await synchronize();
  assert.equal(await admits(a, "user"), false);
  await b.delete("user");
  await synchronize();
  assert.equal(await admits(a, "user"), true);
});

test("every node admits again in the next window", async (t) => {
  const [a, b] = [A, B].map((url) => limiter(t, url, { points: 1, duration: 1 }));
  await waitUntil(async () => !(await admits(a, "next")), "a refusal");
  await waitUntil(() => admits(b, "next"), "the next window");
});

test("local rules count the points of both sides of a partition", async (t) => {
  const [a, b] = [limiter(t, LOCAL_A), limiter(t, LOCAL_B)];
  const consumed = () => Promise.all([a, b].map(async (each) => (await each.get("shared"))?.consumedPoints));
  for (let window = 0; window < 2; window++) {
    // Each node admits what remains, so the last round exceeds the limit.
    for (const expected of [4, 8, 12]) {
      await partition(async () => {
        for (const each of [a, a, b, b]) assert.equal(await admits(each, "shared"), true);
      });
      assert.deepEqual(await consumed(), [expected, expected]);
    }
    for (const each of [a, b]) assert.equal(await admits(each, "shared"), false);

    await synchronize();
    assert.ok((await a.get("shared")).msBeforeNext > 0);
    await a.client.pexpire(a.getKey("shared"), 1);
    await waitUntil(async () => (await consumed()).every((points) => points === undefined), "the end of the window");
  }
});
