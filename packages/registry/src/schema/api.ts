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
export const arrayOf = (items: object) => ({ type: "array", items });
