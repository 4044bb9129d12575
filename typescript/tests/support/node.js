// Real nodes on loopback, for the tests, the benchmark and the type generator.
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../../..", import.meta.url));
export const program = process.env.REJOIN_PROGRAM ?? join(root, "build/release/bin/rejoin");
/** May do everything. */
export const token = "operator-token";
/** May read and write. */
export const writerToken = "writer-token";
export const readerToken = "reader-token";

const patienceMs = 120_000;

export async function waitUntil(holds, what = "the condition") {
  for (const end = Date.now() + patienceMs; Date.now() < end; await setTimeout(20)) {
    const found = await holds();
    if (found) return found;
  }
  throw new Error(`timed out waiting for ${what}`);
}

function rule(name, may, secret) {
  const hash = createHash("sha256").update(secret).digest("hex");
  return `[[access]]\nname = "${name}"\nmay = "${may}"\nspaces = ["*"]\ntoken_hash = "sha256:${hash}"\n`;
}

export class Node {
  listen = "tcp://127.0.0.1:*";
  url = "http://127.0.0.1:0";

  /** `config` is TOML for further tables, and `http` for further keys of [http]. The data is in `folder`/state. */
  static async start(name, { config = "", http = "", folder, variables } = {}) {
    folder ??= mkdtempSync(join(tmpdir(), "rejoin-"));
    return Object.assign(new Node(), { name, folder, config, http, variables }).start();
  }

  /** Starts the process again, on the same ports. */
  async start() {
    const file = join(this.folder, "node.toml");
    writeFileSync(
      file,
      `name = "${this.name}"\ndirectory = "${this.folder}/state"\nlisten = "${this.listen}"\n` +
        `exchange_interval_ms = 50\nidle_interval_ms = 1\n${this.config}\n` +
        `[http]\nlisten = "${this.url.replace("http://", "")}"\n${this.http}\n` +
        rule("operator", "operate", token) +
        rule("writer", "write", writerToken) +
        rule("reader", "read", readerToken),
    );
    const logFile = join(this.folder, "node.log");
    const log = openSync(logFile, "a");
    const env = { ...process.env, ...this.variables };
    this.process = spawn(program, ["node", "--config", file], { env, stdio: ["ignore", log, log] });
    closeSync(log);
    await once(this.process, "spawn");
    const status = await waitUntil(() => {
      if (this.process.exitCode !== null) throw new Error(readFileSync(logFile, "utf8"));
      return this.admin("status").catch(() => undefined);
    }, `the start of ${this.name}`);
    this.listen = status.listen;
    this.url = status.http.replace(/\/$/, "");
    return this;
  }

  async kill() {
    if (this.process.kill("SIGKILL")) await once(this.process, "exit");
  }

  async remove() {
    await this.kill();
    rmSync(this.folder, { recursive: true });
  }

  /** Sends a command to the admin socket, independently of the client under test. */
  async admin(command, fields = {}) {
    const socket = connect(join(this.folder, "state/admin.sock"));
    try {
      await once(socket, "connect");
      socket.write(JSON.stringify({ command, ...fields }) + "\n");
      for await (const line of createInterface(socket)) {
        const response = JSON.parse(line);
        if (response.ok) return response;
        throw new Error(`${command}: ${line}`);
      }
      throw new Error(`${command}: no response`);
    } finally {
      socket.destroy();
    }
  }

  dial(other) {
    return this.admin("connect", { peer: other.name, endpoint: other.listen });
  }
}
