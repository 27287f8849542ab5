// Reads replication policies. policies.ts writes them, together with their triggers.

import type { Reader } from "@sampan/kv/txn";
import {
  cursors,
  decodeJson,
  deleteSchedule,
  encodeJson,
  isSequenceNumber,
  type ListOptions,
  listValues,
  type Repair,
  table,
  u32,
} from "../../../base/index.ts";
import type { RegistryUse } from "../../registries/remote-registries.store.ts";
import type { Policy } from "./policy.core.ts";

/** Harbor's name for the job type and the vendor of its schedules. */
export const replicationJob = "REPLICATION";

export const replicationPolicies = table({
  prefix: ["replication", 1],
  key: u32,
  value: {
    encode: (policy: Policy) => encodeJson(2, policy),
    decode: (value) => withoutGuard(decodeJson<Policy>(value, 2)),
  },
  name: "the replication policy",
  repair: disabledPolicy,
});

async function disabledPolicy({ transaction, actor, nowMs }: Repair, id: number): Promise<Policy> {
  cursors.delete(transaction, cursorName(id));
  await deleteSchedule(transaction, { type: replicationJob, id });
  return {
    id,
    name: `damaged-${id}`,
    description: "",
    enabled: false,
    createdMs: nowMs,
    updatedMs: nowMs,
    direction: "push",
    registryId: 0,
    destNamespace: "",
    destNamespaceReplaceCount: -1,
    filters: [],
    trigger: { type: "manual" },
    deletion: false,
    override: false,
    speed: 0,
    copyByChunk: false,
    singleActiveReplication: false,
    creator: actor,
    changeTs: String(transaction.startTs),
    hasCopyRecords: true,
  };
}

export async function findPolicy(reader: Reader, id: number): Promise<Policy | null> {
  return isSequenceNumber(id) ? await replicationPolicies.get(reader, id) : null;
}

/** Lists the policies in the order of their IDs. */
export function listPolicies(reader: Reader, options?: ListOptions): Promise<Policy[]> {
  return listValues(reader, replicationPolicies, undefined, options);
}

/** Up to 0.6.0, a policy for models is stored with a further filter that matches no repository. */
function withoutGuard(policy: Policy): Policy {
  return { ...policy, filters: policy.filters.filter((filter) => !("isGuard" in filter)) };
}

/** The name of the policy's cursor in the event log. */
export const cursorName = (policyId: number): string => `replication/${policyId}`;

export const usedByPolicy: RegistryUse = async (reader, registryId) => {
  const policy = (await listPolicies(reader)).find((each) => each.registryId === registryId);
  return policy === undefined ? null : `replication policy "${policy.name}"`;
};
