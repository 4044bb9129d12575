import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { program, root, waitUntil } from "../support/node.js";

let example, browser, frankfurt, virginia;
let output = "";
const errors = [];

beforeAll(async () => {
  const env = { ...process.env, REJOIN_PROGRAM: program };
  example = spawn("node", [join(root, "examples/browser/serve.js")], { env, stdio: ["pipe", "pipe", "inherit"] });
  example.stdout.on("data", (text) => (output += text));
  browser = await chromium.launch({ executablePath: execFileSync("which", ["chromium"], { encoding: "utf8" }).trim() });
  await waitUntil(() => output.includes("Connected."), "the example's links");
  const window = await browser.newContext();
  window.setDefaultTimeout(120_000);
  window.on("weberror", (error) => errors.push(error.error()));
  [frankfurt, virginia] = [await window.newPage(), await window.newPage()];
  const links = output.match(/http:\S+/g);
  for (const [index, [tab, name]] of [
    [frankfurt, "frankfurt"],
    [virginia, "virginia"],
  ].entries()) {
    await tab.goto(links[index]);
    await tab.getByText(`Connected to ${name}`).waitFor();
  }
});

afterAll(async () => {
  await browser?.close();
  if (example.kill()) await once(example, "exit");
});

async function pressEnter(expected) {
  output = "";
  example.stdin.write("\n");
  await waitUntil(() => output.startsWith(expected), expected);
}

async function add(tab, item) {
  await tab.getByLabel("Item").fill(item);
  await tab.getByRole("button", { name: "Add" }).click();
}

const click = (tab, item, name) => tab.getByRole("listitem").filter({ hasText: item }).getByText(name).click();
const shows = (tab, items) =>
  expect.poll(() => tab.locator("span").allTextContents(), { timeout: 120_000 }).toEqual(items);

test("two tabs on two nodes edit a list through a partition", async () => {
  await add(frankfurt, "milk");
  await add(virginia, "tea");
  for (const tab of [frankfurt, virginia]) await shows(tab, ["1 × milk", "1 × tea"]);

  await pressEnter("Partitioned.");
  await click(frankfurt, "milk", "One more");
  await click(frankfurt, "tea", "Remove");
  await click(virginia, "milk", "One more");
  await add(virginia, "<b>a/b</b>");
  await shows(frankfurt, ["2 × milk"]);
  await shows(virginia, ["1 × <b>a/b</b>", "2 × milk", "1 × tea"]);

  await pressEnter("Connected.");
  for (const tab of [frankfurt, virginia]) await shows(tab, ["1 × <b>a/b</b>", "3 × milk"]);
  expect(errors).toEqual([]);
});

test("in a browser, values survive and a client fails over with its causal token", async () => {
  const urls = [frankfurt, virginia].map((tab) => new URLSearchParams(new URL(tab.url()).hash.slice(1)).get("url"));
  const write = async (urls) => {
    const { connect } = await globalThis.loadRejoin();
    const client = connect(urls, { token: new URLSearchParams(location.hash.slice(1)).get("token") });
    globalThis.sample = client.space("shopping").get("sample");
    await globalThis.sample.put([2n ** 63n - 1n, Uint8Array.of(0, 255)]);
  };
  // Vitest rewrites import() in a test's functions.
  await frankfurt.evaluate('void (globalThis.loadRejoin = () => import("rejoin"))');
  await frankfurt.evaluate(write, urls);
  await frankfurt.route(`${urls[0]}/**`, (route) => route.abort());
  const request = frankfurt.waitForRequest(`${urls[1]}/v1/read`);
  expect(await frankfurt.evaluate(() => globalThis.sample.value())).toEqual([2n ** 63n - 1n, Uint8Array.of(0, 255)]);
  expect((await request).headers()["rejoin-after"]).toMatch(/^rj1\./);
});

// Chromium ignores the header, but other browsers would ask for it in the CORS preflight, which a node refuses.
test("in a browser, the client sets no User-Agent, and follows no redirect", async () => {
  const read = async (url) => {
    const { connect } = await globalThis.loadRejoin();
    let headers;
    const recording = (url, init) => ((headers = init.headers), fetch(url, init));
    const client = connect(url, { token: "t", retryForMs: 0, fetch: recording });
    const error = await client.call("hello", {}).catch((thrown) => thrown);
    return [Object.keys(headers), error.message];
  };
  await virginia.evaluate('void (globalThis.loadRejoin = () => import("rejoin"))');
  await virginia.route("**/moved/**", (route) => route.fulfill({ status: 307, headers: { Location: "/" } }));
  const [names, message] = await virginia.evaluate(read, new URL("/moved", virginia.url()).href);
  expect(names).toEqual(["Authorization", "Content-Type"]);
  expect(message).toContain("redirect, which the client does not follow");
});
