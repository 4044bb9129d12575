import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, test } from "vitest";

test("the import fails with an explanation if LangGraph lacks a private interface", async () => {
  const cwd = join(import.meta.dirname, "../..");
  const contents = `import { CompiledStateGraph } from "@langchain/langgraph";
    for (let each = CompiledStateGraph.prototype; each; each = Object.getPrototypeOf(each)) delete each._streamIterator;
    await import("./src/langgraph/index.js").catch((error) => console.log(error.message));`;
  const options = { bundle: true, format: "esm", packages: "external", write: false };
  const { outputFiles } = await build({ ...options, stdin: { contents, resolveDir: cwd } });
  const output = execFileSync(process.execPath, ["--input-type=module"], { cwd, input: outputFiles[0].text });
  expect(String(output)).toMatch(/@langchain\/langgraph is not supported.*_streamIterator.*peerDependencies/);
});
