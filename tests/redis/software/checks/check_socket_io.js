import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { createAdapter } from "@socket.io/redis-adapter";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { A, B, connect, partition, waitUntil } from "./cluster.js";

const TIMEOUT_MS = 60_000;

// The adapter never clears the timer of a broadcast with acknowledgements, which would delay the exit by TIMEOUT_MS.
const { setTimeout } = globalThis;
globalThis.setTimeout = (...parameters) => setTimeout(...parameters).unref();

/** Starts a server on the node at `url`, with one client in the room "lobby". */
async function serve(t, url) {
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const adapter = createAdapter(connect(t, url), connect(t, url), { key: t.name, requestsTimeout: TIMEOUT_MS });
  const server = new Server(http, { adapter });
  server.on("connection", (socket) => socket.join("lobby"));
  const client = io(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
  t.after(() => {
    client.close();
    http.close();
  });
  await once(client, "connect");
  return { server, client };
}

function counts(count, ...sides) {
  const adapters = sides.map((side) => side.server.of("/").adapter);
  return Promise.all(
    adapters.map((adapter) => waitUntil(async () => (await adapter.serverCount()) === count, `${count} servers`)),
  );
}

async function socketIds(side) {
  return (await side.server.in("lobby").fetchSockets()).map((socket) => socket.id).sort();
}

test("every node reaches the sockets of the other", async (t) => {
  const [a, b] = [await serve(t, A), await serve(t, B)];
  await counts(2, a, b);
  for (const side of [a, b]) assert.deepEqual(await socketIds(side), [a.client.id, b.client.id].sort());

  a.client.on("question", (text, reply) => reply(`${text} a`));
  b.client.on("question", (text, reply) => reply(`${text} b`));
  const answers = await a.server.to("lobby").timeout(TIMEOUT_MS).emitWithAck("question", "from");
  assert.deepEqual(answers.sort(), ["from a", "from b"]);

  a.server.on("load", (reply) => reply(7));
  assert.deepEqual(await b.server.serverSideEmitWithAck("load"), [7]);

  a.server.in(b.client.id).disconnectSockets();
  await waitUntil(() => b.client.disconnected, "the disconnection");
  assert.deepEqual(await socketIds(a), [a.client.id]);
});

test("fetchSockets omits an unreachable node until it is back", async (t) => {
  const [a, b] = [await serve(t, A), await serve(t, B)];
  await counts(2, a, b);
  await partition(async () => {
    await counts(1, a);
    assert.deepEqual(await socketIds(a), [a.client.id]);
  });
  await counts(2, a, b);
  assert.deepEqual(await socketIds(a), [a.client.id, b.client.id].sort());
});
