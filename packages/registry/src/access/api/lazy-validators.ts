// Compiles the validator of a request schema when the first request needs it. Compiling all of them at
// the start takes about half a second, and most processes serve only a few of the routes.

import { createRequire } from "node:module";
import type AjvCompiler from "@fastify/ajv-compiler";
import { separatorProblem } from "@sampan/env/parse";
import type { FastifySchemaCompiler } from "fastify";

const require = createRequire(import.meta.url);

/** Fastify's own compiler, so types are coerced and defaults are applied as usual. */
function loadCompiler() {
  return (require("@fastify/ajv-compiler") as typeof AjvCompiler)()({}, { customOptions: {} });
}

type Compiler = ReturnType<typeof loadCompiler>;
type Validator = ReturnType<Compiler>;
let compile: Compiler | undefined;
/** By the text of the schema, which many routes have in common. The route table bounds its size. */
const validators = new Map<string, Validator>();

function validatorFor(schema: object): Validator {
  compile ??= loadCompiler();
  const text = JSON.stringify(schema);
  const validator = validators.get(text) ?? compile({ schema });
  validators.set(text, validator);
  return validator;
}

export const compileLazily: FastifySchemaCompiler<object> = ({ schema }) => {
  let validate: Validator | undefined;
  return (data) => {
    validate ??= validatorFor(schema);
    const suspects = findGroupedNumbers(data);
    if (validate(data) !== true) return { error: validate.errors ?? [] };
    const coerced = suspects.find(({ holder, key }) => typeof [holder[key]].flat()[0] === "number");
    if (coerced === undefined) return true;
    const { path: instancePath, text } = coerced;
    const message = `${separatorProblem(text)}`;
    return {
      error: [{ keyword: "separator", instancePath, schemaPath: "", params: {}, message }],
    };
  };
};

interface Field {
  readonly holder: Readonly<Record<string, unknown>>;
  readonly key: string;
  readonly path: string;
  readonly text: string;
}

/** No schema has a number below this depth. */
const depthMax = 8;

/** Finds strings such as "1.000", which coercion would turn into 1 although 1000 may be meant. */
function findGroupedNumbers(data: unknown, path = "", depth = 0): Field[] {
  if (typeof data !== "object" || data === null || depth === depthMax) return [];
  if (ArrayBuffer.isView(data)) return [];
  const holder = data as Field["holder"];
  return Object.entries(holder).flatMap(([key, value]) => {
    if (typeof value !== "string") return findGroupedNumbers(value, `${path}/${key}`, depth + 1);
    const isGrouped = /^\s*[+-]?[1-9]\d{0,2}\.\d{3}\s*$/.test(value);
    return isGrouped ? [{ holder, key, path: `${path}/${key}`, text: value }] : [];
  });
}
