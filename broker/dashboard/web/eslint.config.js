import js from "@eslint/js";
import hooks from "eslint-plugin-react-hooks";
import typescript from "typescript-eslint";

const markup = "Text from devices must stay text: build elements instead of HTML.";

export default typescript.config({
  files: ["**/*.ts", "**/*.tsx"],
  ignores: ["api/schemas.ts"],
  extends: [js.configs.recommended, ...typescript.configs.recommendedTypeChecked],
  languageOptions: { parserOptions: { projectService: true } },
  plugins: { "react-hooks": hooks },
  rules: {
    "react-hooks/rules-of-hooks": "error",
    "react-hooks/exhaustive-deps": "error",
    "@typescript-eslint/explicit-module-boundary-types": "error",
    "no-restricted-syntax": [
      "error",
      { selector: "Identifier[name=/^(inner|outer|insertAdjacent)HTML$/]", message: markup },
      { selector: "Identifier[name=/^bind(Popup|Tooltip)$/]", message: markup },
      { selector: "JSXIdentifier[name=/HTML$/]", message: markup },
    ],
  },
});
