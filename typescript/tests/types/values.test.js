import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../support/node.js";

test("interfaces are accepted as values, and what cannot be stored is rejected", () => {
  const tsc = join(root, "typescript/node_modules/.bin/tsc");
  const { status, stdout } = spawnSync(tsc, ["--project", import.meta.dirname], { encoding: "utf8" });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
});
