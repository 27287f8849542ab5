// Reads replication policies. policies.ts writes them, together with their triggers.

import type { Reader } from "@sampan/kv/txn";
import { markOf } from "../../../core/selector.ts";
import { cursors } from "../../../events/cursors.ts";
import { deleteSchedule } from "../../../jobs/records.store.ts";
import { u32 } from "../../../meta/key-formats.ts";
import { decodeJson, encodeJson } from "../../../meta/record-bytes.ts";
import { isSequenceNumber } from "../../../meta/settings.ts";
import { type Repair, table } from "../../../meta/table.ts";
import { type ListOptions, listValues } from "../../../meta/table-scans.ts";
import type { RegistryUse } from "../../registries/remote-registries.store.ts";
import type { Policy } from "./policy.core.ts";

/** Harbor's name for the job type and the vendor of its schedules. */
export const replicationJob = "REPLICATION";

export const replicationPolicies = table({
  prefix: ["replication", 1],
  key: u32,
  value: {
    encode: (policy: Policy) => encodeJson(versionOf(policy), withGuard(policy)),
    decode: (value) => withoutGuard(decodeJson<Policy>(value, 2)),
  },
  name: "the replication policy",
  repair: disabledPolicy,
});

/** Only a policy that 0.2.0 would misread has version 2, so that 0.2.0 refuses to run it. */
function versionOf({ filters, platforms }: Policy): number {
  const hasMark = filters.some(({ value }) => typeof value === "string" && markOf(value) !== null);
  return hasMark || platforms?.length ? 2 : 1;
}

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

/**
 * Release 0.3.0 ignores the resource filter `model`, and would copy every type. Such a policy is
 * therefore stored with a further filter that matches no repository, which this release removes.
 */
const guard = { type: "name", value: "-", isGuard: true } as const;

function withGuard(policy: Policy): Policy {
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
