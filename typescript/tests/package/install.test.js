// Installs the package outside the checkout as docs/how-to/typescript.md describes, and runs the page's examples.
import { exec } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Node, root, token } from "../support/node.js";

const page = readFileSync(join(root, "docs/how-to/typescript.md"), "utf8");
const examples = [...page.matchAll(/^```ts\n(.*?)^```\n(?:```text\n(.*?)^```)?/gms)];
const [fromGit, fromPack] = [...page.matchAll(/^```bash\n(npm .*?)^```/gms)].map((block) => block[1]);
const modules = join(root, "typescript/node_modules");
let folder;

async function run(cwd, command, variables = {}) {
  const env = { ...process.env, npm_config_prefer_offline: "true", ...variables };
  const done = promisify(exec)(`set -e\n${command.replaceAll("/path/to/rejoin", join(folder, "clone"))}`, { cwd, env });
  return (await done.catch((error) => Promise.reject(new Error(error.message + error.stdout)))).stdout;
}

async function newProject(name, installation) {
  const project = join(folder, name);
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), "{}");
  await run(project, installation);
  expect(readdirSync(join(project, "node_modules")).filter((each) => !each.startsWith("."))).toEqual(["rejoin"]);
  return project;
}

async function runExamples(project, chosen) {
  const node = await Node.start("a");
  try {
    for (const [index, [, source, output = ""]] of chosen.entries()) {
      for (const extension of ["mjs", "mts"]) writeFileSync(join(project, `${index}.${extension}`), source);
      expect(await run(project, `node ${index}.mjs`, { REJOIN_URL: node.url, REJOIN_TOKEN: token })).toBe(output);
    }
  } finally {
    await node.remove();
  }
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "rejoin-"));
  // The working tree, so that the test also covers changes that are not committed.
  const files = await run(root, "git ls-files --cached --others --exclude-standard .gitignore package.json typescript");
  for (const file of files.trim().split("\n")) cpSync(join(root, file), join(folder, "clone", file));
  const identity = "-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false";
  await run(join(folder, "clone"), `git init --quiet; git add .; git ${identity} commit --quiet --message test`);
});

afterAll(() => rmSync(folder, { recursive: true }));

test("from a git URL, it installs without dependencies and runs the first example", async () => {
  await runExamples(await newProject("from-git", fromGit), examples.slice(0, 1));
});

test("from npm pack, it runs all examples, which type-check against its declarations", async () => {
  const project = await newProject("from-pack", fromPack);
  await runExamples(project, examples.slice(0, 1));
  for (const peer of ["@langchain", "@openai", "@types"])
    symlinkSync(join(modules, peer), join(project, "node_modules", peer));
  await runExamples(project, examples);
  writeFileSync(
    join(project, "mistakes.mts"),
    `import { connect } from "rejoin";
    const space = connect().space("s");
    // @ts-expect-error: no such command
    await space.call("nope", {});
    // @ts-expect-error: a field is missing
    await space.apply([{ op: "put", path: "/x" }]);
    // @ts-expect-error: a counter holds numbers
    await space.counter("n").add("1");
    // @ts-expect-error: only a transaction has conditions
    space.get("x").expect(1);`,
  );
  await run(project, `${modules}/.bin/tsc --noEmit --strict --skipLibCheck --types node --module nodenext *.mts`);
});

test("the client is smaller than 20 kB gzipped, even if it is not minified", async () => {
  const options = { entryPoints: [join(root, "typescript/src/index.ts")], bundle: true, format: "esm", write: false };
  const [plain, minified] = await Promise.all([false, true].map((minify) => build({ ...options, minify })));
  const [plainBytes, minifiedBytes] = [plain, minified].map((each) => gzipSync(each.outputFiles[0].contents).length);
  console.info(`gzipped: ${plainBytes} bytes, minified: ${minifiedBytes} bytes`);
  expect(plainBytes).toBeLessThan(20_000);
});

test("the package has the node's version, and the lock file names no registry", () => {
  const version = /^ {2}VERSION ([\d.]+)$/m.exec(readFileSync(join(root, "CMakeLists.txt"), "utf8"))[1];
  expect(JSON.parse(readFileSync(join(root, "package.json"), "utf8")).version).toBe(version);
  expect(readFileSync(join(root, "typescript/package-lock.json"), "utf8")).not.toContain('"resolved"');
});
