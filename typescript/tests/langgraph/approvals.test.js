// An approval takes effect once, or not at all and can be repeated.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { Command, interrupt, Send, START, StateGraph } from "@langchain/langgraph";
import { connect } from "rejoin";
import { autoMerge, decide, RejoinSaver } from "rejoin/langgraph";
import { expect, onTestFinished, test } from "vitest";
import { bundled } from "../support/bundle.js";
import { startNginx } from "../support/nginx.js";
import { token, waitUntil } from "../support/node.js";
import { useRegions } from "../support/regions.js";
import { endLeases, Order, Shop, threadOf } from "../support/shop.js";

const regions = useRegions();
const thread = threadOf("t");
const isSpending = (init) => /"set","path":"[^"]*register:run"/.test(init.body);

/** The space on node a, with requests that pass through `around(send, init)`. */
async function intercepted(around) {
  const [{ name }] = await regions.spaces();
  const wrapped = (url, init) => around(() => fetch(url, init), init);
  return connect(regions.a.url, { token, fetch: wrapped }).space(name, { wait: "applied" });
}

/** Runs `action` once, after a run has recorded its answer and before it spends the right. */
async function withPause() {
  const actions = [];
  const space = await intercepted(async (send, init) => {
    if (isSpending(init)) await actions.pop()?.();
    return send();
  });
  return [space, (action) => actions.push(action)];
}

/** Leaves the thread answered but not started, with a callback that fails each task before its node starts. */
async function abandon(shop, command) {
  const handleChainStart = (chain, input, id, parentId) => parentId && Promise.reject(new Error("not started"));
  const callbacks = [{ raiseError: true, awaitHandlers: true, handleChainStart }];
  await expect(shop.graph.invoke(command, { ...thread, callbacks })).rejects.toThrow(/not started|Multiple errors/);
  expect(shop.events).toEqual([]);
}

test.for([false, true])("a run is aborted at every request and callback (nested: %s)", async (isNested) => {
  let tick = () => {};
  let hasAnswered;
  const space = await intercepted(async (send, init) => {
    tick();
    hasAnswered ||= /"set","path":"[^"]*register:answer"/.test(init.body);
    return send().finally(tick);
  });
  const shop = new Shop(space, { isNested });
  const callbacks = [{ awaitHandlers: true, handleChainStart: () => tick(), handleChainEnd: () => tick() }];
  const outcomes = new Set();
  for (let moment = 0; ; moment++) {
    const config = threadOf(moment);
    const id = await shop.ask(config);
    const stop = new AbortController();
    let count = 0;
    [tick, hasAnswered] = [() => count++ === moment && stop.abort(), false];
    await shop.answer(id, "yes", { ...config, callbacks, signal: stop.signal }).catch(() => {});
    tick = () => {};
    if (!stop.signal.aborted) break;
    if (hasAnswered) await waitUntil(async () => (await shop.graph.getState(config)).values.log.length, "the run");
    // Otherwise the run may be about to send its answer, and competes with this one.
    const again = await waitUntil(() =>
      shop.answer(id, "yes", config).then(
        () => "repeated",
        (error) => error.reason !== "running" && error.reason,
      ),
    );
    outcomes.add(again);
    expect([shop.events, (await shop.graph.getState(config)).values.log]).toEqual([["start", "yes"], ["yes"]]);
  }
  expect([...outcomes]).toEqual(["repeated", "resumed"]);
});

