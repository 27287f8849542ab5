// Tag immutability rules.

import type { XStatic } from "typebox/schema";

const text = { type: ["string", "null"], maxLength: 255 } as const;

const selectorSchema = {
  type: "object",
  properties: {
    kind: text,
    /** `matches` or `excludes`; for repositories, `repoMatches` or `repoExcludes`. */
    decoration: text,
    pattern: text,
    extras: text,
  },
} as const;

const selectorsSchema = { type: "array", maxItems: 16, items: selectorSchema } as const;

export const immutableRuleSchema = {
  type: "object",
  properties: {
    id: { type: "integer" },
    priority: { type: "integer" },
    disabled: { type: "boolean" },
    action: text,
    template: text,
    tag_selectors: selectorsSchema,
    scope_selectors: { type: "object", additionalProperties: selectorsSchema },
    /** Sampan's own, and ignored in a request: why a pattern of a stored rule is wrong. */
    problem: { type: "string" },
  },
} as const;
export type ApiImmutableRule = XStatic<typeof immutableRuleSchema>;
export type ApiSelector = XStatic<typeof selectorSchema>;
