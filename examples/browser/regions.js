// Starts two linked nodes, and a web server for an example's page.
//
// It runs REJOIN_PROGRAM, or else the program in build/release/bin, or else `rejoin` from the PATH.
import { spawn } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const local = (path) => fileURLToPath(new URL(path, import.meta.url));
const built = local("../../build/release/bin/rejoin");
const program = process.env.REJOIN_PROGRAM ?? (existsSync(built) ? built : "rejoin");
const library = local("../../typescript/dist");
export const tokens = { read: randomUUID(), write: randomUUID(), operate: randomUUID() };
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

function servePage(page, { url }, response) {
  const module = /^\/rejoin(\/[a-z/]+\.js)$/.exec(url)?.[1];
  const file = module ? library + module : { "/": join(page, "index.html"), "/page.js": join(page, "page.js") }[url];
  if (!file || !existsSync(file)) return response.writeHead(404).end();
  response.writeHead(200, { "Content-Type": url === "/" ? "text/html" : "text/javascript" }).end(readFileSync(file));
}

async function startNode(name, space, origin) {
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
    name = "${space}"
    [http]
    listen = "${address}"
    origins = ["${origin}"]
    ${rules.join("\n")}`,
  );
  const node = spawn(program, ["node", "--config", config], { stdio: ["ignore", "ignore", "pipe"], detached: true });
  let log = "";
  node.stderr.on("data", (text) => (log = (log + text).slice(-2000)));
  node.on("error", () => fail(`cannot run ${program}; build it with scripts/build, or set REJOIN_PROGRAM`));
  node.on("exit", () => node.killed || fail(`${log}the node ${name} has stopped`));
  processes.push(node);
  const url = `http://${address}`;
  const kill = () => (node.kill("SIGKILL"), once(node, "exit"));
  return { name, url, kill, client: connect(url, { token: tokens.operate, retryForMs: 60_000 }) };
}

if (!existsSync(library)) fail("the client is not built; run npm install in the repository's root");
const { connect } = await import("rejoin");

/** `page` is a folder, relative to this file, with an index.html and a page.js. */
export async function startRegions(page, space) {
  const origin = `http://${(await listen((request, response) => servePage(local(page), request, response)))[1]}`;
  const frankfurt = await startNode("frankfurt", space, origin);
  const virginia = await startNode("virginia", space, origin);
  const endpoint = (await virginia.client.call("status", {})).listen;
  await frankfurt.client.call("connect", { peer: virginia.name, endpoint });
  return { origin, frankfurt, virginia };
}