test("the process is killed at every request", async () => {
  const [space] = await regions.spaces();
  const program = await bundled("support/killed-approval.js");
  const shop = new Shop(space, { resumeTimeoutMs: 0 });
  const outcomes = [];
  for (let moment = 0; outcomes.at(-1) !== "ran"; moment++) {
    const config = threadOf(moment);
    const id = await shop.ask(config);
    const env = { REJOIN_URL: regions.a.url, REJOIN_TOKEN: token };
    const child = spawn(process.execPath, [program, space.name, id, moment], { env, stdio: ["ignore", "pipe", 2] });
    const [output, [, signal]] = await Promise.all([text(child.stdout), once(child, "exit")]);
    expect(signal).toBe("SIGKILL");
    await endLeases(space, config);
    if (output) {
      await expect(shop.answer(id, "again", config)).rejects.toMatchObject({ resumed: true });
      outcomes.push("ran");
    } else {
      const result = await shop.graph.invoke(null, config).catch((error) => error);
      outcomes.push(result.reason ?? (result.__interrupt__ ? "unanswered" : "continued"));
      if (result.reason) await decide(shop.graph, config, { repeat: true });
      if (result.__interrupt__) await shop.answer(id, "yes", config);
    }
    expect([...output.split(" "), ...shop.events].filter((event) => event && event !== "start")).toEqual(["yes"]);
  }
  expect([...new Set(outcomes)]).toEqual(["unanswered", "continued", "started", "ran"]);
  expect(outcomes.filter((outcome) => outcome === "started")).toHaveLength(1);
});

test("of several runs that continue an answer, one pays", async () => {
  const [space] = await regions.spaces();
  const shops = [space, connect(regions.b.url, { token }).space(space.name)].map((each) => new Shop(each));
  await abandon(shops[0], new Command({ resume: { [await shops[0].ask()]: "yes" } }));
  await regions.settle();
  await waitUntil(async () => {
    await Promise.allSettled([...shops, ...shops].map((shop) => shop.graph.invoke(null, thread)));
    return shops.some((shop) => shop.events.length);
  });
  expect(shops.flatMap((shop) => shop.events)).toEqual(["start", "yes"]);
});

test("a later answer replaces one that has not started", async () => {
  const shop = new Shop((await regions.spaces())[0]);
  await shop.ask();
  await abandon(shop, new Command({ resume: "yes", update: { log: ["first"] } }));
  const command = new Command({ resume: "no", update: { log: ["second"] } });
  expect((await shop.graph.invoke(command, thread)).log).toEqual(["second", "no"]);
});

test("a recorded answer keeps its update and goto", async () => {
  const shop = new Shop((await regions.spaces())[0]);
  const resume = { [await shop.ask()]: "yes" };
  await abandon(shop, new Command({ resume, update: { log: ["note"] }, goto: new Send("pay", {}) }));
  const result = await shop.graph.invoke(null, thread);
  expect(result).toMatchObject({ log: ["note", "yes"], __interrupt__: [{ value: "pay?" }] });
});

test("an answer without an ID does not approve the next question", async () => {
  const [space] = await regions.spaces();
  const builder = new StateGraph(Order).addNode("pay", () => ({ log: [interrupt(1), interrupt(2)] }));
  const graph = builder.addEdge(START, "pay").compile({ checkpointer: new RejoinSaver(space) });
  await autoMerge(graph).invoke({ log: [] }, thread);
  await graph.invoke(new Command({ resume: "yes" }), thread);
  expect((await graph.invoke(null, thread)).__interrupt__).toMatchObject([{ value: 2 }]);
});

test("a run that is overtaken before its step is refused", async () => {
  const [space, meanwhile] = await withPause();
  const [slow, fast] = [new Shop(space), new Shop(space)];
  const id = await slow.ask();
  meanwhile(() => fast.answer(id, "no"));
  await expect(slow.answer(id)).rejects.toMatchObject({ reason: "resumed" });
  expect([slow.events, fast.events]).toEqual([[], ["start", "no"]]);
  expect(await slow.graph.checkpointer.ends(thread)).toHaveLength(1);
});

test("a run that is overtaken by a parallel answer begins again", async () => {
  const [space, meanwhile] = await withPause();
  const paid = [];
  const graph = new StateGraph(Order)
    .addNode("pay", (name) => (paid.push(interrupt(name)), { log: [name] }))
    .addConditionalEdges(START, () => ["a", "b"].map((name) => new Send("pay", name)))
    .compile({ checkpointer: new RejoinSaver(space) });
  const [first, second] = (await autoMerge(graph).invoke({ log: [] }, thread)).__interrupt__;
  meanwhile(() => graph.invoke(new Command({ resume: { [second.id]: 2 } }), thread));
  expect(await graph.invoke(new Command({ resume: { [first.id]: 1 } }), thread)).toEqual({ log: ["a", "b"] });
  expect(paid).toEqual([2, 1]);
});

