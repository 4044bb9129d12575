import { randomBytes } from "node:crypto";
import { connect } from "rejoin";
import { expect, onTestFinished, test } from "vitest";
import { Node, token } from "../support/node.js";

const spaces = '[[spaces]]\nname = "s"\n';

test("a client moves past a node that is still being filled", async () => {
  const source = await Node.start("source", { config: `link_bytes_per_second = 8192\n${spaces}` });
  onTestFinished(() => source.remove());
  const bulk = { op: "put", path: "/bulk", value: randomBytes(500_000).toString("base64") };
  await source.admin("apply", { space: "s", ops: [bulk, { op: "add", path: "/n" }] });
  const empty = await Node.start("empty", { config: `${spaces}[peers]\nsource = "${source.listen}"` });
  onTestFinished(() => empty.remove());
  const counter = (urls, options) =>
    connect(urls, { token, ...options })
      .space("s")
      .counter("n");

  const both = `${empty.url},${source.url}`;
  expect(await counter(both).value()).toBe(1);
  await counter(both).add();
  expect(await counter(source.url).value()).toBe(2);
  await expect(counter(empty.url, { retryForMs: 100 }).add()).rejects.toMatchObject({ code: "busy" });
  expect((await empty.admin("status")).spaces.find(({ name }) => name === "s").clock).toEqual({});
});
