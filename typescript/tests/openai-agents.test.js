import { Agent, MemorySession, Runner, RunState, tool } from "@openai/agents-core";
import { assistantMessage, functionCall, modelResponder, ScriptedModel } from "@openai/agents-core/testing";
import { OpenAIResponsesCompactionSession, OpenAIResponsesModel } from "@openai/agents-openai";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { RejoinSession } from "rejoin/openai-agents";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { root } from "./support/node.js";
import { generator, seeds } from "./support/random.js";
import { useRegions } from "./support/regions.js";

const regions = useRegions();
const runner = new Runner({ tracingDisabled: true });
const sessions = async (options) =>
  (await regions.spaces()).map((space) => new RejoinSession("trip/1", space, options));

const user = (content) => ({ type: "message", role: "user", content });
const reply = (content) => ({ type: "message", role: "assistant", content });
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
  return item.encrypted_content ?? item.providerData?.encrypted_content ?? item.content[0].text ?? item.content;
}

const textsOf = async (session, limit) => (await session.getItems(limit)).map(textOf);

function run(session, input, steps, tools = []) {
  return runner.run(new Agent({ name: "travel", model: new ScriptedModel(steps), tools }), input, { session });
}

/** Runs a turn with the SDK's own model class, and returns the `input` of its request to the Responses API. */
async function inputOfNextRun(session) {
  let input;
  const create = async (request) => {
    input = JSON.parse(JSON.stringify(request.input));
    const content = [{ type: "output_text", text: "end", annotations: [] }];
    return {
      id: "resp_1",
      output: [{ type: "message", id: "msg_1", role: "assistant", status: "completed", content }],
    };
  };
  const model = new OpenAIResponsesModel({ responses: { create } }, "gpt-5");
  await runner.run(new Agent({ name: "travel", model }), "next", { session });
  return input;
}

