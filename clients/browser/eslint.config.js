// For all JavaScript of the repository. `.ci/lint-scripts` runs it from the root, and names the files.
import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { languageOptions: { globals: globals.browser }, rules: { eqeqeq: ["error", "smart"], "no-var": "error", "prefer-const": "error" } },
  // Tests run in Node.js, and hand functions to a browser.
  { ignores: ["api/**"], languageOptions: { globals: globals.node } },
];
