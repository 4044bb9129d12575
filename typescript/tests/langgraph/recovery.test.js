// Leases, stalled steps, and the ways to continue them.
import { HumanMessage } from "@langchain/core/messages";
import { Command, interrupt, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { connect } from "rejoin";
import { autoMerge, decide, recover, recovering, RejoinSaver, sendMessage, stalled } from "rejoin/langgraph";
import { expect, onTestFinished, test, vi } from "vitest";
import { cancelledText, unknownText } from "../../src/placeholders.js";
import { Paths } from "../../src/langgraph/threads/layout.js";
import { Bank, shapes } from "../support/bank.js";
import { say, texts, thread } from "../support/graphs.js";
import { token, waitUntil } from "../support/node.js";
import { useRegions } from "../support/regions.js";
import { endLeases, threadOf } from "../support/shop.js";

const regions = useRegions();
const newBank = async (options) => new Bank((await regions.spaces())[0], options);
const newBanks = async (options) => (await regions.spaces()).map((space) => new Bank(space, options));
const refusal = (run) => run.then(Boolean, (error) => error.reason ?? error);
const never = new Promise(() => {});

function chain(node, name = "step") {
  return new StateGraph(MessagesAnnotation).addNode(name, node).addEdge(START, name);
}

async function guarded(builder, options) {
  return autoMerge(builder.compile({ checkpointer: new RejoinSaver((await regions.spaces())[0]) }), options);
}

/** The space on node a, for a worker that does nothing more once `isDead` has returned true for a request. */
function mortal({ name }, isDead) {
  let hasDied = false;
  const fetchUnlessDead = (url, init) => {
    hasDied ||= isDead(init.body);
    return hasDied ? never : fetch(url, init);
  };
  return connect(regions.a.url, { token, fetch: fetchUnlessDead }).space(name, { wait: "applied" });
}

function silenceWarnings() {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  return warn;
}

const choices = [
  ["record", (id) => ({ outcomes: { [id]: "receipt 7" } }), "receipt 7", 1],
  ["unknown", () => undefined, unknownText, 1],
  ["repeat", () => ({ repeat: true }), "paid", 2],
];

test.for(shapes.flatMap((shape) => choices.map((choice) => [shape, ...choice])))(
  "a failed payment needs a decision (%s, %s)",
  async ([shape, , decision, result, payments]) => {
    const bank = await newBank({ shape });
    const command = await bank.failAfterPaying();
    const [id] = bank.paid;
    expect(await refusal(bank.approve(null))).toBe("started");
    await expect(bank.approve(command)).rejects.toMatchObject({ resumed: true });
    const steps = await stalled(bank.graph);
    expect(steps).toMatchObject([{ threadId: "ada/1", nodes: ["tools"], toolCalls: [{ id }], needsDecision: true }]);
    expect(await recover(bank.graph, steps[0].config)).toBe(false);
    await decide(bank.graph, steps[0].config, decision(id));
    expect([await bank.results(), bank.paid]).toEqual([[result], Array(payments).fill(id)]);
    expect(await stalled(bank.graph)).toEqual([]);
    expect(await refusal(decide(bank.graph, steps[0].config, { repeat: true }))).toBe("resumed");
  },
);

test("a decision spares the calls that wait or have finished", async () => {
  const bank = await newBank({ shape: "per_call" });
  await bank.failAfterPaying("pay pay look");
  const [asked] = (await decide(bank.graph, thread, { outcomes: { [bank.paid[0]]: "receipt" } })).__interrupt__;
  await bank.approve(new Command({ resume: { [asked.id]: { type: "approve" } } }));
  expect([(await bank.results()).sort(), new Set(bank.paid).size]).toEqual([["paid", "receipt", "seen"], 2]);
});

test("wrong decisions change nothing", async () => {
  const bank = await newBank();
  await bank.failAfterPaying();
  const wrong = (decision) => expect(decide(bank.graph, thread, decision)).rejects;
  await wrong({ outcomes: { other: "paid" } }).toThrow("no open tool call");
  await wrong({ outcomes: { [bank.paid[0]]: 7 } }).toThrow("must be a string");
  await wrong({ outcomes: {}, repeat: true }).toThrow("either");
  await wrong({ [bank.paid[0]]: "paid" }).toThrow("either");
  expect(() => autoMerge(bank.graph, { idempotent: "pay" })).toThrow("idempotent");
  expect(() => autoMerge(bank.graph, { leaseMs: 0 })).toThrow("leaseMs");
  expect([(await stalled(bank.graph)).length, bank.paid.length]).toEqual([1, 1]);
  await expect(stalled(autoMerge(bank.graph, { resumeOnce: false }))).rejects.toThrow("with resumeOnce");
});

test.for(["batched", "per_call", "nested"])("a malformed answer can be corrected (%s)", async (shape) => {
  const bank = await newBank({ shape });
  const command = await bank.ask();
  await expect(bank.approve(new Command({ resume: "yes" }))).rejects.toThrow(/invalid/i);
  expect(await stalled(bank.graph)).toEqual([]);
  await bank.approve(command);
  expect([await bank.results(), bank.paid.length]).toEqual([["paid"], 1]);
});

test("a node needs its update, and stores that of the answer once", async () => {
  const graph = await guarded(chain(() => Promise.reject(new Error(interrupt("refund?")))));
  await graph.invoke({ messages: [] }, thread);
  const command = new Command({ resume: "timeout", update: { messages: ["note"] } });
  await expect(graph.invoke(command, thread)).rejects.toThrow("timeout");
  await expect(decide(graph, thread)).rejects.toThrow('update of node "step"');
  expect(texts(await decide(graph, thread, { outcomes: { step: { messages: ["done"] } } }))).toEqual(["note", "done"]);
});

test("a repeated step does not give its answer to the next question", async () => {
  const failures = [new Error("timeout")];
  const step = () => {
    const first = interrupt("first");
    if (failures.length) throw failures.pop();
    return { messages: [first, interrupt("second")] };
  };
  const graph = await guarded(chain(step));
  await graph.invoke({ messages: [] }, thread);
  await expect(graph.invoke(new Command({ resume: "yes" }), thread)).rejects.toThrow("timeout");
  expect((await decide(graph, thread, { repeat: true })).__interrupt__).toMatchObject([{ value: "second" }]);
  expect(texts(await graph.invoke(new Command({ resume: "no" }), thread))).toEqual(["yes", "no"]);
});

test.for([false, true])("the step after a breakpoint is approved (nested: %s)", async (isNested) => {
  const step = vi.fn(() => Promise.reject(new Error("timeout")));
  const inner = chain(step).compile({ interruptBefore: ["step"] });
  inner.checkpointer = isNested ? undefined : new RejoinSaver((await regions.spaces())[0]);
  const graph = isNested ? await guarded(chain(inner, "outer")) : autoMerge(inner);
  await graph.invoke({ messages: [] }, thread);
  expect(await stalled(graph)).toEqual([]);
  await expect(graph.invoke(null, thread)).rejects.toThrow("timeout");
  expect(await refusal(graph.invoke(null, thread))).toBe("started");
  expect(texts(await decide(graph, thread, { outcomes: { step: { messages: ["done"] } } }))).toEqual(["done"]);
  expect(step).toHaveBeenCalledOnce();
});

test.for([...shapes.map((shape) => [shape, []]), ["batched", ["pay"]], ["tool_node", ["pay"]]])(
  "the worker dies before every write (%s, idempotent: %j)",
  async ([shape, idempotent]) => {
    const [space] = await regions.spaces();
    const options = { shape, idempotent, leaseMs: 600_000 };
    const [bank, stages] = [new Bank(space, options), []];
    for (let moment = 1; ; moment++) {
      const config = threadOf(moment);
      const command = await bank.ask("pay", config);
      let count = 0;
      let die;
      const death = new Promise((resolve) => (die = resolve));
      const isDead = (body) => body?.includes('"ops"') && count++ === moment && (die(true), true);
      const worker = new Bank(mortal(space, isDead), options);
      if (!(await Promise.race([death, worker.approve(command, config).then(() => false)]))) break;
      bank.paid = worker.paid;
      expect(await stalled(bank.graph, config)).toEqual([]);
      await endLeases(space, config);
      const [step] = await stalled(bank.graph, config);
      const stage = step.needsDecision ? "decided" : "recovered";
      if (stage !== stages.at(-1)) stages.push(stage);
      if (!(await recover(bank.graph, step.config))) await decide(bank.graph, step.config);
      expect(await bank.results(config)).toEqual([step.needsDecision ? unknownText : "paid"]);
      const payments = idempotent.length ? new Set(bank.paid).size : bank.paid.length;
      expect(step.needsDecision ? [0, 1] : [1]).toContain(payments);
    }
    expect(stages).toEqual(idempotent.length ? ["recovered"] : ["recovered", "decided", "recovered"]);
  },
);

test("a live step outlasts its lease", async () => {
  const [space] = await regions.spaces();
  const bank = new Bank(space, { idempotent: ["pay"], leaseMs: 3000, resumeTimeoutMs: 0 });
  const lease = async () => Object.values((await space.read(new Paths("ada/1").resumes))[0])[0].lease;
  let finish;
  bank.before = () => new Promise((resolve) => (finish = resolve));
  const run = bank.approve(await bank.ask());
  await waitUntil(() => finish);
  const first = await lease();
  await expect(bank.approve(null)).rejects.toMatchObject({ reason: "running", retryable: true, resumed: true });
  await waitUntil(async () => (await lease()) > first + 3000);
  expect(await stalled(bank.graph)).toEqual([]);
  expect(await refusal(decide(bank.graph, thread, { repeat: true }))).toBe("running");
  finish();
  await run;
  expect([await bank.results(), bank.paid.length]).toEqual([["paid"], 1]);
});

test("recovery waits for the node that saw the start", async () => {
  const [a, b] = await newBanks({ idempotent: ["pay"], resumeTimeoutMs: 50 });
  await a.failAfterPaying();
  await regions.partition();
  expect(await recover(b.graph, thread)).toBe(false);
  expect(await refusal(decide(b.graph, thread, { repeat: true }))).toBe("held_elsewhere");
  await regions.heal();
  const recovery = recovering(autoMerge(b.graph, { idempotent: ["pay"], leaseMs: 300 }));
  await waitUntil(() => b.paid.length);
  await recovery[Symbol.asyncDispose]();
  expect([await b.results(), b.paid]).toEqual([["paid"], a.paid]);
});

test("a step that always fails is left to a decision", async () => {
  const [bank, warn] = [await newBank({ idempotent: ["pay"], leaseMs: 300 }), silenceWarnings()];
  await bank.failAfterPaying();
  bank.after = () => Promise.reject(new Error("no reply"));
  const recovery = recovering(bank.graph);
  await waitUntil(async () => (await stalled(bank.graph)).some((step) => step.needsDecision));
  await recovery.stop();
  expect(bank.paid).toHaveLength(1 + 5);
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/could not continue the stalled step.*no reply/));
});

