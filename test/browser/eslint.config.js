import js from "@eslint/js";
import globals from "globals";

export default [
  {ignores: ["**/lezer/"]},
  {
    files: ["**/*.js", "**/*.mjs"],
    ...js.configs.recommended,
    languageOptions: {ecmaVersion: 2025, sourceType: "module", globals: globals.browser},
    rules: {...js.configs.recommended.rules, eqeqeq: "error", "no-var": "error", "prefer-const": "error"},
  },
  {files: ["raft.mjs"], rules: {"no-unused-vars": ["error", {args: "none"}]}}, // the skeleton's methods are empty
];
