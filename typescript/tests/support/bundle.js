// Bundles a test program with the package's sources, to run it in another process.
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { onTestFinished } from "vitest";

// scripts/test-adapters runs a copy of the package under another name.
const home = join(import.meta.dirname, "../..");

/** `program` is relative to the tests. The bundle is removed after the test. */
export async function bundled(program) {
  const folder = mkdtempSync(join(tmpdir(), "rejoin-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(home, "node_modules"), join(folder, "node_modules"));
  const source = join(home, "src");
  const paths = { rejoin: [join(source, "index.ts")], "rejoin/*": [join(source, "*/index.ts")] };
  const outfile = join(folder, "program.mjs");
  await build({
    entryPoints: [join(home, "tests", program)],
    tsconfigRaw: { compilerOptions: { target: "es2023", baseUrl: source, paths } },
    external: ["@langchain/*"],
    bundle: true,
    format: "esm",
    platform: "node",
    outfile,
  });
  return outfile;
}
