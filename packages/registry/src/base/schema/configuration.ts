// The system configuration, which administrators can change at run time.

import type { XStatic } from "typebox/schema";

const itemSchema = {
  type: "object",
  properties: {
    value: { type: ["string", "number", "boolean"] },
    editable: { type: "boolean" },
    /** Only `scan_all_policy` has it. */
    type: { type: "string" },
  },
} as const;

/** The items by name. */
export const configurationSchema = { type: "object", additionalProperties: itemSchema } as const;
export type ApiConfiguration = XStatic<typeof configurationSchema>;

/** The new values by item name. Omitted items are unchanged. */
export const configurationChangeSchema = {
  type: "object",
  maxProperties: 200,
  additionalProperties: true,
} as const;
export type ApiConfigurationChange = XStatic<typeof configurationChangeSchema>;
