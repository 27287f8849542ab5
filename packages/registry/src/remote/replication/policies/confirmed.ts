// Identifies what a user confirms by starting a policy: what is copied, where to, and what it replaces.

import { computeDigest } from "@sampan/oci/model";
import { contentOf } from "../../../base/index.ts";
import { type PolicyFields, replicatesDeletions } from "./policy.core.ts";

/** A new name, schedule or bandwidth limit does not change it. */
export function effectDigest(policy: PolicyFields): string {
  const { direction, registryId, destNamespace, destNamespaceReplaceCount, override } = policy;
  const destination = [direction, registryId, destNamespace, destNamespaceReplaceCount];
  const selection = [policy.filters, policy.platforms ?? []];
  const effect = contentOf([destination, selection, override, replicatesDeletions(policy)]);
  return computeDigest(Buffer.from(JSON.stringify(effect)));
}
