// Derives src/protocol.ts from the OpenAPI description of a node.
import { writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import openapiTS, { astToString } from "openapi-typescript";
import { format } from "prettier";
import ts from "typescript";
import { Node, token } from "../tests/support/node.js";

export const protocolFile = fileURLToPath(new URL("../src/protocol.ts", import.meta.url));

// The client converts these schemas to and from JSON itself.
const clientTypes = { json: "Value", value: "Scalar", amount: "Integer", score: "number" };
const amountSchema = "#/components/schemas/amount";
const scalars = ["text", "integer", "number", "boolean", "null", "path", "token", "event", "version"];

/** Makes the requests and responses schemas of their own, so that the generated file omits HTTP's details. */
function schemasOf(description) {
  const requests = {};
  const responses = {};
  for (const { post } of Object.values(description.paths)) {
    requests[post.operationId] = { ...post.requestBody.content["application/json"].schema, description: post.summary };
    const response = post.responses[200].content["application/json"];
    if (response) responses[post.operationId] = response.schema;
  }
  const table = (properties) => ({ type: "object", properties, required: Object.keys(properties) });
  const schemas = { ...description.components.schemas, requests: table(requests), responses: table(responses) };
  const simplify = (key, schema) => {
    const name = schema?.$ref?.split("/").at(-1);
    // Amounts use all 64 bits. Other integers, such as indexes and times, fit into a number.
    const amounts = { integer: ["amount", "total", "value"], number: ["amount"] }[name];
    if (amounts?.includes(key)) return { ...schema, $ref: amountSchema };
    if (scalars.includes(name)) return { ...schema, $ref: undefined, type: schemas[name].type };
    return key === "discriminator" ? undefined : schema;
  };
  const named = Object.entries(schemas).filter(([name]) => !scalars.includes(name));
  return { ...JSON.parse(JSON.stringify(Object.fromEntries(named), simplify)), amount: {} };
}

export async function protocolOf(node) {
  const reply = await fetch(`${node.url}/v1/openapi.json`, { headers: { Authorization: `Bearer ${token}` } });
  const description = await reply.json();
  const transform = (_, { path }) => {
    const name = clientTypes[path.replace("#/components/schemas/", "")];
    return name && ts.factory.createTypeReferenceNode(name);
  };
  const document = { openapi: "3.1.0", info: description.info, components: { schemas: schemasOf(description) } };
  const nodes = await openapiTS(document, { transform });
  const reads = Object.values(description.paths).flatMap(({ get, post }) => (get ? [post.operationId] : []));
  const text = `// Generated from the node's OpenAPI description by scripts/test-typescript --generate. Do not edit.
    import type { Scalar, Value } from "./json.js";

    type Integer = number | bigint;

    /** The fields of each command. */
    export type Requests = Schemas["requests"];
    /** The response to each command. */
    export type Responses = Schemas["responses"];
    export type Schemas = components["schemas"];

    /** The commands that change nothing. */
    export const readCommands: readonly string[] = ${JSON.stringify(reads)};

    ${astToString(nodes.filter((each) => each.name?.escapedText === "components"))}`;
  const noise = /@description |\/\*\* @enum \{string\} \*\/\s+|\n +\* @enum \{string\}/g;
  return format(text.replaceAll(noise, ""), { parser: "typescript", printWidth: 120 });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const node = await Node.start("types");
  try {
    await writeFile(protocolFile, await protocolOf(node));
  } finally {
    await node.remove();
  }
}
