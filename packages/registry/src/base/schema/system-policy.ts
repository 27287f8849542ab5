// The policies for all projects: the defaults that a new project copies, and the minimums that are
// enforced beside each project's own policies.

import type { XStatic } from "typebox/schema";
import { immutableRuleSchema } from "./immutable.ts";
import { findProjectSetting } from "./project-settings.ts";
import { retentionPolicySchema, retentionRulesMax } from "./retention.ts";

export const systemPolicyNames = ["defaults", "minimums"] as const;
export type SystemPolicyName = (typeof systemPolicyNames)[number];

/** In an update, a field that is present is replaced whole, and an absent one is unchanged. */
export const systemPolicySchema = {
  type: "object",
  properties: {
    /** Keys of a project's metadata. */
    metadata: { type: "object", additionalProperties: { type: "string", maxLength: 1024 } },
    immutable_rules: { type: "array", maxItems: 15, items: immutableRuleSchema },
    retention_rules: {
      type: "array",
      maxItems: retentionRulesMax,
      items: retentionPolicySchema.properties.rules.items,
    },
    /** A cron expression, or empty. Only the defaults have one. */
    retention_schedule: { type: "string", maxLength: 255 },
  },
} as const;
export type ApiSystemPolicy = Omit<XStatic<typeof systemPolicySchema>, "metadata"> & {
  metadata?: Readonly<Record<string, string>>;
};

/** Returns true if the minimums turn the setting on for every project, and not just to log. */
export function isEnforced(
  minimums: Pick<ApiSystemPolicy, "metadata"> | undefined,
  key: string,
): boolean {
  const row = findProjectSetting(key);
  if (row?.group !== "scanning" && row?.auditedBy === undefined) return false;
  const isOn = (name = "") => minimums?.metadata?.[name] === "true";
  return isOn(key) && !isOn(row.auditedBy);
}