test("another graph does not continue the step", async () => {
  const [space] = await regions.spaces();
  const bankNamed = (name) => new Bank(space, { name, idempotent: ["pay"] });
  await bankNamed("billing").failAfterPaying();
  expect(await stalled(bankNamed("support").graph)).toEqual([]);
  const newer = bankNamed("billing");
  newer.graph.graph.nodes.tools.bound.tools.pop();
  const [step] = await stalled(newer.graph);
  expect([step.needsDecision, await recover(newer.graph, step.config)]).toEqual([true, true]);
  expect(await newer.results()).toEqual(["paid"]);
});

test("stalled steps are found without the index", async () => {
  const [space] = await regions.spaces();
  const bank = new Bank(space);
  await bank.failAfterPaying();
  await bank.ask("pay", threadOf("paused"));
  const error = { code: "limit_exceeded", message: "the node is full" };
  const refusing = vi.fn(async () => Response.json({ ok: false, error }, { status: 400 }));
  const full = (url, init) => (url.endsWith("/search") ? refusing() : fetch(url, init));
  const { graph } = new Bank(connect(regions.a.url, { token, fetch: full }).space(space.name));
  silenceWarnings();
  expect(await stalled(graph)).toMatchObject([{ threadId: "ada/1" }]);
  expect(refusing).toHaveBeenCalled();
});

