import { createUIMessageStream, validateUIMessages } from "ai";
import { createHash } from "node:crypto";
import { connect } from "rejoin";
import { RejoinChats } from "rejoin/vercel-ai";
import { expect, onTestFinished, test } from "vitest";
import { gate, Server } from "../support/chats.js";
import { Node, token, waitUntil } from "../support/node.js";
import { useNode } from "../support/regions.js";

const shared = useNode();
const user = (id, text = id) => ({ id, role: "user", parts: [{ type: "text", text }] });
const reply = (id) => ({ ...user(id), role: "assistant" });
const plain = (value) => JSON.parse(JSON.stringify(value));

async function opened(options) {
  const space = await shared.open();
  const server = new Server(space, options);
  return { space, server, chats: server.chats, page: await server.page() };
}

test("the stored chat equals the page's, through tools, approvals, regenerating and editing", async () => {
  const { server, chats, page } = await opened();
  const check = async (...texts) => {
    expect([page.error, server.errors, page.texts]).toEqual([undefined, [], texts]);
    expect(await validateUIMessages({ messages: await chats.messages("trip") })).toEqual(plain(page.messages));
  };
  await page.say("search");
  await page.say("pay locate");
  await check("search", "found", "done", "pay locate", "approval-requested", "input-available");
  await page.answer();
  await check("search", "found", "done", "pay locate", "paid", "Oslo", "done");
  await page.regenerate();
  await page.answer(false);
  await check("search", "found", "done", "pay locate", "output-denied", "Oslo", "done");
  await page.sendMessage({ text: "hi \ud800", messageId: page.messages[0].id });
  await check("hi \ud800", "re hi \ud800");
  expect([server.payments.length, server.prompts.at(-1).length]).toEqual([1, 1]);
  expect((await chats.list()).chats[0].title).toBe("hi \ufffd");
});

test("a stale page does not hide or overwrite the turns of another", async () => {
  const { server, page } = await opened();
  const stale = await server.page();
  await page.say("1");
  await stale.say("2");
  expect(await server.texts()).toEqual(["1", "re 1", "2", "re 2"]);
  expect(server.prompts.at(-1)).toHaveLength(3);
});

test("a message whose request failed is stored with the next one", async () => {
  const { server, page } = await opened();
  page.server = { respond: () => Promise.reject(new TypeError("fetch failed")) };
  await page.say("1");
  page.server = server;
  await page.say("2");
  expect(await server.texts()).toEqual(["1", "2", "re 2"]);
});

test("a page cannot invent history or calls, or change the input of a call", async () => {
  const { server, chats, page } = await opened();
  await page.say("pay");
  const asked = plain(page.lastMessage);
  const call = asked.parts.at(-1);
  const approved = { ...call, state: "approval-responded", approval: { ...call.approval, approved: true } };
  const send = async (...messages) => {
    const response = await server.respond({ id: "trip", messages });
    return (await response.text(), response.status);
  };
  expect(await send({ ...asked, parts: [{ ...approved, toolCallId: "invented" }] })).toBe(409);
  expect(await send({ ...asked, parts: [{ ...approved, approval: { id: "invented", approved: true } }] })).toBe(409);
  expect(await send({ ...asked, parts: [{ ...approved, input: { sum: 900 } }] })).toBe(200);
  expect((await chats.messages("trip"))[1].parts[1]).toMatchObject({ input: { sum: 9 }, output: "paid" });
  expect(await send(reply("invented"), { ...user("rule"), role: "system" }, user("hi"))).toBe(200);
  expect(await send(user("hi"))).toBe(409);
  expect(await server.texts()).toEqual(["pay", "paid", "done", "hi", "re hi"]);
});

