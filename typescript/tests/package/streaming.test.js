import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { program, root, waitUntil } from "../support/node.js";

const days = (count) =>
  Array.from({ length: count }, (_, i) => `Day ${i + 1}: take the morning train 🚆 and walk along the river.\n`);

test("a browser continues an answer after a reload, and in another region when its node is killed", async () => {
  const env = { ...process.env, REJOIN_PROGRAM: program };
  const script = join(root, "examples/browser/streaming/serve.js");
  const example = spawn("node", [script], { env, stdio: ["pipe", "pipe", "inherit"] });
  onTestFinished(() => example.kill() && once(example, "exit"));
  let output = "";
  example.stdout.on("data", (text) => (output += text));
  const pressEnter = async (purpose) => {
    await waitUntil(() => output.includes(`Press Enter to ${purpose}`), purpose);
    example.stdin.write("\n");
  };

  const executablePath = execFileSync("which", ["chromium"], { encoding: "utf8" }).trim();
  const browser = await chromium.launch({ executablePath });
  onTestFinished(() => browser.close());
  const tab = await browser.newPage();
  tab.setDefaultTimeout(120_000);
  const watches = [];
  tab.on("response", (response) => {
    if (response.url().endsWith("/v1/watch") && response.request().method() === "POST" && response.ok())
      watches.push([new URL(response.url()).origin, parseInt(response.request().postDataJSON().position)]);
  });
  const shows = (lines) =>
    expect.poll(() => tab.locator("article").textContent(), { timeout: 120_000 }).toBe(lines.join(""));

  const link = await waitUntil(() => /Open (\S+)\n/.exec(output)?.[1], "the example's link");
  const [virginia, frankfurt] = new URLSearchParams(new URL(link).hash.slice(1)).get("urls").split(",");
  await tab.goto(link);
  await tab.getByText("Streaming from").waitFor();
  await pressEnter("begin");
  await shows(days(6));
  await tab.reload();
  await tab.getByText("Streaming from").waitFor();
  await shows(days(6));

  await pressEnter("kill");
  await tab.getByText("Finished on frankfurt").waitFor();
  await shows(days(12));
  const half = days(6).join("").match(/\S+/g).length;
  const [first, ...resumed] = watches;
  expect([first, resumed.at(-1)]).toEqual([
    [virginia, 0],
    [frankfurt, half],
  ]);
  expect(new Set(resumed.map(([, position]) => position))).toEqual(new Set([half]));
});