const ways = {
  invoke: (graph, command, config) => graph.invoke(command, config),
  stream: async (graph, command, config) => {
    for await (const chunk of await graph.stream(command, { ...config, streamMode: "messages" })) void chunk;
  },
  streamEvents: async (graph, command, config) => {
    for await (const event of graph.streamEvents(command, { ...config, version: "v2" })) void event;
  },
};

test.for(Object.keys(ways))("an approved run finishes although its %s is aborted", async (way) => {
  const [bank, stop, warn] = [await newBank({ shape: "nested" }), new AbortController(), silenceWarnings()];
  let finish;
  bank.before = () => new Promise((resolve) => ((finish = resolve), stop.abort()));
  await expect(ways[way](bank.graph, await bank.ask(), { ...thread, signal: stop.signal })).rejects.toThrow(/abort/i);
  finish();
  await waitUntil(async () => !(await bank.graph.getState(thread)).tasks.length);
  expect([await bank.results(), warn.mock.calls]).toEqual([["paid"], []]);
});

test.for(["batched", "nested"])("an approved run finishes when its stream is closed (%s)", async (shape) => {
  const bank = await newBank({ shape });
  const chunks = await bank.graph.stream(await bank.ask(), { ...thread, streamMode: "values" });
  await chunks.next();
  await chunks.return();
  expect(await bank.results()).toEqual(["paid"]);
});

