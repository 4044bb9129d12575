import { createHash, randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { emptyCheckpoint } from "@langchain/langgraph-checkpoint";
import { connect, Timeout } from "rejoin";
import { RejoinSaver, RejoinStore } from "rejoin/langgraph";
import { RejoinSession } from "rejoin/openai-agents";
import { expect, onTestFinished, test } from "vitest";
import { thread } from "../support/graphs.js";
import { startNginx } from "../support/nginx.js";
import { Node, token } from "../support/node.js";
import { Regions, useRegions } from "../support/regions.js";

const regions = useRegions();
const content = randomBytes(2_000_000);
const hashOf = (bytes) => createHash("sha256").update(bytes).digest("hex");
const attachmentCount = async (space) => (await space.map("rejoin.attachments").names()).length;

test.each([
  ["bytes", (bytes) => bytes],
  ["a Blob", (bytes) => new Blob([bytes])],
  ["a web stream", (bytes) => new Blob([bytes]).stream()],
  ["a Node stream", (bytes) => Readable.from([bytes.subarray(0, 1), bytes.subarray(1)])],
])("content from %s is read on another node", async (_, wrap) => {
  const [a, b] = await regions.spaces();
  for (const size of [0, 720 << 10, content.length]) {
    const bytes = content.subarray(0, size);
    let done;
    const reference = await a.attachments.add(wrap(bytes), { peers: 1, onProgress: (count) => (done = count) });
    expect([hashOf(await b.attachments.read(reference)), done]).toEqual([hashOf(bytes), size]);
    expect(await b.attachments.status(reference)).toMatchObject({ sha256: hashOf(bytes), size, complete: true });
  }
});

test("a range is read, and bad input is refused", async () => {
  const [{ attachments }] = await regions.spaces();
  const reference = await attachments.add(content);
  const part = await attachments.read(reference, { offset: 5, length: 1_500_000 });
  expect(hashOf(part)).toBe(hashOf(content.subarray(5, 1_500_005)));
  expect(await attachments.read(reference, { offset: content.length - 1, length: 10 })).toHaveLength(1);
  await expect(attachments.add("text")).rejects.toThrow(/expected a Uint8Array/);
  await expect(attachments.add(Readable.from(["text"]))).rejects.toThrow(/stream of bytes/);
  await expect(attachments.read("text")).rejects.toThrow(/not an attachment reference/);
});

test("during a partition, waiting for a peer times out", async () => {
  const [a] = await regions.spaces();
  await regions.partition();
  await expect(a.attachments.add(content, { peers: 1, timeoutMs: 50 })).rejects.toThrow(Timeout);
});

test("an upload starts again when its node dies", async () => {
  const own = await Regions.start();
  onTestFinished(() => own.remove());
  const [{ name }] = await own.spaces();
  const { attachments } = connect([own.a.url, own.b.url], { token }).space(name);
  const reference = await attachments.add(content, { onProgress: () => own.a.process.kill("SIGKILL") });
  expect(hashOf(await attachments.read(reference))).toBe(hashOf(content));
});

test("an upload fits its parts to a small node", async () => {
  const node = await Node.start("small", { config: 'memory_max = "64MB"' });
  onTestFinished(() => node.remove());
  const { attachments } = await connect(node.url, { token }).open("s");
  expect(hashOf(await attachments.read(await attachments.add(content)))).toBe(hashOf(content));
});

/** Writes the text through each adapter, and checks that each reads it from the other space. */
async function expectAdaptersStore(text, writing, reading, options) {
  const checkpoint = { ...emptyCheckpoint(), channel_values: { text }, channel_versions: { text: 1 } };
  await new RejoinSaver(writing, options).put(thread, checkpoint, {}, { text: 1 });
  await new RejoinStore(writing, options).put(["n"], "k", { text });
  await new RejoinSession("s", writing, options).addItems([{ role: "user", content: text }]);
  await regions.settle();
  const store = new RejoinStore(reading);
  const read = [
    (await new RejoinSaver(reading).get(thread)).channel_values.text,
    (await store.get(["n"], "k")).value.text,
    (await store.search(["n"]))[0].value.text,
    (await new RejoinSession("s", reading).popItem()).content,
  ];
  expect(read.map(hashOf)).toEqual(read.map(() => hashOf(text)));
}

test("the adapters store a value that exceeds the request limit", async () => {
  await expectAdaptersStore("é".padEnd(17 << 20, "x"), ...(await regions.spaces()));
});

test("a failed wait for attachments reports the write as committed", async () => {
  const [{ name }] = await regions.spaces();
  const failing = (url, init) => (url.endsWith("/attachment") ? Promise.reject(new Error()) : fetch(url, init));
  const space = connect(regions.a.url, { token, fetch: failing, retryForMs: 0 }).space(name, { wait: 1 });
  const session = new RejoinSession("s", space, { offloadAbove: 20_000 });
  const error = await session.addItems([{ role: "user", content: "x".repeat(50_000) }]).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(Timeout);
  expect(error.response.dot).toBeDefined();
  expect(await session.getItems()).toHaveLength(1);
});

test("behind nginx, the adapters store a value that exceeds its limit", async () => {
  const [{ name }, b] = await regions.spaces();
  const nginx = await startNginx([regions.a, regions.b]);
  onTestFinished(nginx.stop);
  await expectAdaptersStore(content.toString("base64"), connect(nginx.url, { token }).space(name, { wait: 1 }), b);
});

test("the adapters keep a smaller value in the space, unless offloadAbove is set", async () => {
  const [a, b] = await regions.spaces();
  await expectAdaptersStore("x".repeat(50_000), a, b);
  expect(await attachmentCount(a)).toBe(0);
  const [c, d] = await regions.spaces();
  await expectAdaptersStore("x".repeat(50_000), c, d, { offloadAbove: 20_000 });
  expect(await attachmentCount(c)).toBe(3);
});
