// Reads the broker's OpenAPI document from stdin, and prints api/schemas.ts. See tools/dashboard.
import { stdin, stdout } from "node:process";
import { json } from "node:stream/consumers";
import openapiTypes, { astToString } from "openapi-typescript";

const { openapi, info, components } = await json(stdin);
const nodes = await openapiTypes(
  { openapi, info, components: { schemas: components.schemas } },
  { defaultNonNullable: false, emptyObjectsUnknown: true },
);
const schemas = nodes.filter((node) => node.name?.escapedText === "components");
const text = astToString(schemas, { formatOptions: { removeComments: true } });
stdout.write(`// Generated from the OpenAPI document by \`tools/dashboard types\`.
import type { Json } from "./json";

${text.replace(/(?<=[:,] )unknown\b/g, "Json")}`);
