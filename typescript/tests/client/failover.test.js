import { CausalTimeout, connect, ConnectionLost, OutcomeUnknown, Unavailable } from "rejoin";
import { afterEach, beforeEach, expect, test } from "vitest";
import { token } from "../support/node.js";
import { Regions } from "../support/regions.js";

let regions, a, b, direct;

beforeEach(async () => {
  ({ a, b } = regions = await Regions.start({ config: '[[spaces]]\nname = "s"\nhistory = "full"' }));
  direct = await regions.spaces({}, "s");
});

afterEach(() => regions.remove());

function spaceAt(nodes, options = {}, spaceOptions = {}) {
  const urls = nodes.map((node) => node.url).join(", ");
  return connect(urls, { token, ...options }).space("s", spaceOptions);
}

/** A `fetch` that loses the response to the first write, after the node has run it and `meanwhile` has finished. */
function losingResponse(meanwhile = () => {}) {
  let hasLost = false;
  return async (url, init) => {
    const response = await fetch(url, init);
    if (hasLost || !url.endsWith("/apply")) return response;
    hasLost = true;
    await response.text();
    await meanwhile();
    throw new TypeError("fetch failed");
  };
}

test("a client moves to another node, and reads its writes there", async () => {
  const space = spaceAt([a, b], {}, { wait: 1 });
  await space.counter("n").add();
  await a.kill();
  expect(await space.counter("n").value()).toBe(1);
  await space.apply([{ op: "add", path: "/n" }], { wait: "durable" });
  expect(await direct[1].counter("n").value()).toBe(2);
});

test("a node that lacks the client's write does not serve it", async () => {
  const space = spaceAt([a, b], { timeoutMs: 100, retryForMs: 300 });
  await regions.partition();
  await space.counter("n").add();
  await a.kill();
  for (let round = 0; round < 2; round++) await expect(space.counter("n").value()).rejects.toThrow(CausalTimeout);
  await expect(space.counter("other").add()).rejects.toThrow(CausalTimeout);
  space.client.resetTokens();
  expect(await space.value()).toEqual({});
});

test("after a causal timeout, a client gives up writes that were never acknowledged as durable", async () => {
  const space = spaceAt([a, b], { timeoutMs: 100, retryForMs: 300 }, { wait: "applied" });
  await regions.partition();
  await space.counter("n").add();
  await a.kill();
  await expect(space.counter("n").value()).rejects.toThrow(CausalTimeout);
  expect(await space.counter("n").value()).toBe(0);
});

test("a write whose response was lost is applied once, and returns its results", async () => {
  await direct[0].list("queue").push("first", "second");
  const space = spaceAt([a], { fetch: losingResponse() });
  expect((await space.list("queue").pop()).results).toEqual([{ value: "second" }]);
  expect(await space.list("queue").value()).toEqual(["first"]);
});

test("a write that never arrived is sent again to the same process", async () => {
  let failures = 1;
  const flaky = (url, init) =>
    url.endsWith("/apply") && failures-- > 0 ? Promise.reject(new Error()) : fetch(url, init);
  await spaceAt([a, b], { fetch: flaky }).counter("n").add();
  await regions.settle();
  expect(await direct[1].counter("n").value()).toBe(1);
});

test("another node confirms a write that replicated before its node died", async () => {
  const space = spaceAt([a, b], { fetch: losingResponse(() => regions.settle().then(() => a.kill())) });
  expect((await space.counter("n").add()).event).toBeDefined();
  expect(await space.counter("n").value()).toBe(1);
});

test("a write that only a dead node has is reported as unknown, and confirmed later", async () => {
  await regions.partition();
  const space = spaceAt([a, b], { fetch: losingResponse(() => a.kill()), retryForMs: 300 });
  const error = await space
    .counter("n")
    .add()
    .catch((thrown) => thrown);
  expect(error).toBeInstanceOf(OutcomeUnknown);
  await expect(space.client.repeat(error)).rejects.toThrow(OutcomeUnknown);
  await space.counter("n").add(10);
  expect(await space.counter("n").value()).toBe(10);
  await a.start();
  await regions.heal();
  await space.client.repeat(error);
  expect(await space.counter("n").value()).toBe(11);
});

test("a load balancer cannot make a retry apply a write on a second node", async () => {
  await regions.partition();
  let target = a;
  const losing = losingResponse(() => (target = b));
  const balancer = (url, init) => losing(url.replace(a.url, target.url), init);
  await expect(spaceAt([a], { fetch: balancer, retryForMs: 500 }).counter("n").add()).rejects.toThrow(OutcomeUnknown);
  await regions.heal();
  expect(await direct[1].counter("n").value()).toBe(1);
});

test("a command that is not idempotent is never sent twice", async () => {
  await direct[0].counter("n").add();
  await direct[0].counter("n").add();
  const losing = (url, init) => fetch(url, init).then((r) => (url.endsWith("/undo") ? Promise.reject(new Error()) : r));
  await expect(spaceAt([a, b], { fetch: losing }).counter("n").undo()).rejects.toThrow(OutcomeUnknown);
  expect(await direct[0].counter("n").value()).toBe(1);
});

test("without a reachable node, a write fails as unavailable, also where fetch gives no cause", async () => {
  await Promise.all([a.kill(), b.kill()]);
  const opaque = (url, init) => fetch(url, init).catch(() => Promise.reject(new TypeError("Failed to fetch")));
  for (const each of [fetch, opaque]) {
    await expect(spaceAt([a, b], { fetch: each, retryForMs: 200 }).counter("n").add()).rejects.toThrow(Unavailable);
    await expect(connect(a.url, { token, fetch: each, retryForMs: 0 }).open("s")).rejects.toThrow(Unavailable);
  }
});

