// Uses the package of release 0.2.0. Frozen: it must compile and pass with every later release.
//
// `program ROUND` checks what the earlier rounds stored in the node at REJOIN_URL, and stores more. The rounds can run
// with different releases of the package.
import assert from "node:assert/strict";
import { type BaseMessage, HumanMessage } from "@langchain/core/messages";
import { Command, interrupt, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { Conflict, connect, embedding, path, RejoinError, type Space, Unauthorized, type Value } from "rejoin";
import { autoMerge, merge, RejoinSaver, RejoinStore } from "rejoin/langgraph";
import { RejoinSession } from "rejoin/openai-agents";

const round = Number(process.argv[2]);
const earlier = Array.from({ length: round }, (_, number) => `round ${number}`);
const now = `round ${round}`;
const padding = " ".repeat(20_000); // is stored as an attachment
const options = { ttlMs: 36_000_000, offloadAbove: 16_384 };

async function dataTypes(space: Space): Promise<void> {
  const user: Value = { name: "ada", photo: new Uint8Array([0]), big: 2n ** 70n };
  const changes = await space.register("seat").watch();
  const receipt = await space.transaction((t) => {
    void t.map("user").put(user);
    void t.register("seat").put("aisle");
    void t.counter("calls").add(2);
    void t.boundedCounter("stock").add(5);
    void t.flag("on", "off").put(true);
    void t.set("tags", "remove").add("a");
    void t.list("tasks").push("one");
    void t.log("audit").push("x");
    void t.text("note").append("a fox");
    void t.sortedSet("board").add("ann", 3);
  });
  await space.waitFor(receipt.token);
  for await (const change of changes) {
    assert.deepEqual([change.names, change.value], [["seat"], "aisle"]);
    break;
  }
  await space.boundedCounter("stock").take(2);
  assert.deepEqual(await space.map("user").value(), user);
  assert.deepEqual(await space.read(space.counter("calls"), space.boundedCounter("stock")), [2, 3]);
  assert.equal(await space.sortedSet("board").score("ann"), 3);
  await space.map("user").expire(options.ttlMs);
  assert.ok(await space.map("user").expiry());
  await space.register("seat").put("window");
  assert.equal(await space.register("seat").at(receipt), "aisle");
  const unmet = space.transaction((t) => {
    t.register("seat").expect(undefined);
    void t.register("seat").put("middle");
  });
  await assert.rejects(unmet, (error) => error instanceof Conflict && error instanceof RejoinError);
  await assert.rejects(connect(process.env.REJOIN_URL, { token: "wrong" }).call("hello", {}), Unauthorized);
}

async function searchAndAttachments(space: Space): Promise<void> {
  const notes = space.index("notes");
  await notes.create({ path: "/notes/*", text: ["/title"], vector: { path: "/embedding", dimensions: 2 } });
  const file = await space.attachments.add(new Blob([now]));
  await space
    .map("notes")
    .get(now)
    .put({ title: "Printer manual", embedding: embedding([1, round]), file });
  const { hits } = await notes.search({ text: "printers", vector: [1, 0], select: "/file" });
  const files = await Promise.all(hits.map((hit) => space.attachments.read(hit.value as string)));
  assert.deepEqual(
    files.map((bytes) => new TextDecoder().decode(bytes)),
    [...earlier, now],
  );
  assert.equal(hits[0]?.path, path("notes", "round 0"));
}

async function langGraph(space: Space): Promise<void> {
  const checkpointer = new RejoinSaver(space, options);
  const builder = new StateGraph(MessagesAnnotation)
    .addNode("model", ({ messages }) => {
      const content = messages.at(-1)?.content === "pay" ? interrupt<string, string>("approve?") : "ok";
      return { messages: [{ role: "assistant", content }] };
    })
    .addEdge(START, "model");
  const graph = autoMerge(builder.compile({ checkpointer }), { resumeOnce: true, resumeTimeoutMs: 60_000 });
  const thread = (name: string) => ({ configurable: { thread_id: name } });
  const texts = (messages: BaseMessage[]) => messages.map((message) => message.text.trim());

  const { messages } = await graph.invoke({ messages: [new HumanMessage(now + padding)] }, thread("chat"));
  assert.deepEqual(
    texts(messages),
    [...earlier, now].flatMap((said) => [said, "ok"]),
  );
  assert.deepEqual((await merge(graph, thread("chat"))).unjoined, []);
  await graph.invoke({ messages: [new HumanMessage("pay")] }, thread(now));
  for (const paused of earlier.slice(-1)) {
    const resumed = await graph.invoke(new Command({ resume: "paid" }), thread(paused));
    assert.deepEqual(texts(resumed.messages), ["pay", "paid"]);
  }

  const store = new RejoinStore(space, options);
  await store.put(["users", "ada"], now, { round });
  const found = await store.search(["users"], { filter: { round: { $lt: round } } });
  assert.deepEqual(found.map((item) => item.key).sort(), earlier);
}

async function openAiSession(space: Space): Promise<void> {
  const session = new RejoinSession("chat", space, options);
  const itemOf = (said: string) => ({ role: "user" as const, content: said + padding });
  assert.deepEqual(await session.getItems(), earlier.map(itemOf));
  await session.addItems([itemOf(now), itemOf("mistake")]);
  assert.deepEqual(await session.popItem(), itemOf("mistake"));
}

const client = connect(undefined, { retryForMs: 60_000, timeoutMs: 60_000, fetch });
await dataTypes(await client.open(`types-${round}`, { history: "full" }));
await searchAndAttachments(await client.open("library"));
await langGraph(await client.open("threads"));
await openAiSession(await client.open("sessions"));
