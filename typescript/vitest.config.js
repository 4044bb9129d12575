import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

export default defineConfig({
  resolve: {
    alias: [
      { find: /^rejoin(\/[\w-]+)?$/, replacement: `${fileURLToPath(new URL("src", import.meta.url))}$1/index.ts` },
    ],
  },
  test: {
    include: ["tests/**/*.test.js"],
    globals: true, // for LangGraph's validation suite
    isolate: false, // loads the frameworks once in each worker
    maxWorkers: 2,
    testTimeout: 300_000,
    hookTimeout: 300_000,
  },
});
