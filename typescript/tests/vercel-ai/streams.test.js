import { setTimeout } from "node:timers/promises";
import { connect } from "rejoin";
import { expect, onTestFinished, test } from "vitest";
import { gate, Server } from "../support/chats.js";
import { startNginx } from "../support/nginx.js";
import { token, waitUntil } from "../support/node.js";
import { Regions, useRegions } from "../support/regions.js";

const regions = useRegions();
const servers = async (options) => (await regions.spaces()).map((space) => new Server(space, options));
const stores = (server, text) => waitUntil(async () => (await server.texts()).includes(text), text);

test("an answer outlives its page, and a page on another node resumes it", async () => {
  const [a, b] = await servers();
  const rest = gate();
  a.script = () => ["one ", rest, "two"];
  const first = await a.page();
  void first.say("hi");
  await stores(b, "one ");
  await first.stop();
  const second = await b.page();
  const resumed = second.resumeStream();
  await waitUntil(() => second.status === "streaming");
  rest.open();
  await resumed;
  expect([second.texts, second.status]).toEqual([["hi", "one two"], "ready"]);
  expect(second.messages).toEqual(await b.chats.messages("trip"));
});

test("a page resumes while an approved tool runs, and keeps the earlier parts of the answer", async () => {
  const [a, b] = await servers();
  const first = await a.page();
  await first.say("search pay");
  a.bank = gate();
  void first.answer();
  await stores(b, "approval-responded");
  const second = await b.page();
  const resumed = second.resumeStream();
  await waitUntil(() => second.status === "streaming");
  a.bank.open();
  await resumed;
  expect([second.texts, second.error]).toEqual([["search pay", "found", "paid", "done"], undefined]);
});

test("a stop on another node aborts a silent model, and ends all streams", async () => {
  const [a, b] = await servers();
  a.script = () => ["one ", gate(), "two"];
  const first = await a.page();
  const sent = first.say("hi");
  await stores(b, "one ");
  const second = await b.page();
  const resumed = second.resumeStream();
  await b.chats.stop("trip");
  await Promise.all([sent, resumed]);
  expect([a.signals[0].aborted, first.status, second.status]).toEqual([true, "ready", "ready"]);
  expect((await b.chats.resume("trip")).status).toBe(204);
  await second.say("next");
  expect([await b.texts(), a.errors, b.errors]).toEqual([["hi", "one ", "next", "re next"], [], []]);
});

test("a stop ends an answer whose source ignores it", async () => {
  const [a] = await servers();
  const call = { type: "tool-input-available", toolCallId: "c", toolName: "search", input: {} };
  a.generate = () => new ReadableStream({ start: (stream) => stream.enqueue(call), cancel: gate });
  const sent = (await a.page()).say("hi");
  await stores(a, "input-available");
  await a.chats.stop("trip");
  await sent;
  expect(await a.texts()).toEqual(["hi", "unknown"]);
});

test("regenerating stops the answer that it replaces", async () => {
  const [a, b] = await servers();
  a.script = () => ["old", gate()];
  void (await a.page()).say("hi");
  await stores(b, "old");
  await (await b.page()).regenerate();
  await a.idle();
  await regions.settle();
  expect(await a.texts()).toEqual(["hi", "re hi"]);
});

test("an answer whose server falls silent is interrupted, until its real result arrives", async () => {
  const [a, b] = await servers({ leaseMs: 1000 });
  const first = await a.page();
  await first.say("pay");
  a.bank = gate();
  void first.answer();
  await waitUntil(() => a.payments.length);
  await regions.partition();
  await stores(b, "unknown");
  await (await b.page()).say("next");
  a.bank.open();
  await a.idle();
  await regions.heal();
  expect([await b.texts(), b.payments, b.errors]).toEqual([["pay", "paid", "done", "next", "re next"], [], []]);
});

test("a resumed stream fails when its server falls silent", async () => {
  const [a, b] = await servers({ leaseMs: 2000 });
  const rest = gate();
  a.script = () => ["one ", rest];
  void (await a.page()).say("hi");
  await stores(b, "one ");
  const response = await waitUntil(() => b.chats.resume("trip").then((each) => each.ok && each.body && each));
  await regions.partition();
  expect(await response.text()).toMatch(/one .*The answer was interrupted/s);
  rest.open();
  await a.idle();
});

test("a request waits for the previous answer to reach its node", async () => {
  const [a, b] = await servers();
  const page = await a.page();
  await regions.partition();
  await page.say("pay");
  page.server = b;
  await Promise.all([page.answer(), setTimeout(100).then(() => regions.b.admin("link", { peer: "a", up: true }))]);
  expect([page.texts, b.payments.length]).toEqual([["pay", "paid", "done"], 1]);
});

test.each(["a list of URLs", "a load balancer"])(
  "through %s, an answer survives a node that dies with its start",
  async (kind) => {
    const own = await Regions.start();
    onTestFinished(() => own.remove());
    await own.spaces({}, "chats");
    const nginx = kind === "a load balancer" && (await startNginx([own.a, own.b]));
    if (nginx) onTestFinished(nginx.stop);
    const urls = nginx ? nginx.url : [own.a.url, own.b.url];
    const [writer, reader] = [0, 1].map(() => new Server(connect(urls, { token }).space("chats")));
    const rest = gate();
    writer.script = () => ["one ", rest, "two", { call: "pay" }];
    if (!nginx) await own.partition();
    const first = await writer.page();
    const sent = first.say("hi");
    await stores(reader, "one ");
    const second = await reader.page();
    const resumed = second.resumeStream();
    await waitUntil(() => second.status === "streaming");
    await own.a.kill();
    rest.open();
    await Promise.all([sent, resumed]);
    for (const page of [first, second])
      expect([page.texts.sort(), page.error]).toEqual([["approval-requested", "hi", "one two"], undefined]);
    await second.answer();
    const expected = ["hi", "one two", "paid", "done"];
    expect([await reader.texts(), writer.errors, reader.errors]).toEqual([expected, [], []]);

    await own.a.start();
    await own.b.dial(own.a);
    const returned = new Server(await connect(own.a.url, { token }).open("chats"));
    await own.heal();
    expect(await returned.texts()).toEqual(expected);
  },
);
