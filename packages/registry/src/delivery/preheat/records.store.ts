// The records of preheating. Executions and tasks are those of the shared job queue.

import type { Reader, Transaction } from "@sampan/kv/txn";
import {
  createOutbox,
  cursors,
  deleteSchedule,
  type EventBody,
  empty,
  fields,
  isSequenceNumber,
  json,
  type ListOptions,
  listValues,
  projectIds,
  type Repair,
  single,
  table,
  u32,
} from "../../base/index.ts";
import { builtIn, type Instance } from "./instance.core.ts";
import type { Policy } from "./policy.core.ts";

/** The job types. The first and the last are Harbor's names. */
export const preheatJob = "P2P_PREHEAT";
export const scheduleJob = "P2P_PREHEAT_SCHEDULE";
export const sweepJob = "EXECUTION_SWEEP";

export type PolicyRef = Pick<Policy, "id" | "projectId">;

export const vendorOf = ({ id }: PolicyRef) => ({ type: preheatJob, id });
export const cursorName = ({ id }: PolicyRef): string => `preheat-${id}`;

export const preheatInstances = table({
  prefix: ["preheat", 1],
  key: u32,
  value: json<Instance>(),
  name: "the preheat instance",
  // Its policies still name it, and do nothing while it is disabled.
  repair: ({ nowMs }, id): Instance => ({
    ...builtIn,
    ...disabled(id, nowMs),
    vendor: "dragonfly",
    endpoint: `http://damaged-${id}.invalid`,
  }),
});

export const preheatPolicies = table({
  prefix: ["preheat", 2],
  key: fields({ projectId: u32, id: u32 }),
  value: json<Policy>(),
  name: ({ id }) => `the preheat policy ${id}`,
  repair: disabledPolicy,
});

/** It has no record. Every change to an instance or a policy locks its key. */
export const changeLock = table({
  prefix: ["preheat", 3],
  key: single,
  value: empty,
  name: "the lock of preheating",
  repair: "delete",
});

function disabled(id: number, nowMs: number) {
  const times = { createdMs: nowMs, updatedMs: nowMs };
  return { id, name: `damaged-${id}`, description: "", enabled: false, ...times };
}

async function disabledPolicy(
  { transaction, nowMs }: Repair,
  ref: PolicyRef,
): Promise<Policy | null> {
  const { id, projectId } = ref;
  cursors.delete(transaction, cursorName(ref));
  await deleteSchedule(transaction, { type: scheduleJob, id });
  const project = await projectIds.get(transaction, projectId);
  if (project === null) return null;
  return {
    ...disabled(id, nowMs),
    projectId,
    project: project.name,
    instanceId: 0,
    selection: { repository: "**", tag: "**", labels: [] },
    trigger: { type: "manual" },
    reach: { scope: "", zone: "", clusterIds: [] },
    texts: { filters: "[]", trigger: '{"type":"manual"}', extraAttrs: "" },
  };
}

export async function findInstance(reader: Reader, id: number): Promise<Instance | null> {
  if (id === builtIn.id) return builtIn;
  return isSequenceNumber(id) ? await preheatInstances.get(reader, id) : null;
}

/** The built-in instance is first. It is the default unless another one is. Damaged ones are omitted. */
export async function listInstances(reader: Reader): Promise<Instance[]> {
  const stored = await listValues(reader, preheatInstances, undefined, { skipsDamaged: true });
  return [{ ...builtIn, isDefault: !stored.some(({ isDefault }) => isDefault) }, ...stored];
}

/** Lists the policies of one project, or of all if `projectId` is null. */
export function listPolicies(
  reader: Reader,
  projectId: number | null,
  options?: ListOptions,
): Promise<Policy[]> {
  const range = preheatPolicies.range(projectId === null ? null : { projectId });
  return listValues(reader, preheatPolicies, range, options);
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
