// Reads replication policies. policies.ts writes them, together with their triggers.

import type { Reader } from "@sampan/kv/txn";
import { isSequenceNumber } from "../../../meta/settings.ts";
import type { RegistryUse } from "../../registries/remote-registries.store.ts";
import { policiesRange, policyKey } from "../keys.store.ts";
import { findRecord, listRecords } from "../records.store.ts";
import type { Policy } from "./policy.core.ts";

export async function findPolicy(reader: Reader, id: number): Promise<Policy | null> {
  const stored = isSequenceNumber(id) ? await findRecord<Policy>(reader, policyKey(id)) : null;
  return stored && withoutGuard(stored);
}

/** Lists the policies in the order of their IDs. */
export async function listPolicies(reader: Reader): Promise<Policy[]> {
  return (await listRecords<Policy>(reader, policiesRange())).map(withoutGuard);
}

/**
 * Release 0.3.0 ignores the resource filter `model`, and would copy every type. Such a policy is
 * therefore stored with a further filter that matches no repository, which this release removes.
 */
const guard = { type: "name", value: "-", isGuard: true } as const;

export function withGuard(policy: Policy): Policy {
  const { filters } = policy;
  const hasModels = filters.some(({ type, value }) => type === "resource" && value === "model");
  return hasModels ? { ...policy, filters: [...filters, guard] } : policy;
}

function withoutGuard(policy: Policy): Policy {
  return { ...policy, filters: policy.filters.filter((filter) => !("isGuard" in filter)) };
}

/** The name of the policy's cursor in the event log. */
export const cursorName = (policyId: number): string => `replication/${policyId}`;

export const usedByPolicy: RegistryUse = async (reader, registryId) => {
  const policy = (await listPolicies(reader)).find((each) => each.registryId === registryId);
  return policy === undefined ? null : `replication policy "${policy.name}"`;
};
