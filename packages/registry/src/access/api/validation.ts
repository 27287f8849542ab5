// Turns schema validation errors into messages for API users. The validator's own messages
// ("params/rule must be integer") assume knowledge of the schemas.

import type { FastifySchemaValidationError } from "fastify";

/** Keyed by Fastify's names for the parts of a request. */
const parts: Readonly<Record<string, string>> = {
  params: "the path",
  querystring: "the query",
  headers: "the headers",
  body: "the body",
};

/** Describes the first error. `part` is Fastify's name for the part of the request. */
export function validationText(
  [error]: readonly FastifySchemaValidationError[],
  part: string,
): string {
  const whole = parts[part] ?? "the request";
  if (error === undefined) return `${whole} is invalid`;
  const field = error.instancePath.slice(1).replaceAll("/", ".");
  const subject = field === "" ? whole : `"${field}" in ${whole}`;
  return `${subject} ${faultOf(error)}`;
}

function faultOf({ keyword, params, message }: FastifySchemaValidationError): string {
  const limit = Number(params["limit"]);
  switch (keyword) {
    case "required":
      return `is missing "${params["missingProperty"]}"`;
    case "type":
      return `must be ${typesText(params["type"])}`;
    case "enum":
      return `must be one of: ${listOf(params["allowedValues"]).filter(Boolean).join(", ")}`;
    case "format":
      return "must be a time, such as 2026-01-02T03:04:05Z";
    case "minimum":
      return `must be at least ${limit}`;
    case "maximum":
      return `must be at most ${limit}`;
    case "minLength":
    case "minItems":
      return limit === 1 ? "must not be empty" : `must have at least ${limit} ${units[keyword]}`;
    case "maxLength":
    case "maxItems":
    case "maxProperties":
      return limit === 0 ? "must be empty" : `must have at most ${limit} ${units[keyword]}`;
    default:
      return message ?? "is invalid";
  }
}

const units = {
  minLength: "characters",
  maxLength: "characters",
  minItems: "items",
  maxItems: "items",
  maxProperties: "fields",
} as const;

const types: Readonly<Record<string, string>> = {
  integer: "a whole number",
  number: "a number",
  string: "a string",
  boolean: "true or false",
  array: "a list",
  object: "an object",
};

/** `type` is `integer`, or `integer,null` for a nullable field. */
function typesText(type: unknown): string {
  const names = listOf(type).flatMap((name) => types[name] ?? []);
  return names.join(" or ");
}

function listOf(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(String) : String(value).split(",");
}
