// Reads replication policies. policies.ts writes them, together with their triggers.

import type { Reader } from "@sampan/kv/txn";
import { isSequenceNumber } from "../../../meta/settings.ts";
import type { RegistryUse } from "../../registries/remote-registries.store.ts";
import { policiesRange, policyKey } from "../keys.store.ts";
import { findRecord, listRecords } from "../records.store.ts";
import type { Policy } from "./policy.core.ts";

export async function findPolicy(reader: Reader, id: number): Promise<Policy | null> {
  return isSequenceNumber(id) ? await findRecord<Policy>(reader, policyKey(id)) : null;
}

/** Lists the policies in the order of their IDs. */
export function listPolicies(reader: Reader): Promise<Policy[]> {
  return listRecords<Policy>(reader, policiesRange());
}

/** The name of the policy's cursor in the event log. */
export const cursorName = (policyId: number): string => `replication/${policyId}`;

export const usedByPolicy: RegistryUse = async (reader, registryId) => {
  const policy = (await listPolicies(reader)).find((each) => each.registryId === registryId);
  return policy === undefined ? null : `replication policy "${policy.name}"`;
};
