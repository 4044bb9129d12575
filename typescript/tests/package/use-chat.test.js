// Builds the application of docs/how-to/vercel-ai.md with the page's own commands, and follows its steps in Chromium.
import { execFileSync, spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { chromium } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../support/nginx.js";
import { program, root, waitUntil } from "../support/node.js";

const modules = join(root, "typescript/node_modules");

/** Links the dependencies instead of running the guide's first block. install.test.js covers the installation. */
function newProject(guide) {
  const project = mkdtempSync(join(tmpdir(), "rejoin-"));
  onTestFinished(() => rmSync(project, { recursive: true, maxRetries: 10 }));
  mkdirSync(join(project, "node_modules"));
  for (const name of readdirSync(modules)) symlinkSync(join(modules, name), join(project, "node_modules", name));
  for (const part of ["package.json", "typescript/dist"]) {
    cpSync(join(root, part), join(project, "node_modules/rejoin", part), { recursive: true });
  }
  for (const [, source, name] of guide.matchAll(/^```ts\n(\/\/ (\S+)\n.*?)^```/gms))
    writeFileSync(join(project, name), source);
  return project;
}

test("the guide's page survives reloads and the loss of its node, stops, and approves once", async () => {
  let guide = readFileSync(join(root, "docs/how-to/vercel-ai.md"), "utf8");
  for (const port of [7000, 7001, 7080, 7081, 3000])
    guide = guide.replaceAll(new RegExp(`(?<=: ?)${port}\\b`, "g"), await freePort());
  const cwd = newProject(guide);
  const checks =
    "--noEmit --strict --skipLibCheck --jsx react-jsx --module preserve --target esnext server.ts page.tsx";
  execFileSync(join(modules, ".bin/tsc"), checks.split(" "), { cwd, stdio: "inherit" });

  const shell = spawn("bash", ["-e"], {
    cwd,
    detached: true,
    env: { ...process.env, PATH: `${dirname(program)}:${process.env.PATH}` },
  });
  onTestFinished(() => process.kill(-shell.pid, "SIGKILL"));
  let output = "";
  for (const stream of [shell.stdout, shell.stderr]) stream.on("data", (text) => (output += text));
  const printed = (pattern) => expect.poll(() => output, { timeout: 120_000 }).toMatch(pattern);
  for (const [, commands] of [...guide.matchAll(/^```bash\n(.*?)^```/gms)].slice(1))
    shell.stdin.write(`{\n${commands}} </dev/null\n`);
  await printed(/^http:\S+$/m);

  const browser = await chromium.launch({
    executablePath: execFileSync("which", ["chromium"], { encoding: "utf8" }).trim(),
  });
  onTestFinished(() => browser.close());
  const window = await browser.newContext();
  window.setDefaultTimeout(120_000);
  const errors = [];
  window.on("weberror", (error) => errors.push(error.error()));
  const tab = await window.newPage();
  const send = async (text) => {
    await tab.getByLabel("Message").fill(text);
    await tab.getByRole("button", { name: "Send" }).click();
  };
  const hasStatus = (tab, text) => tab.getByRole("status").getByText(text).waitFor();
  /** Checks that the page has one answer, with no number missing or repeated, and returns the last number. */
  const count = async () => {
    const [question, answer, ...others] = await tab.locator("p").allTextContents();
    const numbers = answer?.match(/\d+/g)?.map(Number) ?? [];
    expect([question ?? "user: 5000", numbers, others]).toEqual([
      "user: 5000",
      numbers.map((_, index) => index + 1),
      [],
    ]);
    return numbers.length;
  };
  let seen = 0;
  const continues = async () => {
    await hasStatus(tab, "streaming");
    const goal = Math.max(seen, await count()) + 3;
    await waitUntil(async () => (seen = await count()) >= goal, `the number ${goal}`);
  };

  await tab.goto(/^http:\S+$/m.exec(output)[0]);
  await send("5000");
  await continues();
  await tab.reload();
  await continues();
  shell.stdin.write("kill -9 $node_a; wait $node_a || echo killed\n");
  await printed(/^killed$/m);
  await continues();
  await tab.reload();
  await continues();

  await tab.getByRole("button", { name: "Stop" }).click();
  const resumption = tab.url().replace("/?chat=", "/api/chat/") + "/stream";
  await waitUntil(async () => (await fetch(resumption, { method: "HEAD" })).status === 204, "the stop");
  await tab.reload();
  await tab.getByRole("link", { name: "5000" }).waitFor();
  expect(await count()).toBeGreaterThanOrEqual(seen);

  await send("refund");
  await tab.getByRole("button", { name: "Approve" }).waitFor();
  await hasStatus(tab, "ready");
  const second = await window.newPage();
  await Promise.all([
    second.waitForEvent("requestfinished", (request) => request.url() === resumption),
    second.goto(tab.url()),
  ]);
  await tab.getByRole("button", { name: "Approve" }).click();
  await tab.getByText("[tool-refund: output-available] Done.").waitFor();
  await second.getByRole("button", { name: "Approve" }).click();
  await hasStatus(second, "The chat has changed");
  expect([output.match(/refunded order 7/g).length, errors]).toEqual([1, []]);
});
