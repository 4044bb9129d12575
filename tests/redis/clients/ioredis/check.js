// Uses ioredis with its default options against the empty server at the URL in the first argument.
import assert from "node:assert/strict";
import { once } from "node:events";
import { Redis } from "ioredis";

const redis = new Redis(process.argv[2]);
redis.on("error", (error) => assert.fail(error));
await once(redis, "ready");

const binary = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
assert.equal(await redis.set(binary, binary, "EX", 1000, "NX"), "OK");
assert.deepEqual(await redis.getBuffer(binary), binary);
assert.ok((await redis.ttl(binary)) > 900);
assert.equal(await redis.hset("user", { name: "ada", visits: 1 }), 2);
assert.deepEqual(await redis.hgetall("user"), { name: "ada", visits: "1" });
assert.equal(await redis.sadd("tags", "x", "y", "x"), 2);
assert.deepEqual((await redis.smembers("tags")).sort(), ["x", "y"]);
assert.equal(await redis.zadd("rank", 2, "a", 1.5, "b"), 2);
assert.deepEqual(await redis.zrange("rank", 0, -1, "WITHSCORES"), ["b", "1.5", "a", "2"]);
const entry = await redis.xadd("events", "*", "kind", "start");
assert.deepEqual(await redis.xread("STREAMS", "events", "0"), [["events", [[entry, ["kind", "start"]]]]]);
await assert.rejects(redis.get("user"), /WRONGTYPE/);

const numbers = Array.from({ length: 1000 }, (_, index) => index + 1);
const pipeline = redis.pipeline(numbers.map(() => ["incr", "calls"]));
assert.deepEqual(
  await pipeline.exec(),
  numbers.map((number) => [null, number]),
);
assert.deepEqual(await redis.multi().rpush("turns", "a", "b").lrange("turns", 0, -1).exec(), [
  [null, 2],
  [null, ["a", "b"]],
]);
const pages = await redis.scanStream({ match: "t*", count: 2 }).toArray();
assert.deepEqual(new Set(pages.flat()), new Set(["tags", "turns"]));

const other = redis.duplicate();
await redis.watch("calls");
await other.incr("calls");
assert.equal(await redis.multi().set("calls", 0).exec(), null);

const popped = other.blpop("jobs", 0);
await redis.rpush("jobs", "first");
assert.deepEqual(await popped, ["jobs", "first"]);

await other.subscribe("news");
const message = once(other, "message");
assert.equal(await redis.publish("news", "hello"), 1);
assert.deepEqual(await message, ["news", "hello"]);

await Promise.all([redis.quit(), other.quit()]);