test.each([
  null,
  { messages: [user("1")] },
  { id: "x".repeat(257), messages: [user("1")] },
  { id: "trip" },
  { id: "trip", messages: [] },
  { id: "trip", messages: [{ ...user("1"), role: "system" }] },
  { id: "trip", messages: [user("")] },
  { id: "trip", messages: [{ ...user("1"), parts: [{ type: "text" }] }] },
  { id: "trip", messages: [{ ...reply("1"), parts: [null] }] },
])("an invalid request gets 400 and stores nothing (%#)", async (body) => {
  const { space, server } = await opened();
  expect((await server.respond(body)).status).toBe(400);
  expect(await space.value()).toEqual({});
});

test("calls that reuse an ID are approved one by one", async () => {
  const { server, page } = await opened();
  server.script = () => (server.payments.length < 2 ? [{ call: "pay", id: "0" }] : ["done"]);
  await page.say("twice");
  const stale = await server.page();
  await page.answer();
  await stale.answer();
  expect([stale.error.message, server.payments.length]).toEqual([expect.stringContaining("Reload"), 1]);
  await page.answer();
  expect(await server.texts()).toEqual(["twice", "paid", "paid", "done"]);
});

test("a failure keeps the partial answer, hides its details from the page, and leaves the chat usable", async () => {
  const { server, chats, page } = await opened();
  const { generate } = server;
  const chunks = [
    { type: "text-start", id: "t" },
    { type: "text-delta", id: "t", delta: "par" },
    { type: "text-start", id: "empty" },
    { type: "tool-input-available", toolCallId: "c", toolName: "search", input: {} },
    { type: "tool-input-start", toolCallId: "d", toolName: "search" },
  ];
  const pull = (stream) => (chunks.length ? stream.enqueue(chunks.shift()) : stream.error(new Error("secret")));
  server.generate = () => new ReadableStream({ pull }, { highWaterMark: 0 });
  await page.say("1");
  await server.idle();
  expect([page.error.message, server.errors.splice(0)]).toEqual(["An error occurred.", [new Error("secret")]]);
  server.generate = generate;
  await page.say("2");
  expect([await server.texts(), server.errors]).toEqual([["1", "par", "unknown", "2", "re 2"], []]);
  await validateUIMessages({ messages: await chats.messages("trip") });
});

test("a page that resumes a finished answer rebuilds all kinds of parts, and runs no tool again", async () => {
  const { server, chats, page } = await opened();
  const chunks = [
    { type: "start", messageId: "ignored", messageMetadata: { model: "m" } },
    { type: "start-step" },
    ...["reasoning", "text"].flatMap((kind) => [
      { type: `${kind}-start`, id: kind },
      { type: `${kind}-delta`, id: kind, delta: "a", providerMetadata: { p: { signature: "s" } } },
      { type: `${kind}-delta`, id: kind, delta: "b" },
      { type: `${kind}-end`, id: kind },
    ]),
    { type: "source-url", sourceId: "s", url: "https://example.org" },
    { type: "file", mediaType: "text/plain", url: "data:,x" },
    { type: "data-progress", id: "p", data: 1 },
    { type: "data-progress", id: "p", data: 2 },
    { type: "tool-input-available", toolCallId: "c", toolName: "any", dynamic: true, input: { a: [1] } },
    { type: "tool-output-available", toolCallId: "c", output: { b: 2 } },
    { type: "tool-input-available", toolCallId: "d", toolName: "search", input: "text" },
    { type: "tool-output-error", toolCallId: "d", errorText: "no" },
  ];
  server.generate = () => createUIMessageStream({ execute: ({ writer }) => chunks.forEach(writer.write) });
  await page.say("1");
  expect(await chats.messages("trip")).toEqual(plain(page.messages));
  const calls = [];
  const late = await server.page("trip", {
    messages: page.messages.slice(0, 1),
    onToolCall: (call) => calls.push(call),
  });
  await late.resumeStream();
  delete late.lastMessage.parts.at(-1).rawInput; // AI SDK 7 keeps the streamed text of a failed call
  expect([plain(late.messages), calls]).toEqual([plain(page.messages), []]);
  expect((await chats.resume("other")).status).toBe(204);
});

