// The client in the real Node.js, Deno and workerd, the runtime of Cloudflare Workers.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { root, token } from "../support/node.js";
import { Regions } from "../support/regions.js";

const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const tool = (name) => join(root, "typescript/node_modules/.bin", name);
const workerdConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = [
  (name = "main", worker = (modules = [(name = "main", esModule = embed "main.mjs")], compatibilityDate = "2026-01-01")),
  (name = "internet", network = (allow = ["127.0.0.1/32"])),
]);`;
const runtimes = {
  "Node.js": { command: [process.execPath, "main.mjs"], start: "await main();" },
  Deno: { command: [tool("deno"), "run", "--no-remote", "--allow-net=127.0.0.1", "main.mjs"], start: "await main();" },
  workerd: { command: [tool("workerd"), "test", "config.capnp"], start: "export default { test: main };" },
};

async function runScenario({ command: [program, ...words], start }, settings) {
  const cwd = mkdtempSync(join(tmpdir(), "rejoin-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const contents = `import { scenario } from "../support/scenario.js";
    const main = async () => console.log(JSON.stringify(await scenario(${JSON.stringify(settings)})));
    ${start}`;
  const stdin = { contents, resolveDir: import.meta.dirname };
  await build({ stdin, bundle: true, format: "esm", outfile: join(cwd, "main.mjs") });
  writeFileSync(join(cwd, "config.capnp"), workerdConfig);
  const env = { PATH: process.env.PATH, DENO_DIR: cwd, DENO_NO_UPDATE_CHECK: "1" };
  return JSON.parse((await promisify(execFile)(program, words, { cwd, env })).stdout);
}

async function startControl(regions) {
  const requests = [];
  const server = createServer(async ({ url, headers }, response) => {
    if (url.startsWith("/kill/")) {
      await regions.settle().catch(() => {}); // fails once a node is down
      await regions[url.at(-1)].kill();
    } else {
      requests.push(`${url} ${headers["user-agent"]}`);
      if (url.startsWith("/moved/")) response.writeHead(307, { Location: "/elsewhere" });
    }
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { control: `http://127.0.0.1:${server.address().port}`, requests };
}

test.each(Object.keys(runtimes))("in %s, a client fails over, names itself and follows no redirect", async (name) => {
  const regions = await Regions.start();
  onTestFinished(() => regions.remove());
  await regions.spaces({}, "s");
  const { control, requests } = await startControl(regions);
  const urls = [regions.a.url, regions.b.url];
  const { userAgents, ...results } = await runScenario(runtimes[name], { urls, control, token });
  expect(results).toEqual({
    attachment: "ticket",
    writeAfterKill: "succeeded",
    count: 2,
    watched: "window",
    redirected: expect.stringMatching(/^Unavailable: .*redirect, which the client does not follow/),
    pastRedirect: 2,
    writeWithoutNodes: expect.stringMatching(/^Unavailable: /),
  });
  const userAgent = `rejoin-typescript/${version}`;
  expect(requests).toEqual([`/moved/v1/hello ${userAgent}`, `/moved/v1/read ${userAgent}`]);
  expect(Object.keys(userAgents)).toEqual(expect.arrayContaining(["hello", "open", "apply", "read", "watch"]));
  expect(new Set(Object.values(userAgents))).toEqual(new Set([userAgent]));
});
