import { CausalTimeout, connect, OutcomeUnknown } from "rejoin";
import { expect, onTestFinished, test } from "vitest";
import { startNginx } from "../support/nginx.js";
import { Node, waitUntil, writerToken } from "../support/node.js";

const writers = 8;
const writesPerPhase = Number(process.env.REJOIN_WRITES_PER_PHASE ?? 150);

test("no acknowledged write is lost while three nodes behind nginx are killed one after another", async () => {
  const nodes = await Promise.all(
    ["a", "b", "c"].map((name) => Node.start(name, { config: '[[spaces]]\nname = "s"' })),
  );
  onTestFinished(() => Promise.all(nodes.map((node) => node.remove())));
  const link = (node) => Promise.all(nodes.filter((other) => other !== node).map((other) => node.dial(other)));
  await Promise.all(nodes.map(link));
  const nginx = await startNginx(nodes);
  onTestFinished(nginx.stop);

  const client = connect(nginx.url, { token: writerToken, retryForMs: 3000 });
  const log = client.space("s", { wait: 1 }).log("orders");
  const acknowledged = [];
  const errors = new Map();
  let next = 0;
  let lastStart = 0;
  let isRunning = true;
  async function write() {
    while (isRunning) {
      const order = next++;
      lastStart = performance.now();
      await log.push(order).then(
        () => acknowledged.push(order),
        (error) => errors.set(order, error),
      );
    }
  }
  async function progress() {
    const goal = acknowledged.length + writesPerPhase;
    await waitUntil(() => acknowledged.length >= goal, "more acknowledged writes");
  }

  const service = Promise.all(Array.from({ length: writers }, write));
  try {
    for (const node of nodes) {
      await progress();
      if (node.name === "b") {
        // Ensures that a node dies with requests in flight.
        node.process.kill("SIGSTOP");
        await waitUntil(() => performance.now() > lastStart + 500, "the writers to block");
      }
      await node.kill();
      await progress();
      await link(await node.start());
    }
    await progress();
  } finally {
    isRunning = false;
    await service;
  }

  for (const { token } of await Promise.all(nodes.map((node) => node.admin("token", { space: "s" })))) {
    await Promise.all(nodes.map((node) => node.admin("wait_token", { token, timeout_ms: 60_000 })));
  }
  expect(errors.size).toBeGreaterThan(0);
  const isAllowed = (error) => error instanceof OutcomeUnknown || error instanceof CausalTimeout;
  expect([...errors.values()].filter((error) => !isAllowed(error))).toEqual([]);
  for (const node of nodes) {
    const { orders } = (await node.admin("export", { space: "s" })).json;
    const stored = new Set(orders);
    expect(stored.size).toBe(orders.length);
    expect(acknowledged.filter((order) => !stored.has(order))).toEqual([]);
    expect(orders.filter((order) => errors.get(order) instanceof CausalTimeout)).toEqual([]);
  }
  const unknown = [...errors.values()].filter((error) => error instanceof OutcomeUnknown).length;
  console.info(`${acknowledged.length} acknowledged, ${unknown} unknown, ${errors.size - unknown} causal timeouts`);
});
