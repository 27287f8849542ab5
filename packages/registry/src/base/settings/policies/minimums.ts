// Compares a project's settings with the minimums. A pull must pass both policies, so no setting of a
// project can weaken a minimum. A change that tries to is refused, because it would have no effect.

import {
  type ProjectSetting,
  policySettingRows,
  projectSetting,
  projectSettings,
} from "../../schema/project-settings.ts";
import { isEnforced } from "../../schema/system-policy.ts";

type Metadata = Readonly<Record<string, string>>;

const settingOf = (metadata: Metadata, row: ProjectSetting) =>
  metadata[row.key] ?? String(row.default);

/** Patterns have no order, so one counts as weaker unless it is empty or the same. */
export function isWeaker(metadata: Metadata, than: Metadata, row: ProjectSetting): boolean {
  if (row.type === "text") return !["", settingOf(than, row)].includes(settingOf(metadata, row));
  return rankOf(metadata, row) < rankOf(than, row);
}

/** A stricter value has a higher rank. */
export function rankOf(metadata: Metadata, row: ProjectSetting): number {
  const value = settingOf(metadata, row);
  const rank =
    row.type === "choice"
      ? (row.weakestFirst ?? row.choices).indexOf(value)
      : Number(row.type === "boolean" ? value === "true" : value);
  return row.isLenient ? -rank : rank;
}

/** A project that checks more than the minimums may make exceptions to that part. */
function isBound(
  minimums: Metadata,
  own: Metadata,
  { key, group, auditedBy }: ProjectSetting,
): boolean {
  const enforces = (each: string) => isEnforced({ metadata: minimums }, each);
  if (group === "scanning" || auditedBy !== undefined) return enforces(key);
  if (group === "signatures") {
    const formats = ["enable_content_trust_cosign", "enable_content_trust"] as const;
    return (
      formats.some(enforces) &&
      formats.every((each) => enforces(each) || !projectSetting(own, each))
    );
  }
  if (!enforces("prevent_vul")) return false;
  // Harbor's clients send a severity even for a policy that is off.
  if (!projectSetting(own, "prevent_vul")) return key !== "severity";
  const levelOf = (metadata: Metadata) =>
    projectSettings.severity.choices.indexOf(projectSetting(metadata, "severity"));
  return levelOf(own) >= levelOf(minimums);
}

export const minimumsHint =
  "only a system administrator can change that (see: sampan policy minimums show)";

/** Returns why the change is refused, or null. A setting that was already weaker may stay so. */
export function whyWeaker(
  minimums: Metadata,
  { before, after, allowsMore }: { before: Metadata; after: Metadata; allowsMore: boolean },
): string | null {
  for (const row of policySettingRows) {
    const { key } = row;
    if (!isBound(minimums, after, row) || !isWeaker(after, minimums, row)) continue;
    const cause = `the system's minimums require ${key}=${settingOf(minimums, row) || '""'}; ${minimumsHint}`;
    if (isWeaker(after, before, row))
      return `cannot set ${key} to ${settingOf(after, row)}: ${cause}`;
    if (allowsMore && key === "reuse_sys_cve_allowlist")
      return `cannot extend the project's CVE allowlist: ${cause}`;
  }
  return null;
}
