import { validateUIMessages } from "ai";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { unknownText } from "../../src/placeholders.js";
import { gate, Server } from "../support/chats.js";
import { root, waitUntil } from "../support/node.js";
import { generator, seeds } from "../support/random.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const servers = async () => (await regions.spaces()).map((space) => new Server(space));

/** Runs `change` on both sides of a partition, and returns the chat, which must be the same on both. */
async function afterPartition([a, b], change) {
  await regions.partition();
  await change(await a.page(), "a");
  await change(await b.page(), "b");
  await regions.heal();
  expect(await a.chats.messages("trip")).toEqual(await b.chats.messages("trip"));
  expect([...a.errors, ...b.errors]).toEqual([]);
  return a.texts();
}

const { vectors } = JSON.parse(readFileSync(join(root, "tests/vectors/langgraph.json"), "utf8"));
// Here, a call, its result and the reply are one message, and an edit removes what follows. Tests below cover these.
const foreign = ["an edit stays", "the newer of two edits wins", "a result goes with its removed call"];

/** Plays one turn of a vector through a page. A call is one of a tool that runs in the page. */
async function play(server, [first, reply]) {
  if (first.remove) {
    const messages = await server.chats.messages("trip");
    return server.chats.remove("trip", [messages.find(({ parts }) => parts.at(-1).text === first.remove).id]);
  }
  const page = await server.page();
  server.script = () => [reply.id, ...(reply.calls ?? []).map((id) => ({ call: "locate", id }))];
  if (!first.answers) return page.sendMessage({ id: first.id, parts: [{ type: "text", text: first.id }] });
  const result = first.status ? { state: "output-error", errorText: first.id } : { output: first.id };
  await page.addToolOutput({ tool: "locate", toolCallId: first.answers, ...result });
  await page.sendMessage();
}

describe.each([0, 1])("with node %i as side a", (first) => {
  const sides = async () => (first ? (await servers()).reverse() : servers());

  test.each(vectors.filter(({ name }) => !foreign.includes(name)))("shared vector: $name", async (vector) => {
    const [a, b] = await sides();
    for (const turn of vector.shared) await play(a, turn);
    const texts = await afterPartition([a, b], async ({ server }, side) => {
      for (const turn of side === "a" ? vector.first : vector.second) await play(server, turn);
    });
    // LangGraph orders the sides by time, and a log by replica.
    const expected = vector.merged.map((text) => (text === unknownText ? "unknown" : text));
    const only = (side, other) => (text) =>
      side.flat().some(({ id }) => id === text) && !other.flat().some(({ id }) => id === text);
    const isMessage = (text) => /^[aq]\d$/.test(text);
    const [ofA, ofB] = [only(vector.first, vector.second), only(vector.second, vector.first)].map((is) =>
      expected.filter((text) => isMessage(text) && is(text)),
    );
    const swapped = [...expected.filter((text) => ![...ofA, ...ofB].includes(text)), ...ofB, ...ofA];
    const isFixed = ["a result follows its call", "a pending call stays last"].includes(vector.name);
    expect(isFixed ? [expected] : [expected, swapped]).toContainEqual(
      texts.filter((text) => text !== "input-available"),
    );
  });

  test("a request that is pending after a merge can be approved, and its turn stays last", async () => {
    const both = await sides();
    await afterPartition(both, (page, side) => page.say(side === "a" ? "pay" : "hi"));
    await (await both[1].page()).answer();
    expect(await both[1].texts()).toEqual(["hi", "re hi", "pay", "paid", "done"]);
  });

  test("a request can be approved although the other side continued the same answer", async () => {
    const both = await sides();
    await (await both[0].page()).say("locate");
    both[0].script = () => [{ call: "pay" }];
    await afterPartition(both, (page) => page.answer());
    await (await both[1].page()).answer();
    expect([(await both[1].texts()).sort(), both[1].errors]).toEqual([["Oslo", "done", "done", "locate", "paid"], []]);
  });

  test.each([
    ["regenerating", (page) => page.regenerate(), ["0", "re 0", "b", "re b"]],
    ["an edit", (page) => page.sendMessage({ text: "a", messageId: page.messages[0].id }), ["a", "b", "re a", "re b"]],
  ])("%s replaces what its node had, and keeps a concurrent turn", async (_, replace, expected) => {
    const both = await sides();
    await (await both[0].page()).say("0");
    const texts = await afterPartition(both, (page, side) => (side === "a" ? replace(page) : page.say("b")));
    expect(texts.sort()).toEqual(expected.sort());
  });
});

test.each([
  ["two edits of a message both stay", (side) => side, ["a", "b", "re a", "re b"]],
  ["the same edit on both sides counts once", () => "x", ["re x", "re x", "x"]],
])("%s", async (_, textOf, expected) => {
  const both = await servers();
  await (await both[0].page()).say("0");
  const edit = (page, side) => page.sendMessage({ text: textOf(side), messageId: page.messages[0].id });
  expect((await afterPartition(both, edit)).sort()).toEqual(expected);
  const page = await both[0].page();
  expect(new Set(page.messages.map(({ id }) => id)).size).toBe(expected.length);
  await page.regenerate();
  expect(await both[0].texts()).toEqual(page.texts);
});

