// A client returns to its first URL. The tests advance the client's clock instead of waiting.
import { connect } from "rejoin";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { token, waitUntil } from "../support/node.js";
import { Regions } from "../support/regions.js";

let regions, a, b, space, skippedMs, pending, requests, fault;

/** Records requests, and lets `fault` intervene. A request is pending until its response is complete. */
async function observed(url, init) {
  const request = `${url.startsWith(a.url + "/") ? "a" : "b"} ${url.split("/").pop()}`;
  requests.push(request);
  const replacement = await fault?.(request);
  if (replacement) return replacement;
  pending++;
  try {
    const response = await fetch(url, init);
    return init.headers.Accept ? response : new Response(await response.text(), response);
  } finally {
    pending--;
  }
}

beforeEach(async () => {
  ({ a, b } = regions = await Regions.start({ config: '[[spaces]]\nname = "s"' }));
  await regions.spaces({}, "s");
  [skippedMs, pending, requests, fault] = [0, 0, [], undefined];
  const now = performance.now.bind(performance);
  vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
  space = connect([a.url, b.url], { token, fetch: observed }).space("s");
});

afterEach(() => {
  vi.restoreAllMocks();
  return regions.remove();
});

const serving = async () => (await space.client.call("hello", {})).name;

async function finishProbes() {
  await new Promise(setImmediate);
  await waitUntil(() => !pending);
}

/** Makes a call every 5 s. Returns the seconds until the first node serves, or `undefined`. */
async function runFor(seconds) {
  for (let elapsed = 5; elapsed <= seconds; elapsed += 5) {
    skippedMs += 5000;
    await space.token();
    await finishProbes();
    if ((await serving()) === "a") return elapsed;
  }
}

function loseNext(lost) {
  fault = (request) => {
    if (request !== lost) return;
    fault = undefined;
    throw new TypeError("fetch failed");
  };
}

async function leave() {
  loseNext("a token");
  await space.token();
  expect(await serving()).toBe("b");
}

test("a client returns, reads its writes, and still resends a lost write", async () => {
  await space.token();
  await a.kill();
  await space.token();
  await space.counter("n").add();
  expect(await runFor(30)).toBeUndefined();
  await a.start();
  expect(await runFor(600)).toBeGreaterThanOrEqual(15);
  await b.kill();
  loseNext("a apply");
  await space.counter("n").add();
  expect(await space.counter("n").value()).toBe(2);
});

test("a node that lacks writes is not healthy", async () => {
  await regions.partition();
  await leave();
  await space.scoped("key").get("x").put(1);
  expect(await runFor(20)).toBeUndefined();
  await regions.heal();
  expect(await runFor(600)).toBeDefined();
});

test("a space that was opened meanwhile is opened before the return", async () => {
  await a.kill();
  await (await space.client.open("new")).get("x").put(1);
  await a.start();
  expect(await runFor(600)).toBeDefined();
  expect((await a.admin("export", { space: "new" })).json).toEqual({ x: 1 });
});

test("no call waits for a silent node", async () => {
  await leave();
  requests = [];
  fault = (request) => request.startsWith("a") && new Promise(() => {});
  for (let round = 0; round < 5; round++) {
    skippedMs += 5000;
    await space.counter("n").add();
  }
  expect(requests.filter((request) => request.startsWith("a"))).toEqual(["a hello"]);
  fault = undefined;
  expect(await runFor(600)).toBeDefined(); // although that probe never finishes
});

test("a node that keeps failing must stay healthy for longer", async () => {
  const secondsAway = () => leave().then(() => runFor(600));
  for (const least of [15, 25, 45, 85]) expect(await secondsAway()).toBeGreaterThanOrEqual(least);
  skippedMs += 300_000;
  expect(await secondsAway()).toBeLessThan(85);
});

test("a restart between two writes does not make a client leave", async () => {
  await space.token();
  await a.kill();
  await a.start();
  await space.counter("n").add();
  expect(requests).toEqual(["a token", "a apply", "a apply"]);
  expect(await space.counter("n").value()).toBe(1);
});

test("a call that began earlier does not undo a return", async () => {
  await leave();
  let release;
  const released = new Promise((resolve) => (release = resolve));
  fault = (request) => request === "b export" && released;
  const call = space.call("export", {});
  expect(await runFor(600)).toBeDefined();
  release();
  await call;
  expect(await serving()).toBe("a");
});

test("an upload stays on its node", async () => {
  await leave();
  async function* content() {
    yield new Uint8Array(1 << 20);
    expect(await runFor(120)).toBeDefined();
    yield new Uint8Array(1 << 20);
  }
  const reference = await space.attachments.add(content());
  expect(await serving()).toBe("a");
  expect((await space.attachments.read(reference, { timeoutMs: 60_000 })).length).toBe(2 << 20);
});

test("a watch returns without any other call", async () => {
  await leave();
  const changes = await space.get("x").watch();
  const report = async (node, value, wait) => {
    await node.admin("apply", { space: "s", ops: [{ op: "put", path: "/x", value }], wait, timeout_ms: 60_000 });
    while ((await changes.next()).value.value !== value);
  };
  for (let round = 0; round < 100 && !requests.includes("a watch"); round++) {
    skippedMs += 5000;
    await report(b, round, { peers: 1 });
    await finishProbes();
  }
  expect(requests).toContain("a watch");
  await regions.partition();
  await report(a, "only on a");
  changes.close();
});

test("a key goes to the node that has its writes", async () => {
  await regions.partition();
  await space.scoped("near").get("near").put(1);
  await leave();
  await space.scoped("far").get("far").put(1);
  requests = [];
  for (const key of ["near", "far", "near"]) {
    expect((await space.scoped(key).call("read", { paths: [`/${key}`], timeout_ms: 50 })).results[0].value).toBe(1);
  }
  expect(requests).toEqual(["b read", "a read", "b read", "a read"]);
  expect((await space.scoped("near").client.call("hello", {})).name).toBe("a");
});