test("a stream that was closed without an approval is not stalled", async () => {
  const bank = await newBank({ leaseMs: 600_000 });
  const chunks = await bank.graph.stream({ messages: ["look"] }, { ...thread, durability: "sync" });
  await chunks.next();
  await chunks.return();
  expect(await stalled(bank.graph)).toEqual([]);
  await bank.approve(null);
  expect(await bank.results()).toEqual(["seen"]);
});

test("two approvals in one ToolNode task are refused", async () => {
  const bank = await newBank({ shape: "tool_node" });
  await expect(bank.ask("pay pay")).rejects.toThrow("several approvals");
  expect(bank.paid).toEqual([]);
  await bank.approve(await bank.ask("pay look"));
  expect([(await bank.results()).slice(2), bank.paid.length]).toEqual([["paid", "seen"], 1]);
});

test("new input cancels a call only if it cannot have run", async () => {
  const [a, b] = await newBanks({ resumeTimeoutMs: 60_000, onMerge() {} });
  const cancelled = await a.ask();
  await say(a.graph, "stop");
  expect(await refusal(a.approve(cancelled))).toBe("resumed");
  await a.failAfterPaying();
  await say(a.graph, "stop");
  expect([await a.results(), await stalled(a.graph)]).toEqual([[cancelledText, unknownText], []]);
  const command = await a.ask();
  await regions.partition();
  await a.approve(command);
  await say(b.graph, "stop");
  expect(await b.results()).toEqual([cancelledText, unknownText, unknownText]);
  await regions.heal();
  await say(b.graph, "stop");
  expect(await b.results()).toEqual([cancelledText, unknownText, "paid"]);
});

test("time travel needs a right only to repeat an approval", async () => {
  const bank = await newBank();
  await bank.approve(await bank.ask());
  const steps = {};
  for await (const { next, config } of bank.graph.getStateHistory(thread)) steps[next] = config;
  expect(await refusal(bank.approve(null, steps.tools))).toBe("resumed");
  expect(await bank.approve(null, steps.model_request)).toHaveProperty("__interrupt__");
  expect(bank.paid).toHaveLength(1);
});

test("a message is sent once, and its turn is finished", async () => {
  const failures = [new Error("down"), new Error("down")];
  const graph = await guarded(
    chain(() => (failures.length ? Promise.reject(failures.pop()) : { messages: ["Hello."] })),
  );
  const send = () => sendMessage(graph, thread, new HumanMessage({ content: "Hi.", id: "1" }));
  await expect(send()).rejects.toThrow("down");
  await expect(send()).rejects.toThrow("down");
  await send().then(send);
  expect(texts((await graph.getState(thread)).values)).toEqual(["Hi.", "Hello."]);
  await expect(sendMessage(graph, thread, "Hi.")).rejects.toThrow("with an ID");
});

test.for([
  ["the model", "model_request", true],
  ["a pause", "HumanInTheLoopMiddleware.after_model", "held_elsewhere"],
])("a message goes on without its node only if that cannot approve twice (before %s)", async ([, node, outcome]) => {
  const [here, there] = await regions.spaces();
  const options = { leaseMs: 100, resumeTimeoutMs: 50 };
  const send = ({ graph }) => sendMessage(graph, thread, new HumanMessage({ content: "pay", id: "1" }));
  let isStored = false;
  const isDead = (body = "") => isStored || ((isStored = body.includes(`\\"branch:to:${node}\\":null`)), false);
  const b = new Bank(there, options);
  void send(new Bank(mortal(here, isDead), options));
  await waitUntil(async () => (await b.graph.getState(thread)).tasks[0]?.name === node);
  await regions.partition();
  expect(await refusal(send(b).then(() => true))).toBe(outcome);
});
