// Compiles the validator of a request schema when the first request needs it. Compiling all of them at
// the start takes about half a second, and most processes serve only a few of the routes.

import AjvCompiler from "@fastify/ajv-compiler";
import { separatorProblem } from "@sampan/env/parse";
import type { FastifySchemaCompiler } from "fastify";

/** Uses Fastify's own compiler, so types are coerced and defaults are applied as usual. */
export function createLazyValidatorCompiler(): FastifySchemaCompiler<object> {
  const compile = AjvCompiler()({}, { customOptions: {} });
  return ({ schema }) => {
    let validate: ReturnType<typeof compile> | undefined;
    return (data) => {
      validate ??= compile({ schema });
      const suspects = findGroupedNumbers(data);
      if (validate(data) !== true) return { error: validate.errors ?? [] };
      const coerced = suspects.find(
        ({ holder, key }) => typeof [holder[key]].flat()[0] === "number",
      );
      if (coerced === undefined) return true;
      const { path: instancePath, text } = coerced;
      const message = `${separatorProblem(text)}`;
      return {
        error: [{ keyword: "separator", instancePath, schemaPath: "", params: {}, message }],
      };
    };
  };
}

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
