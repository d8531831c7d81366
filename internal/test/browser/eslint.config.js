import js from "@eslint/js";
import globals from "globals";

export default [
  {ignores: ["**/lezer/"]},
  {
    files: ["**/*.js"],
    ...js.configs.recommended,
    languageOptions: {ecmaVersion: 2025, sourceType: "module", globals: globals.browser},
    rules: {...js.configs.recommended.rules, eqeqeq: "error", "no-var": "error", "prefer-const": "error"},
  },
];
