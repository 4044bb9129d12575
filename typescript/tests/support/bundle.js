// Bundles a test program with the package's sources, to run it in another process.
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { onTestFinished } from "vitest";
import { root } from "./node.js";

/** `program` is relative to the tests. The bundle is removed after the test. */
export async function bundled(program) {
  const folder = mkdtempSync(join(tmpdir(), "rejoin-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(root, "typescript/node_modules"), join(folder, "node_modules"));
  const source = join(root, "typescript/src");
  const paths = { rejoin: [join(source, "index.ts")], "rejoin/*": [join(source, "*/index.ts")] };
  const outfile = join(folder, "program.mjs");
  await build({
    entryPoints: [join(root, "typescript/tests", program)],
    tsconfigRaw: { compilerOptions: { target: "es2023", baseUrl: source, paths } },
    external: ["@langchain/*"],
    bundle: true,
    format: "esm",
    platform: "node",
    outfile,
  });
  return outfile;
}
