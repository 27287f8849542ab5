// Definitions shared by all schemas: the API base path, and the formats of times, flags and errors.

import type { XStatic } from "typebox/schema";

export const apiBase = "/api/v2.0";

export const time = { type: "string", format: "date-time" } as const;
export const flag = { type: "string", enum: ["true", "false"] } as const;

export const errorsSchema = {
  type: "object",
  required: ["errors"],
  properties: {
    errors: {
      type: "array",
      items: {
        type: "object",
        required: ["code", "message"],
        properties: { code: { type: "string" }, message: { type: "string" } },
      },
    },
  },
} as const;
export type ApiErrors = XStatic<typeof errorsSchema>;

/** Returns the schema of a list response. */
export const arrayOf = <const Items extends object>(items: Items) =>
  ({ type: "array", items }) as const;

/** Returns the schema of the parameters of a path, which are all required. */
export function pathParams<const Properties extends object>(properties: Properties) {
  type Name = keyof Properties & string;
  // XStatic reads the required names only from a tuple.
  const required = Object.keys(properties) as [Name, ...Name[]];
  return { type: "object", required, properties } as const;
}

/** What a sender may give for a value of this type. JSON leaves out a field that is undefined. */
export type Sent<Value> = Value extends readonly (infer Item)[]
  ? readonly Sent<Item>[]
  : Value extends object
    ? {
        readonly [Key in keyof Value]:
          | Sent<Value[Key]>
          | (undefined extends Value[Key] ? undefined : never);
      }
    : Value;