test("takeOver repeats a step that may have started", async () => {
  const [space] = await regions.spaces();
  const failures = [new Error("declined")];
  const report = (event) => {
    if (event === "yes" && failures.length) throw failures.pop();
  };
  const shop = new Shop(space, { report, resumeTimeoutMs: 0 });
  const id = await shop.ask();
  await expect(shop.answer(id)).rejects.toThrow("declined");
  await expect(shop.answer(id)).rejects.toMatchObject({ reason: "started", retryable: false });
  await expect(shop.graph.invoke(null, thread)).rejects.toThrow("may have started");
  await shop.graph.checkpointer.takeOver(thread);
  expect((await shop.graph.invoke(null, thread)).log).toEqual(["yes"]);
});

test("a copy with another saver is guarded", async () => {
  const [[space], [tenant]] = [await regions.spaces(), await regions.spaces()];
  const shop = new Shop(space);
  shop.graph = Object.assign(shop.graph.withConfig({}), { checkpointer: new RejoinSaver(tenant) });
  const id = await shop.ask();
  expect(await shop.answer(id)).toEqual(["yes"]);
  await expect(shop.answer(id)).rejects.toMatchObject({ reason: "resumed" });
  expect(await space.value()).toEqual({});
});

test("approvals work behind nginx", async () => {
  const [{ name }] = await regions.spaces();
  const nginx = await startNginx([regions.a, regions.b]);
  onTestFinished(nginx.stop);
  const shop = new Shop(connect(nginx.url, { token }).space(name));
  for (const config of [0, 1, 2, 3].map(threadOf)) {
    const id = await shop.ask(config);
    expect(await shop.answer(id, "yes", config)).toEqual(["yes"]);
    await expect(shop.answer(id, "again", config)).rejects.toMatchObject({ reason: "resumed" });
  }
});

test.for([false, true])("an early answer waits for its interrupt (resumeOnce: %s)", async (resumeOnce) => {
  let polls = 0;
  const there = await intercepted((send, init) => ((polls += init.body.includes("used_by")), send()));
  const a = new Shop(connect(regions.b.url, { token }).space(there.name), { resumeOnce });
  const b = new Shop(there, { resumeOnce, resumeTimeoutMs: 50 });
  const other = threadOf("with history");
  await a.answer(await a.ask(other), "earlier", other);
  await regions.partition();
  const [id, later] = [await a.ask(), await a.ask(other)];
  const notArrived = { reason: "not_arrived", retryable: true, resumed: false };
  await expect(b.answer(id)).rejects.toMatchObject(notArrived);
  await expect(b.graph.invoke(new Command({ resume: "yes" }), thread)).rejects.toMatchObject(notArrived);
  await expect(b.answer(later, "yes", other)).rejects.toMatchObject(notArrived);
  polls = 0;
  const waiting = new Shop(there, { resumeOnce }).answer(later, "yes", other);
  await waitUntil(() => polls > 1);
  await regions.heal();
  expect(await waiting).toEqual(["earlier", "yes"]);
});

test("a stranded write blocks only its own thread", async () => {
  const [{ name }] = await regions.spaces();
  let isDown = false;
  const flaky = (url, init) => fetch(isDown ? url.replace(regions.a.url, regions.b.url) : url, init);
  const shop = new Shop(
    connect(regions.a.url, { token, fetch: flaky, retryForMs: 0, timeoutMs: 50 }).space(name, { wait: "applied" }),
  );
  await regions.partition();
  await shop.ask(threadOf("stranded/1"));
  isDown = true;
  await shop.ask(threadOf("other"));
  await expect(shop.graph.getState(threadOf("stranded/1"))).rejects.toMatchObject({ name: "CausalTimeout" });
});
