// Runs program.ts with the package of release 0.2.0 and with this one.
import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { onTestFinished, test } from "vitest";
import { Node, root, token } from "../support/node.js";

const release = "f1240960";
const modules = join(root, "typescript/node_modules");
const hasHistory = spawnSync("git", ["cat-file", "-e", release], { cwd: root }).status === 0;

function run(program, words, variables = {}) {
  const done = promisify(execFile)(program, words, { cwd: root, env: { ...process.env, ...variables } });
  return done.catch((error) => Promise.reject(new Error(error.message + error.stdout)));
}

async function bundle(checkout, outfile) {
  const source = join(checkout, "typescript/src");
  const paths = { rejoin: [join(source, "index.ts")], "rejoin/*": [join(source, "*/index.ts")] };
  await build({
    entryPoints: [join(import.meta.dirname, "program.ts")],
    tsconfigRaw: { compilerOptions: { target: "es2023", baseUrl: source, paths } },
    external: ["@langchain/*", "@openai/*"],
    bundle: true,
    format: "esm",
    platform: "node",
    outfile,
  });
  return outfile;
}

test("a program of release 0.2.0 has no type errors", async () => {
  await run(join(modules, ".bin/tsc"), ["--project", import.meta.dirname]);
});

test.skipIf(!hasHistory)("each release reads and continues what the other one stored", async () => {
  const folder = mkdtempSync(join(tmpdir(), "rejoin-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const archive = join(folder, "release.tar");
  await run("git", ["archive", "--output", archive, release, "typescript/src"]);
  await run("tar", ["-xf", archive, "-C", folder]);
  symlinkSync(modules, join(folder, "node_modules"));
  const released = await bundle(folder, join(folder, "released.mjs"));
  const current = await bundle(root, join(folder, "current.mjs"));

  const node = await Node.start("a");
  onTestFinished(() => node.remove());
  for (const [round, program] of [released, current, released].entries()) {
    await run(process.execPath, [program, String(round)], { REJOIN_URL: node.url, REJOIN_TOKEN: token });
  }
});
