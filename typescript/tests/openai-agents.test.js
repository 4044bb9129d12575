import { Agent, MemorySession, Runner, RunState, tool } from "@openai/agents-core";
import { assistantMessage, functionCall, modelResponder, ScriptedModel } from "@openai/agents-core/testing";
import { RejoinSession } from "rejoin/openai-agents";
import { expect, test } from "vitest";
import { z } from "zod";
import { generator, seeds } from "./support/random.js";
import { useRegions } from "./support/regions.js";

const regions = useRegions();
const runner = new Runner({ tracingDisabled: true });
const sessions = async (options) =>
  (await regions.spaces()).map((space) => new RejoinSession("trip/1", space, options));

const user = (content) => ({ type: "message", role: "user", content });
const call = (callId, args = "{}") => ({ type: "function_call", callId, name: "book", arguments: args });
const result = (callId, output) => ({
  type: "function_call_result",
  callId,
  name: "book",
  status: "completed",
  output,
});
const compaction = (text) => ({ type: "compaction", encrypted_content: text });

function textOf(item) {
  if (item.callId) return `${item.type === "function_call" ? "call" : "result"} ${item.callId}`;
  return item.encrypted_content ?? item.content[0].text ?? item.content;
}

const textsOf = async (session, limit) => (await session.getItems(limit)).map(textOf);

function run(session, input, steps, tools = []) {
  return runner.run(new Agent({ name: "travel", model: new ScriptedModel(steps), tools }), input, { session });
}

/** Runs `change` on both sides of a partition, and returns the conversation, which must be the same on both. */
async function afterPartition([a, b], change) {
  await regions.partition();
  await change(a, "a");
  await change(b, "b");
  await regions.heal();
  expect(await a.getItems()).toEqual(await b.getItems());
  return textsOf(a);
}

test.each(seeds(4))("on one node it agrees with MemorySession (seed %i)", async (seed) => {
  const draw = generator(seed);
  const both = [(await sessions())[0], new MemorySession()];
  let calls = 0;
  const turn = () => (draw(3) ? [user(`${draw(3)}`)] : [call(`${++calls}`), result(`${calls}`, "ok")]);
  for (let step = 0; step < 80; step++) {
    const [items, limit, operationId] = [turn(), draw(6) - 1, `operation ${draw(12)}`];
    const expectedSuffix = draw(4) ? await both[1].getItems(draw(3)) : [user("0")];
    const callId = `${draw(calls + 1)}`;
    const transact = (transaction) => (session) =>
      session.applyHistoryTransaction({ operationId, transaction }).catch((error) => error.constructor.name);
    const operations = [
      (session) => session.addItems(items),
      (session) => session.addItems(items),
      (session) => session.popItem(),
      (session) => session.getItems(limit),
      transact({ type: "append_items", items }),
      transact({ type: "replace_suffix", expectedSuffix, replacement: items }),
      (session) =>
        session.applyHistoryMutations({
          mutations: [{ type: "replace_function_call", callId, replacement: call(callId, `${step}`) }],
        }),
    ];
    const operation = draw(25) ? operations[draw(operations.length)] : (session) => session.clearSession();
    expect(await operation(both[0])).toEqual(await operation(both[1]));
    if (draw(2)) expect(await both[0].getItems()).toEqual(await both[1].getItems());
  }
});

test("bytes survive, and an item that cannot be stored changes nothing", async () => {
  const [session] = await sessions();
  const image = result("1", { type: "image", image: { data: Uint8Array.of(0, 255) } });
  await session.addItems([image]);
  await expect(session.addItems([user("x"), user(new Map())])).rejects.toThrow(/items\/1\/content/);
  expect(await session.getItems()).toEqual([image]);
});

test("adding items sets the TTL", async () => {
  const [space] = await regions.spaces();
  await new RejoinSession("s", space, { ttlMs: 60_000 }).addItems([user("x")]);
  expect((await space.map("openai.js").map("s").expiry()) - Date.now()).toBeGreaterThan(0);
});

test("the runs of both sides are kept, one side after the other", async () => {
  const both = await sessions();
  const book = tool({ name: "book", description: "", parameters: z.object({}), execute: () => "booked" });
  await run(both[0], "0", [[assistantMessage("re 0")]]);
  const texts = await afterPartition(both, (session, side) =>
    run(session, side, [[functionCall("book", {}, { callId: side })], [assistantMessage(`re ${side}`)]], [book]),
  );
  const turn = (side) => [side, `call ${side}`, `result ${side}`, `re ${side}`];
  expect([turn("a").concat(turn("b")), turn("b").concat(turn("a"))]).toContainEqual(texts.slice(2));
  expect(texts.slice(0, 2)).toEqual(["0", "re 0"]);
});

test("a call that both sides answered has one result, directly after it", async () => {
  const both = await sessions();
  await both[0].addItems([user("0"), call("1")]);
  const texts = await afterPartition(both, (session, side) => session.addItems([result("1", side), user(side)]));
  expect([texts.slice(0, 3), texts.slice(3).sort()]).toEqual([
    ["0", "call 1", "result 1"],
    ["a", "b"],
  ]);
  expect(await textsOf(both[0], 3)).toEqual(texts.slice(-3));
});

