// Starts two nodes and serves a page for each. Pressing Enter partitions the nodes or reconnects them.
//
// usage: npm install && node examples/browser/serve.js
// It runs REJOIN_PROGRAM, or else the program in build/release/bin, or else `rejoin` from the PATH.
import { spawn } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const local = (path) => fileURLToPath(new URL(path, import.meta.url));
const built = local("../../build/release/bin/rejoin");
const program = process.env.REJOIN_PROGRAM ?? (existsSync(built) ? built : "rejoin");
const library = local("../../typescript/dist");
const tokens = { write: randomUUID(), operate: randomUUID() };
const folder = mkdtempSync(join(tmpdir(), "rejoin-"));
const processes = [];

process.on("exit", () => {
  for (const each of processes) each.kill("SIGKILL");
  rmSync(folder, { recursive: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit());

function fail(message) {
  console.error(message);
  process.exit(1);
}

async function listen(handler) {
  const server = createServer(handler).listen(0, "127.0.0.1");
  await once(server, "listening");
  return [server, `127.0.0.1:${server.address().port}`];
}

function servePage({ url }, response) {
  const module = /^\/rejoin(\/[a-z/]+\.js)$/.exec(url)?.[1];
  const file = module ? library + module : { "/": local("index.html"), "/page.js": local("page.js") }[url];
  if (!file || !existsSync(file)) return response.writeHead(404).end();
  response.writeHead(200, { "Content-Type": url === "/" ? "text/html" : "text/javascript" }).end(readFileSync(file));
}

async function startNode(name, origin) {
  const [probe, address] = await listen();
  await once(probe.close(), "close");
  const rules = Object.entries(tokens).map(([may, token]) => {
    const hash = createHash("sha256").update(token).digest("hex");
    return `[[access]]\nname = "${may}"\nmay = "${may}"\nspaces = ["*"]\ntoken_hash = "sha256:${hash}"`;
  });
  const config = join(folder, `${name}.toml`);
  writeFileSync(
    config,
    `name = "${name}"
    directory = ${JSON.stringify(join(folder, name))}
    listen = "tcp://127.0.0.1:*"
    [[spaces]]
    name = "shopping"
    [http]
    listen = "${address}"
    origins = ["${origin}"]
    ${rules.join("\n")}`,
  );
  const node = spawn(program, ["node", "--config", config], { stdio: ["ignore", "ignore", "pipe"], detached: true });
  let log = "";
  node.stderr.on("data", (text) => (log = (log + text).slice(-2000)));
  node.on("error", () => fail(`cannot run ${program}; build it with scripts/build, or set REJOIN_PROGRAM`));
  node.on("exit", () => fail(`${log}the node ${name} has stopped`));
  processes.push(node);
  const url = `http://${address}`;
  return { name, url, client: connect(url, { token: tokens.operate, retryForMs: 60_000 }) };
}

if (!existsSync(library)) fail("the client is not built; run npm install in the repository's root");
const { connect } = await import("rejoin");
const origin = `http://${(await listen(servePage))[1]}`;
const nodes = [await startNode("frankfurt", origin), await startNode("virginia", origin)];
const [{ client }, peer] = nodes;
await client.call("connect", { peer: peer.name, endpoint: (await peer.client.call("status", {})).listen });

console.log("Open each link in a tab:");
for (const { name, url } of nodes) console.log(`  ${name}: ${origin}/#url=${url}&token=${tokens.write}`);
const keys = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
for (let up = true; ; up = !up) {
  await client.call("link", { peer: peer.name, up });
  console.log(up ? "Connected. Press Enter to partition the nodes." : "Partitioned. Press Enter to reconnect.");
  if ((await keys.next()).done) process.exit();
}