test("a result goes with its removed call", async () => {
  const both = await servers();
  await (await both[0].page()).say("locate");
  const change = (page, side) => (side === "a" ? both[0].chats.remove("trip", [page.lastMessage.id]) : page.answer());
  expect(await afterPartition(both, change)).toEqual(["locate"]);
});

test("in a partition, each side approves its own requests, and none of the other's", async () => {
  const [a, b] = await servers();
  await (await a.page()).say("pay");
  const texts = await afterPartition([a, b], async (page, side) => {
    await page.answer();
    expect(page.error?.message).toEqual(side === "a" ? undefined : expect.stringContaining("unreachable"));
    await page.say(`pay ${side}`);
    await page.answer();
  });
  expect([a.payments.length, b.payments.length]).toEqual([2, 1]);
  expect(texts.filter((text) => !text.startsWith("pay"))).toEqual(["paid", "done", "paid", "done", "paid", "done"]);
});

test("of simultaneous answers to an approval on two nodes, one takes effect", async () => {
  const both = await servers();
  await (await both[0].page()).say("pay");
  await regions.settle();
  const pages = await Promise.all([...both, ...both, ...both].map((server) => server.page()));
  await Promise.all(pages.map((page, index) => page.answer(index < 4)));
  const winners = pages.filter((page) => !page.error);
  expect(winners).toHaveLength(1);
  expect(both.flatMap(({ payments }) => payments)).toHaveLength(winners[0].texts.includes("paid") ? 1 : 0);
});

test("a new message cancels a pending approval on all nodes", async () => {
  const [a, b] = await servers();
  const stale = await a.page();
  await stale.say("pay");
  await regions.settle();
  await (await b.page()).say("hi");
  await stale.answer();
  expect([stale.error.message, a.payments]).toEqual([expect.stringContaining("Reload"), []]);
  expect(await b.texts()).toEqual(["pay", "cancelled", "hi", "re hi"]);
});

test("a message that is sent during a tool call follows that turn, and does not repeat the call", async () => {
  const [a, b] = await servers();
  const page = await a.page();
  await page.say("pay");
  a.bank = gate();
  const answered = page.answer();
  await waitUntil(() => a.payments.length);
  await regions.settle();
  await (await b.page()).say("hi");
  expect(JSON.stringify(b.prompts)).toContain(unknownText);
  a.bank.open();
  await answered;
  await regions.settle();
  expect([await a.texts(), b.payments]).toEqual([["pay", "paid", "done", "hi", "re hi"], []]);
});

test.each(seeds(4))("random schedules converge, stay valid for the model, and pay once (seed %i)", async (seed) => {
  const draw = generator(seed);
  const both = await servers();
  const pages = await Promise.all([...both, ...both].map((server) => server.page()));
  const replaces = seed % 2 === 0;
  const said = [];
  let isConnected = true;
  for (const server of both) {
    const { script } = server;
    server.script = (prompt) =>
      prompt.at(-1).role === "tool" && !draw(3) ? ["more", { call: ["pay", "locate"][draw(2)] }] : script(prompt);
  }
  for (let step = 0; step < 50; step++) {
    const index = draw(pages.length);
    if (draw(3)) pages[index] = await pages[index].server.page();
    const page = pages[index];
    if (isConnected) page.server = both[draw(2)];
    const questions = page.messages.filter(({ role }) => role === "user");
    const isAsked = page.lastMessage?.parts.some(({ state }) =>
      ["approval-requested", "input-available"].includes(state),
    );
    const action = draw(10);
    if (action === 0) {
      isConnected = !isConnected;
      await (isConnected ? regions.heal() : regions.partition());
    } else if (isAsked && action < 7) {
      await page.answer(draw(4) > 0);
    } else if (replaces && questions.length && action === 7) {
      await page.regenerate();
    } else if (replaces && questions.length && action === 8) {
      await page.sendMessage({ text: `edit ${step}`, messageId: questions[draw(questions.length)].id });
    } else {
      said.push(`${["hi", "pay", "locate", "search", "pay pay locate"][draw(5)]} ${step}`);
      await page.say(said.at(-1));
    }
    expect(page.error?.message ?? "Reload").toMatch(/Reload|unreachable/);
    if (isConnected) await regions.settle();
  }
  await regions.heal();
  const messages = await both[0].chats.messages("trip");
  expect(await both[1].chats.messages("trip")).toEqual(messages);
  expect(new Set(messages.map(({ id }) => id)).size).toBe(messages.length);
  await validateUIMessages({ messages });
  const page = await both[draw(2)].page();
  await page.say("end");
  expect([page.texts.at(-1), ...both.flatMap(({ errors }) => errors)]).toEqual(["re end"]);

  const payments = both.flatMap((server) => server.payments);
  expect(new Set(payments).size).toBe(payments.length);
  const calls = messages.flatMap(({ parts }) => parts).filter(({ type }) => type === "tool-pay");
  for (const { toolCallId, output } of calls) expect(output === "paid").toBe(payments.includes(toolCallId));
  if (!replaces) {
    expect(calls.filter(({ output }) => output)).toHaveLength(payments.length);
    expect(page.texts.filter((text) => said.includes(text)).sort()).toEqual(said.sort());
  }
});
