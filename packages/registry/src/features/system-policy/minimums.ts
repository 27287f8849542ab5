// Compares a project's settings with the minimums. A pull must pass both policies, so no setting of a
// project can weaken a minimum. A change that tries to is refused, because it would have no effect.

import {
  initialPolicySettings,
  isEnforced,
  type PolicySetting,
} from "../../schema/system-policy.ts";

type Metadata = Readonly<Record<string, string>>;

const settingOf = (metadata: Metadata, key: PolicySetting) =>
  metadata[key] ?? initialPolicySettings[key];

/** A stricter value has a higher rank. */
function rankOf(metadata: Metadata, key: PolicySetting): number {
  const value = settingOf(metadata, key);
  switch (key) {
    case "severity":
      return ["critical", "high", "medium", "low", "none"].indexOf(value);
    case "prevent_vul_unrated":
      return ["allow", "auto", "block"].indexOf(value);
    case "prevent_vul_grace_hours":
      return -Number(value);
    case "prevent_vul_audit_only":
    case "prevent_vul_fixable_only":
    case "prevent_vul_vex":
    case "prevent_vul_allow_not_covered":
    case "content_trust_audit_only":
      return Number(value !== "true");
    default:
      return Number(value === "true");
  }
}

/** A project that checks more than the minimums may make exceptions to that part. */
function isBound(minimums: Metadata, own: Metadata, key: PolicySetting): boolean {
  const enforces = (each: string) => isEnforced({ metadata: minimums }, each);
  if (key === "content_trust_audit_only") {
    const formats = ["enable_content_trust_cosign", "enable_content_trust"];
    return (
      formats.some(enforces) && formats.every((each) => enforces(each) || own[each] !== "true")
    );
  }
  if (!/^(?:prevent_vul_|severity|reuse_sys)/.test(key)) return enforces(key);
  if (!enforces("prevent_vul")) return false;
  // Harbor's clients send a severity even for a policy that is off.
  if (own["prevent_vul"] !== "true") return key !== "severity";
  return rankOf(own, "severity") <= rankOf(minimums, "severity");
}

export const minimumsHint =
  "only a system administrator can change that (see: sampan policy minimums show)";

/** Returns why the change is refused, or null. A setting that was already weaker may stay so. */
export function whyWeaker(
  minimums: Metadata,
  { before, after, allowsMore }: { before: Metadata; after: Metadata; allowsMore: boolean },
): string | null {
  for (const key of Object.keys(initialPolicySettings) as PolicySetting[]) {
    if (!isBound(minimums, after, key) || rankOf(after, key) >= rankOf(minimums, key)) continue;
    const cause = `the system's minimums require ${key}=${settingOf(minimums, key)}; ${minimumsHint}`;
    if (rankOf(after, key) < rankOf(before, key))
      return `cannot set ${key} to ${settingOf(after, key)}: ${cause}`;
    if (allowsMore && key === "reuse_sys_cve_allowlist")
      return `cannot extend the project's CVE allowlist: ${cause}`;
  }
  return null;
}
