// Identifies what a user confirms by starting a policy: what is copied, where to, and what it replaces.

import type { Reader } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { contentOf } from "../../../base/index.ts";
import { findRemoteRegistry } from "../../registries/remote-registries.store.ts";
import { type PolicyFields, replicatesDeletions } from "./policy.core.ts";

export async function readRemoteUrl(reader: Reader, { registryId }: PolicyFields): Promise<string> {
  return (await findRemoteRegistry(reader, registryId))?.url ?? "";
}

/** A new name, schedule, bandwidth limit or password does not change it. */
export function effectDigest(policy: PolicyFields, remoteUrl: string): string {
  const { direction, registryId, destNamespace, destNamespaceReplaceCount, override } = policy;
  const destination = [direction, registryId, remoteUrl, destNamespace, destNamespaceReplaceCount];
  const selection = [policy.filters, policy.platforms ?? []];
  const effect = contentOf([destination, selection, override, replicatesDeletions(policy)]);
  return computeDigest(Buffer.from(JSON.stringify(effect)));
}
