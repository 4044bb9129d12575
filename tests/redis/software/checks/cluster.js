// The nodes `a` and `b` that test_software.py has started.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createConnection } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";

// LOCAL_A and LOCAL_B name a database with local rules.
export const { URL_A: A, URL_B: B, LOCAL_URL_A: LOCAL_A, LOCAL_URL_B: LOCAL_B } = process.env;
assert.ok(A && B && LOCAL_A && LOCAL_B, "test_software.py sets the URLs");
const PATIENCE_MS = 120_000;

/** Returns a client that is closed when the test `t` ends. */
export function connect(t, url) {
  const client = new Redis(url);
  t.after(() => client.disconnect());
  return client;
}

export async function waitUntil(holds, what) {
  const end = Date.now() + PATIENCE_MS;
  while (!(await holds())) {
    assert.ok(Date.now() < end, `waited in vain for ${what}`);
    await sleep(20);
  }
}

/** Resolves when each node has the writes of the other. */
export async function synchronize() {
  for (const url of [A, B, LOCAL_A, LOCAL_B]) {
    const client = new Redis(url);
    const replies = await client.pipeline().set("sync", "").del("sync").wait(1, PATIENCE_MS).exec();
    client.disconnect();
    assert.deepEqual(replies.at(-1), [null, 1]);
  }
}

async function setLink(up) {
  const admin = createConnection(process.env.ADMIN_SOCKET_A);
  admin.write(`${JSON.stringify({ command: "link", peer: "b", up })}\n`);
  const [line] = await once(createInterface(admin), "line");
  admin.destroy();
  assert.ok(JSON.parse(line).ok, line);
}

/** Makes the commands of `block` on `a` concurrent with those on `b`, and merges them after it. */
export async function partition(block) {
  await synchronize();
  await setLink(false);
  try {
    await block();
  } finally {
    await setLink(true);
  }
  await synchronize();
}
