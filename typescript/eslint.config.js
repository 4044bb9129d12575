import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

// scripts/test-typescript runs ESLint in the repository's root, so that it also covers the example and the benchmark.
export default typescript.config(
  { ignores: ["typescript/dist/"] },
  js.configs.recommended,
  { rules: { eqeqeq: "error", "prefer-const": "error" } },
  { files: ["**/*.js"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
  {
    files: ["**/*.ts"],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  },
);