test.each(["a", "b"])("a call that ran on side %s outranks the other side's rejection", async (approving) => {
  const both = await sessions();
  const parameters = z.object({});
  const book = tool({ name: "book", description: "", parameters, needsApproval: true, execute: () => "booked" });
  const steps = [[functionCall("book", {}, { callId: "1" })], [assistantMessage("re")], [assistantMessage("re")]];
  const agent = new Agent({ name: "travel", model: new ScriptedModel(steps), tools: [book] });
  const paused = (await runner.run(agent, "0", { session: both[0] })).state.toString();
  const texts = await afterPartition(both, async (session, side) => {
    const state = await RunState.fromString(agent, paused);
    state[side === approving ? "approve" : "reject"](state.getInterruptions()[0]);
    await runner.run(agent, state, { session });
  });
  expect(texts).toEqual(["0", "call 1", "result 1", "re", "re"]);
  expect((await both[0].getItems())[2].output.text).toBe("booked");
});

test("an edited message does not return from a concurrent compaction", async () => {
  const both = await sessions();
  await both[0].addItems([user("0"), user("send 900")]);
  const texts = await afterPartition(both, (session, side) =>
    side === "a"
      ? session.popItem().then(() => session.addItems([user("send 90")]))
      : session.replaceHistoryWithCompaction([compaction("summary"), user("send 900")]),
  );
  expect(texts).toEqual(["summary", "send 90"]);
});

test("a result follows its call although the other side continued, and goes if the other side removed it", async () => {
  for (const [other, expected] of [
    [(session) => session.addItems([user("b")]), ["0", "call 1", "result 1", "b"]],
    [(session) => session.popItem(), ["0"]],
  ]) {
    const both = await sessions();
    await both[0].addItems([user("0"), call("1")]);
    const change = (session, side) => (side === "a" ? session.addItems([result("1", "ok")]) : other(session));
    expect(await afterPartition(both, change)).toEqual(expected);
  }
});

test.each([
  ["replaceHistoryWithCompaction", (session, items) => session.replaceHistoryWithCompaction(items)],
  ["clearing and adding", (session, items) => session.clearSession().then(() => session.addItems(items))],
])("compaction by %s on both sides leaves one summary, and the kept items once", async (_, replace) => {
  const both = await sessions();
  await both[0].addItems(["0", "1", "2"].map(user));
  const texts = await afterPartition(both, async (session, side) => {
    await replace(session, [compaction(`summary ${side}`), user("2")]);
    await session.addItems([user(side)]);
  });
  expect([texts[0], texts[1], texts.slice(2).sort()]).toEqual([expect.stringMatching(/^summary/), "2", ["a", "b"]]);
  for (const text of texts.toReversed()) expect(textOf(await both[0].popItem())).toBe(text);
  expect(await both[0].popItem()).toBeUndefined();
});

test("after two different compactions, the model gets the later turns of both sides", async () => {
  const both = await sessions();
  await both[0].addItems([user("0")]);
  await afterPartition(both, async (session, side) => {
    await run(session, `${side}1`, [[assistantMessage("covered")]]);
    await run(session, `${side}2`, [[compaction(`summary ${side}`), assistantMessage(`re ${side}`)]]);
  });
  expect((await textsOf(both[0])).sort()).toEqual(["re a", "re b", "summary a", "summary b"]);
  let input;
  const respond = modelResponder(({ request }) => ((input = request.input), [assistantMessage("end")]));
  await run(both[0], "next", [respond]);
  expect(input.map(textOf)).toEqual(expect.arrayContaining(["re a", "re b", "next"]));
});

test("a compaction keeps the items that arrived while the model was working", async () => {
  const [a, b] = await sessions();
  await a.addItems([user("0")]);
  const respond = modelResponder(async () => {
    await b.addItems([user("late")]);
    await regions.settle();
    return [compaction("summary"), assistantMessage("re 1")];
  });
  await run(a, "1", [respond]);
  expect(await textsOf(a)).toEqual(["summary", "re 1", "late"]);
});

test("a transaction or mutation that both sides apply counts once", async () => {
  const both = await sessions();
  await both[0].addItems([call("1"), result("1", "ok"), user("draft")]);
  const texts = await afterPartition(both, async (session) => {
    const apply = (operationId, transaction) => session.applyHistoryTransaction({ operationId, transaction });
    await apply("1", { type: "replace_suffix", expectedSuffix: [user("draft")], replacement: [user("final")] });
    await apply("2", { type: "append_items", items: [user("x"), user("y")] });
    const replacement = call("1", "edited");
    await session.applyHistoryMutations({ mutations: [{ type: "replace_function_call", callId: "1", replacement }] });
  });
  expect(texts).toEqual(["call 1", "result 1", "final", "x", "y"]);
});

test("clearing keeps what the other side adds", async () => {
  const both = await sessions();
  await both[0].addItems([user("0")]);
  const change = (session, side) => (side === "a" ? session.clearSession() : session.addItems([user("b")]));
  expect(await afterPartition(both, change)).toEqual(["b"]);
});
