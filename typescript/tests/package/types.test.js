import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { protocolFile, protocolOf } from "../../tools/generate-types.js";
import { useNode } from "../support/regions.js";

const shared = useNode();

test("the types match the node's OpenAPI description", async () => {
  const advice = "run scripts/test-typescript --generate";
  expect(await readFile(protocolFile, "utf8"), advice).toBe(await protocolOf(shared.node));
});
