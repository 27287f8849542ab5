// What a user should know after a restore: what may delete the artifacts again, or delay their pulls.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { Project } from "../../../base/index.ts";
import { sparedMs } from "../../../content/index.ts";
import { findPolicy, rulesFor } from "../../../delivery/index.ts";
import { policyOf } from "../../../security/index.ts";

export const replicationWarning =
  "The replication policy may repeat this change; check the policy and its source.";

export const withdrawalWarning =
  "A signature or another accessory stays deleted, because it was deleted by itself later. " +
  "Restoring it needs the permission artifact:delete.";

export async function restoreWarnings(
  reader: Reader,
  project: Project,
  what: {
    readonly nowMs: number;
    readonly hasUntagged: boolean;
    readonly isRevived?: boolean;
    readonly lacksWithdrawn?: boolean | undefined;
    readonly repository?: RepositoryName;
  },
): Promise<string[]> {
  const until = `${new Date(what.nowMs + sparedMs).toISOString().slice(0, 19)}Z`;
  const { rules = [] } = (await findPolicy(reader, Number(project.metadata["retention_id"]))) ?? {};
  const applied = what.repository === undefined ? rules : rulesFor(rules, what.repository);
  const warnings = what.lacksWithdrawn ? [withdrawalWarning] : [];
  if (applied.some(({ disabled }) => !disabled)) {
    warnings.push(
      `The retention policy of ${project.name} spares restored artifacts until ${until}. ` +
        "After that it deletes those that no rule retains; check its rules.",
    );
  }
  if (what.hasUntagged) {
    warnings.push(
      `Garbage collection may delete a restored artifact without a tag after ${until}; tag it to keep it.`,
    );
  }
  if (what.isRevived && policyOf(project.metadata).mode === "enforce") {
    warnings.push(
      `The vulnerability policy of ${project.name} blocks a restored image until its new scan has ended.`,
    );
  }
  return warnings;
}
