// Records in the audit log what changed in a project's pull policy, CVE allowlist and recycle bin.

import type { ProjectName } from "../../core/project-name.ts";
import type { Outbox } from "../../events/outbox.ts";
import { type CveAllowlist, describeAllowlistChange } from "./allowlist.core.ts";

interface PolicySettings {
  readonly name: ProjectName;
  readonly metadata: Readonly<Record<string, string>>;
  readonly cveAllowlist: CveAllowlist;
}

const policyKey = /^(?:prevent_vul|severity$|reuse_sys_cve_allowlist$|(?:enable_)?content_trust)/;

export function auditPolicyChange(
  outbox: Outbox,
  before: PolicySettings,
  after: PolicySettings,
): void {
  const project = after.name;
  const settings = Object.keys({ ...before.metadata, ...after.metadata })
    .filter((key) => policyKey.test(key) && before.metadata[key] !== after.metadata[key])
    .map((key) => `${key}=${after.metadata[key] ?? "default"}`);
  const [from, to] = [before, after].map(
    ({ metadata }) => metadata["trash_retention"] ?? "default",
  );
  const changes = [
    ["project", from === to ? "" : `trash_retention=${to}`],
    ["pull-policy", settings.join(" ")],
    ["cve-allowlist", describeAllowlistChange(before.cveAllowlist, after.cveAllowlist)],
  ] as const;
  for (const [resource, change] of changes) {
    if (change === "") continue;
    const name = `${project}: ${change}`;
    outbox.add({ type: "managed", resource, operation: "update", name, project });
  }
}
