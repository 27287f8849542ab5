// Creates, changes and deletes preheat policies, each in one transaction with its schedule or its
// event cursor.

import { type Env, err, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  addExecution,
  checkCron,
  createCursor,
  cursors,
  deleteSchedule,
  type EventConsumer,
  findProjectById,
  isFinal,
  listExecutions,
  projectRecords,
  runTransaction,
  takeId,
  writeSchedule,
} from "../../base/index.ts";
import type { Outcome } from "./instances.ts";
import { followsEvents, type Policy, type PolicyFields } from "./policy.core.ts";
import {
  audit,
  changeLock,
  cursorName,
  findInstance,
  listPolicies,
  type PreheatFailure,
  preheatPolicies,
  scheduleJob,
  sweepJob,
  vendorOf,
} from "./records.store.ts";

const projectPoliciesMax = 50;
const resource = "preheat-policy";

export interface PolicyChange extends Pick<Policy, "project" | "projectId"> {
  /** Null creates a policy. */
  readonly id: number | null;
  readonly fields: PolicyFields;
}

export function savePolicy(store: Store, change: PolicyChange, by: Actor): Promise<Outcome> {
  const { id, project, projectId, fields } = change;
  const { name } = fields;
  const { nowMs } = by;
  return runTransaction<null, PreheatFailure>(store, async (transaction, attempt) => {
    // The project's lock keeps a new policy from outliving a project that is being deleted.
    await transaction.lock([changeLock.key(null), projectRecords.key(project)]);
    const all = await listPolicies(transaction, projectId, { skipsDamaged: true });
    const namesake = all.find((each) => each.name === name);
    if (attempt.mayBeDone && namesake?.updatedMs === nowMs) return ok(null);
    const before = all.find((each) => each.id === id);
    if ((await findProjectById(transaction, projectId)) === null || (id !== null && !before)) {
      return err({ code: "not-found", message: `preheat policy ${name} not found` });
    }
    if (namesake !== undefined && namesake !== before) {
      return err({ code: "conflict", message: `preheat policy ${name} already exists` });
    }
    const problem =
      id === null && all.length >= projectPoliciesMax
        ? `a project can have at most ${projectPoliciesMax} preheat policies`
        : await problemOf(transaction, fields, nowMs);
    if (problem !== null) return err({ code: "bad-request", message: problem });
    const policy: Policy = {
      ...fields,
      id: id ?? (await takeId(transaction, "preheat policy", { ...by, project, name })),
      project,
      projectId,
      createdMs: before?.createdMs ?? nowMs,
      updatedMs: nowMs,
    };
    preheatPolicies.put(transaction, policy, policy);
    await armTrigger(transaction, policy);
    audit(transaction, by, { resource, operation: before ? "update" : "create", name, project });
    return ok(null);
  });
}

async function problemOf(
  transaction: Transaction,
  { instanceId, reach, trigger }: PolicyFields,
  nowMs: number,
): Promise<string | null> {
  const instance = await findInstance(transaction, instanceId);
  if (instance === null) return `provider_id ${instanceId} is not a preheat instance`;
  if (reach.zone !== "" && instance.vendor !== "sampan") {
    return "only the built-in instance can preheat a zone";
  }
  const cron = trigger.type === "scheduled" ? checkCron(trigger.cron, nowMs) : null;
  return cron?.ok === false ? cron.error.message : null;
}

async function armTrigger(transaction: Transaction, policy: Policy): Promise<void> {
  const { id, projectId, trigger } = policy;
  if (followsEvents(policy)) await createCursor(transaction, cursorName(policy));
  else cursors.delete(transaction, cursorName(policy));
  const vendor = { type: scheduleJob, id };
  if (!policy.enabled || trigger.type !== "scheduled") {
    await deleteSchedule(transaction, vendor);
    return;
  }
  const job = { vendor, kind: scheduleJob, parameters: { id, projectId } };
  const when = { type: "Custom", cron: trigger.cron, nowMs: policy.updatedMs };
  await writeSchedule(transaction, { ...job, ...when });
}

/** As in Harbor, a policy cannot be deleted while it runs. */
export function deletePolicy(store: Store, policy: Policy, by: Actor): Promise<Outcome> {
  const { name, project } = policy;
  return runTransaction<null, PreheatFailure>(store, async (transaction) => {
    if ((await preheatPolicies.get(transaction, policy)) === null) return ok(null);
    const executions = await listExecutions(transaction, vendorOf(policy));
    const running = executions.find(({ status }) => !isFinal(status));
    if (running !== undefined) {
      const message = `execution ${running.id} of preheat policy ${name} is running; stop it first`;
      return err({ code: "precondition", message });
    }
    await removePolicy(transaction, policy, by.nowMs);
    audit(transaction, by, { resource, operation: "delete", name, project });
    return ok(null);
  });
}

/** Deletes the policies of deleted projects. Their running tasks end when they notice. */
export function createProjectCleanup(env: Env): EventConsumer {
  async function removeOrphans(transaction: Transaction, isSuspect: (policy: Policy) => boolean) {
    // The repair of a damaged policy deletes it if its project is gone.
    const policies = await listPolicies(transaction, null, { skipsDamaged: true });
    for (const policy of policies.filter(isSuspect)) {
      // A new project may have taken the name since.
      const project = await findProjectById(transaction, policy.projectId);
      if (project === null) await removePolicy(transaction, policy, env.clock.now());
    }
  }
  return {
    name: "preheat-project-cleanup",
    wants: (event) => event.type === "project.deleted",
    handle: (transaction, events) =>
      removeOrphans(transaction, ({ project }) =>
        events.some((event) => event.type === "project.deleted" && event.project === project),
      ),
    resynchronise: (transaction) => removeOrphans(transaction, () => true),
  };
}

/** The history may be too large for one transaction, so a job deletes it. */
export async function removePolicy(
  transaction: Transaction,
  policy: Policy,
  nowMs: number,
): Promise<void> {
  preheatPolicies.delete(transaction, policy);
  await armTrigger(transaction, { ...policy, enabled: false });
  await addExecution(transaction, {
    vendor: { type: sweepJob, id: 0 },
    trigger: "EVENT",
    attributes: {},
    tasks: [{ kind: sweepJob, parameters: { id: policy.id } }],
    nowMs,
  });
}