/** As the API does, compaction returns the user messages and then one opaque summary. */
function compacting(underlyingSession, summary, meanwhile) {
  const compact = async ({ input }) => {
    await meanwhile?.();
    const kept = input
      .filter(({ role }) => role === "user")
      .map((item) => user([{ type: "input_text", text: textOf(item) }]));
    return { output: [...kept, compaction(summary)] };
  };
  return new OpenAIResponsesCompactionSession({ underlyingSession, client: { responses: { compact } } });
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

const { vectors } = JSON.parse(readFileSync(join(root, "tests/vectors/openai_sessions.json"), "utf8"));
const kinds = { user, reply, call, output: result, compaction };
const itemsOf = (names) => names.map((name) => name.split(":")).map(([kind, ...fields]) => kinds[kind](...fields));

describe.each([0, 1])("with node %i as side a", (first) => {
  const sides = async () => (first ? (await sessions()).reverse() : sessions());

  test.each(vectors)("shared vector: $name", async (vector) => {
    const both = await sides();
    await both[0].addItems(itemsOf(vector.past));
    const methods = { add: "addItems", replace: "replaceHistoryWithCompaction", pop: "popItem", clear: "clearSession" };
    const texts = await afterPartition(both, async (session, side) => {
      for (const [step, ...names] of vector[side]) await session[methods[step]](itemsOf(names));
    });
    expect(vector.expected.map(itemsOf)).toContainEqual(await both[0].getItems());
    for (const limit of texts.keys()) expect(await textsOf(both[1], limit + 1)).toEqual(texts.slice(-limit - 1));
  });

  // The runner stores neither the input nor the tool calls that precede a compaction in the same run.
  test.each([
    ["a new session", [], []],
    ["the same turns", ["0"], []],
    ["turns of their own", ["0"], ["a", "b"]],
    ["unequal histories", ["0"], ["a"]],
  ])("if the model compacts %s on both sides, the API gets both summaries", async (_, past, withTurns) => {
    const both = await sides();
    await both[0].addItems(past.map(user));
    await afterPartition(both, async (session, side) => {
      if (withTurns.includes(side)) await run(session, "covered", [[assistantMessage("covered")]]);
      await run(session, `pay ${side}`, [[{ ...compaction(side), id: `cmp_${side}` }, assistantMessage(`re ${side}`)]]);
    });
    const input = await inputOfNextRun(both[0]);
    expect(input.slice(0, 2)).toEqual(
      expect.arrayContaining([..."ab"].map((id) => ({ ...compaction(id), id: `cmp_${id}` }))),
    );
    expect(input.slice(2).map(textOf).sort()).toEqual(["next", "re a", "re b"]);
    await run(both[0], "again", [[compaction("all"), assistantMessage("re all")]]);
    expect(await textsOf(both[0])).toEqual(["all", "re all"]);
  });

  test("a turn that began the session on one side follows the other side's compaction", async () => {
    const both = await sides();
    await afterPartition(both, (session, side) =>
      run(session, side, [[...(side === "a" ? [compaction("summary")] : []), assistantMessage(`re ${side}`)]]),
    );
    const [summary, ...rest] = (await inputOfNextRun(both[0])).map(textOf);
    expect([summary, rest.sort()]).toEqual(["summary", ["b", "next", "re a", "re b"]]);
  });

  test.each([
    ["both summaries", ["a", "b"], ["summary a", "summary b"]],
    ["the summary that covers the other", ["a"], ["summary a"]],
  ])(
    "if the SDK's wrapper compacts on both sides, the API gets %s and all later turns",
    async (_, withTurns, summaries) => {
      const both = await sides();
      await run(both[0], "0", [[assistantMessage("covered")]]);
      await afterPartition(both, async (session, side) => {
        if (withTurns.includes(side)) await run(session, `${side}1`, [[assistantMessage(`covered ${side}`)]]);
        await compacting(session, `summary ${side}`).runCompaction({ force: true });
        await run(session, `${side}2`, [[assistantMessage(`re ${side}`)]]);
      });
      const input = (await inputOfNextRun(both[1])).map(textOf);
      expect(input.splice(0, summaries.length).sort()).toEqual(summaries);
      expect(["a2 re a b2 re b next", "b2 re b a2 re a next"]).toContain(input.join(" "));
      await compacting(both[1], "all").runCompaction({ force: true });
      expect((await inputOfNextRun(both[1])).map(textOf)).toEqual(["all", "next"]);
    },
  );
});

test.each([
  ["adds a turn", "b", false, ["summary a", "b", "re b"]],
  ["repeats a message", "0", false, ["summary a", "0", "re b"]],
  ["adds a turn and compacts", "b", true, ["summary a", "summary b"]],
])("if a connected node %s while the SDK's wrapper compacts, that is kept", async (_, text, compacts, expected) => {
  const [a, b] = await sessions();
  await run(a, "0", [[assistantMessage("covered")]]);
  await regions.settle();
  await compacting(a, "summary a", async () => {
    await run(b, text, [[assistantMessage("re b")]]);
    if (compacts) await compacting(b, "summary b").runCompaction({ force: true });
    await regions.settle();
  }).runCompaction({ force: true });
  expect((await inputOfNextRun(a)).map(textOf)).toEqual([...expected, "next"]);
});

test("turns before the first message that a compaction returns do not come back", async () => {
  const [session] = await sessions();
  await session.addItems([user("0"), reply("re 0"), user("1"), reply("re 1")]);
  await session.clearSession();
  await session.addItems([user("1"), compaction("summary")]);
  expect(await textsOf(session)).toEqual(["1", "summary"]);
});

test("a compaction that replaces only the last item stays last", async () => {
  const [session] = await sessions();
  await session.addItems([user("0"), user("1")]);
  await session.popItem();
  await session.addItems([compaction("summary")]);
  expect(await textsOf(session)).toEqual(["0", "summary"]);
});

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