test("a node that hangs is left", async () => {
  const space = spaceAt([a, b], { timeoutMs: 0 });
  a.process.kill("SIGSTOP");
  expect(await space.value()).toEqual({});
});

test("every URL is tried, even if the failures use up the retry period", async () => {
  const failing = (url, init) => (url.includes("/down") ? Promise.reject(new Error()) : fetch(url, init));
  const nodes = [{ url: `${a.url}/down1` }, { url: `${a.url}/down2` }, b];
  expect(await spaceAt(nodes, { fetch: failing, retryForMs: 0 }).value()).toEqual({});
});

test("a URL that has failed is left, even if the call ends without a result", async () => {
  const controller = new AbortController();
  let failures = 0;
  const failing = (url, init) => {
    if (url.startsWith(a.url)) return Promise.reject(new Error(`failure ${++failures}`));
    controller.abort();
    return fetch(url, init);
  };
  const space = spaceAt([a, b], { fetch: failing });
  await expect(space.call("export", {}, { signal: controller.signal })).rejects.toThrow(/abort/);
  expect([await space.value(), failures]).toEqual([{}, 1]);
});

test("a URL is left if calls are aborted and it does not answer a greeting", async () => {
  let controller;
  let isSilent = false;
  const aborting = (url, init) => {
    const hangs = url.startsWith(a.url) && (isSilent || url.endsWith("/export"));
    if (hangs) controller.abort();
    return fetch(url, init);
  };
  const space = spaceAt([a, b], { fetch: aborting });
  const abortTwice = async () => {
    for (let round = 0; round < 2; round++) {
      controller = new AbortController();
      await expect(space.call("export", {}, { signal: controller.signal })).rejects.toThrow(/abort/);
    }
    return (await space.client.call("hello", {})).name;
  };
  expect(await abortTwice()).toBe("a");
  isSilent = true;
  expect(await abortTwice()).toBe("b");
});

test("Retry-After is honoured", async () => {
  const times = [];
  const limiting = (seconds) => (url, init) => {
    if (times.push(performance.now()) > 1) return fetch(url, init);
    return Promise.resolve(new Response("", { status: 429, headers: { "Retry-After": seconds } }));
  };
  await spaceAt([a], { fetch: limiting("1") }).value();
  expect(times[1] - times[0]).toBeGreaterThanOrEqual(1000);
  times.length = 0;
  await expect(spaceAt([a], { fetch: limiting("3600") }).value()).rejects.toThrow(Unavailable);
  expect(times).toHaveLength(1);
});

test("a signal ends a call that is retrying", async () => {
  await a.kill();
  const space = spaceAt([a], { retryForMs: Infinity });
  await expect(space.call("export", {}, { signal: AbortSignal.timeout(100) })).rejects.toThrow(/timeout/);
});

test("the tokens of many concurrent writes fit into a header, and all are kept", async () => {
  let longest = 0;
  const measuring = (url, init) => {
    longest = Math.max(longest, init.headers["Rejoin-After"]?.length ?? 0);
    return fetch(url, init);
  };
  const space = spaceAt([a, b], { fetch: measuring, timeoutMs: 5000, retryForMs: 0 }, { wait: "applied" });
  await space.value();
  await Promise.all(Array.from({ length: 400 }, () => space.counter("n").add()));
  expect(await space.counter("n").value()).toBe(400);
  expect(longest).toBeGreaterThan(3000);
  expect(longest).toBeLessThanOrEqual(4000);
});

test("open opens a space on all nodes, so that it is replicated", async () => {
  await (await connect([a.url, b.url], { token }).open("fresh", { wait: 1 })).counter("n").add();
  expect(await b.admin("export", { space: "fresh" })).toMatchObject({ json: { n: 1 } });
});

test("a node that missed the open gets it when the client moves there", async () => {
  await b.kill();
  const space = await connect([a.url, b.url], { token }).open("fresh");
  await Promise.all([a.kill(), b.start()]);
  await space.counter("n").add();
  expect(await b.admin("export", { space: "fresh" })).toMatchObject({ json: { n: 1 } });
});

test("a watch resumes on another node, and ends when none is left", async () => {
  const watch = await spaceAt([a, b]).map("doc").watch({ retryForMs: 1000 });
  await a.kill();
  await direct[1].map("doc").get("missed").put(1);
  expect((await watch.next()).value).toMatchObject({ names: ["doc"], value: { missed: 1 } });
  await b.kill();
  await expect(watch.next()).rejects.toThrow(ConnectionLost);
});

test("a read that follows a change sees it, and the watch still resumes on a node that lacks it", async () => {
  await regions.partition();
  const space = spaceAt([a, b], { timeoutMs: 100, retryForMs: 300 });
  const watch = await space.map("doc").watch();
  await direct[0].map("doc").get("at").put("a");
  await watch.next();
  await a.kill();
  await direct[1].map("doc").get("at").put("b");
  expect((await watch.next()).value.value).toEqual({ at: "b" });
  await expect(space.value()).rejects.toThrow(CausalTimeout);
  watch.close();
});

test("a feed reports each event once across a failover", async () => {
  const feed = await spaceAt([a, b]).log("l").feed();
  const next = async () => (await feed.next()).value.event;
  const first = await direct[0].log("l").push(1);
  expect(await next()).toBe(first.event);
  await regions.settle();
  await a.kill();
  const second = await direct[1].log("l").push(2);
  expect(await next()).toBe(second.event);
  feed.close();
});
