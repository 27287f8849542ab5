// The policies for all projects: the defaults that a new project copies, and the minimums that are
// enforced beside each project's own policies.

import type { XStatic } from "typebox/schema";
import { immutableRuleSchema } from "./immutable.ts";
import { retentionPolicySchema, retentionRulesMax } from "./retention.ts";

export const systemPolicyNames = ["defaults", "minimums"] as const;
export type SystemPolicyName = (typeof systemPolicyNames)[number];

/** The metadata keys that a system policy can have, each with its value if it is not set. */
export const initialPolicySettings = {
  auto_scan: "false",
  auto_sbom_generation: "false",
  prevent_vul: "false",
  severity: "none",
  prevent_vul_unrated: "auto",
  prevent_vul_grace_hours: "0",
  prevent_vul_audit_only: "false",
  prevent_vul_fixable_only: "false",
  prevent_vul_kernel_headers: "false",
  prevent_vul_vex: "false",
  prevent_vul_allow_not_covered: "false",
  prevent_vul_strict_coverage: "true",
  reuse_sys_cve_allowlist: "true",
  enable_content_trust_cosign: "false",
  enable_content_trust: "false",
  content_trust_audit_only: "false",
} as const;
export type PolicySetting = keyof typeof initialPolicySettings;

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

/** The settings that a minimum can turn on, each with the one that makes it only log. */
const auditSettings: Readonly<Record<string, string>> = {
  auto_scan: "",
  auto_sbom_generation: "",
  prevent_vul: "prevent_vul_audit_only",
  enable_content_trust_cosign: "content_trust_audit_only",
  enable_content_trust: "content_trust_audit_only",
};

/** Returns true if the minimums turn the setting on for every project, and not just to log. */
export function isEnforced(
  minimums: Pick<ApiSystemPolicy, "metadata"> | undefined,
  key: string,
): boolean {
  const [metadata, audit] = [minimums?.metadata ?? {}, auditSettings[key]];
  return audit !== undefined && metadata[key] === "true" && metadata[audit] !== "true";
}