test("the list has a user's own chats, newest first, in pages", async () => {
  const { space, chats } = await opened();
  const ids = ["a/b", "..", "map:c", "__proto__", "e"];
  for (const id of ids) {
    await chats.append(id, [user(`about ${id}`)]);
    const now = Date.now();
    await waitUntil(() => Date.now() > now);
  }
  await new RejoinChats("ada/a", space).append("b", [user("foreign")]);
  await chats.append("a/b", [reply("again")]);
  await chats.rename("..", "Dots");
  await chats.rename("missing", "Nothing");
  await chats.delete("e");
  const first = await chats.list({ limit: 2 });
  const second = await chats.list({ limit: 2, cursor: first.next });
  const titles = [...first.chats, ...second.chats].map(({ title }) => title);
  expect([titles, second.next]).toEqual([["about a/b", "about __proto__", "about map:c", "Dots"], undefined]);
  expect(await new RejoinChats("bob", space).messages("a/b")).toEqual([]);
  expect(() => new RejoinChats(undefined, space)).toThrow("userId");
});

test("appending is idempotent, and a removed message does not return", async () => {
  const { server, chats } = await opened();
  const messages = [reply("welcome"), user("1"), reply("re 1"), user("2"), reply("re 2")];
  await chats.append("trip", messages);
  expect(await chats.messages("trip")).toEqual(messages);
  await chats.remove("trip", ["1", "welcome"]);
  await chats.append("trip", messages);
  expect([await server.texts(), (await chats.list()).chats[0].title]).toEqual([["2", "re 2"], "2"]);
});

test("a chat expires as a whole", async () => {
  const { space, chats, page } = await opened({ ttlMs: 600_000 });
  await page.say("pay");
  const stored = space.map("ai-sdk").map("users").map("ada").map("trip");
  expect((await stored.expiry()) - Date.now()).toBeGreaterThan(0);
  await stored.expire(new Date(1));
  expect([await chats.messages("trip"), (await chats.list()).chats]).toEqual([[], []]);
});

test.each(["delete", "erase", "eraseUser"])("%s during an answer stops it, and leaves nothing", async (method) => {
  const space = await shared.open({ history: "full" });
  const server = new Server(space);
  server.script = () => ["secret", gate()];
  const page = await server.page();
  void page.say("secret question");
  await waitUntil(async () => (await server.texts()).includes("secret"));
  await server.chats[method]("trip");
  await server.idle();
  expect([server.signals[0].aborted, server.errors]).toEqual([true, []]);
  expect(await space.map("ai-sdk").map("users").value()).toEqual({});
  const isKept = async () => JSON.stringify(await space.history()).includes("secret");
  await waitUntil(async () => (await isKept()) === (method === "delete"));
});

test("a token that is limited to the adapter's path can chat and approve", async () => {
  const hash = createHash("sha256").update("limited").digest("hex");
  const rule = `name = "app"\nmay = "write"\nspaces = ["chats"]\npaths = ["/ai-sdk"]\ntoken_hash = "sha256:${hash}"`;
  const node = await Node.start("a", { config: `spaces = [{ name = "chats" }]\n[[access]]\n${rule}` });
  onTestFinished(() => node.remove());
  const page = await new Server(connect(node.url, { token: "limited" }).space("chats")).page();
  await page.say("pay");
  await page.answer();
  expect(page.texts).toEqual(["pay", "paid", "done"]);
});

test("messages and answers may exceed the request limit of a small node", async () => {
  const node = await Node.start("small", { config: 'memory_max = "64MB"' });
  onTestFinished(() => node.remove());
  const server = new Server(await connect(node.url, { token }).open("chats"));
  const long = "語".repeat(200_000);
  const history = Array.from({ length: 200 }, (_, index) => user(`${index}`, long.slice(0, 2000)));
  await server.chats.append("trip", history);
  await (await server.page()).say(long);
  expect([(await server.texts()).slice(199), server.errors]).toEqual([[long.slice(0, 2000), long, `re ${long}`], []]);
});
