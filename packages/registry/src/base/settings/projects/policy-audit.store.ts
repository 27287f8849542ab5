// Records in the audit log what changed in a project's pull policy, CVE allowlist and recycle bin.

import type { ProjectName } from "../../core/project-name.ts";
import type { Outbox } from "../../events/outbox.ts";
import { findProjectSetting, type ProjectSetting } from "../../schema/project-settings.ts";
import { type CveAllowlist, describeAllowlistChange } from "./allowlist.core.ts";

interface PolicySettings {
  readonly name: ProjectName;
  readonly metadata: Readonly<Record<string, string>>;
  readonly cveAllowlist: CveAllowlist;
}

export function auditPolicyChange(
  outbox: Outbox,
  before: PolicySettings,
  after: PolicySettings,
): void {
  const project = after.name;
  const changesIn = (...groups: readonly (ProjectSetting["group"] | undefined)[]) =>
    Object.keys({ ...before.metadata, ...after.metadata })
      .filter((key) => groups.includes(findProjectSetting(key)?.group))
      .filter((key) => (before.metadata[key] ?? "default") !== (after.metadata[key] ?? "default"))
      .map((key) => `${key}=${after.metadata[key] ?? "default"}`)
      .join(" ");
  const changes = [
    ["project", changesIn("general")],
    ["pull-policy", changesIn("vulnerabilities", "allowlist", "signatures")],
    ["cve-allowlist", describeAllowlistChange(before.cveAllowlist, after.cveAllowlist)],
  ] as const;
  for (const [resource, change] of changes) {
    if (change === "") continue;
    const name = `${project}: ${change}`;
    outbox.add({ type: "managed", resource, operation: "update", name, project });
  }
}
