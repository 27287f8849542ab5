// The keys and reads of preheating. Executions and tasks are those of the shared job queue.
//
//   SV preheat 1 instance:u32             an instance
//   SV preheat 2 project:u32 policy:u32   a policy
//   SV preheat 3                          no value; every change to an instance or policy locks it

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { EventBody } from "../../events/event.ts";
import { createOutbox } from "../../events/outbox.ts";
import { u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { findRecord, listRecords } from "../replication/records.store.ts";
import { builtIn, type Instance } from "./instance.core.ts";
import type { Policy } from "./policy.core.ts";

/** The job types. The first and the last are Harbor's names. */
export const preheatJob = "P2P_PREHEAT";
export const scheduleJob = "P2P_PREHEAT_SCHEDULE";
export const sweepJob = "EXECUTION_SWEEP";

export type PolicyRef = Pick<Policy, "id" | "projectId">;

export const vendorOf = ({ id }: PolicyRef) => ({ type: preheatJob, id });
export const cursorName = ({ id }: PolicyRef): string => `preheat-${id}`;

const instances = featurePrefix("preheat", 1);
const policies = featurePrefix("preheat", 2);

export const instanceKey = (id: number): Key => bytes(instances + u32Segment(id));
export const policyKey = ({ projectId, id }: PolicyRef): Key =>
  bytes(policies + u32Segment(projectId) + u32Segment(id));
export const changeLockKey = (): Key => bytes(featurePrefix("preheat", 3));

export async function findInstance(reader: Reader, id: number): Promise<Instance | null> {
  if (id === builtIn.id) return builtIn;
  return isSequenceNumber(id) ? await findRecord<Instance>(reader, instanceKey(id)) : null;
}

/** The built-in instance is first. It is the default unless another one is. */
export async function listInstances(reader: Reader): Promise<Instance[]> {
  const stored = await listRecords<Instance>(reader, under(instances));
  return [{ ...builtIn, isDefault: !stored.some(({ isDefault }) => isDefault) }, ...stored];
}

export function findPolicy(reader: Reader, policy: PolicyRef): Promise<Policy | null> {
  return findRecord<Policy>(reader, policyKey(policy));
}

/** Lists the policies of one project, or of all if `projectId` is null. */
export function listPolicies(reader: Reader, projectId: number | null): Promise<Policy[]> {
  const prefix = projectId === null ? policies : policies + u32Segment(projectId);
  return listRecords<Policy>(reader, under(prefix));
}

export interface PreheatFailure {
  readonly code: "not-found" | "conflict" | "bad-request" | "precondition";
  readonly message: string;
}

export function audit(
  transaction: Transaction,
  { actor, nowMs }: { readonly actor: string; readonly nowMs: number },
  what: Omit<EventBody & { readonly type: "managed" }, "type">,
): void {
  createOutbox(transaction, { actor, occurredMs: nowMs }).add({ type: "managed", ...what });
}
