// Saves, deletes and starts retention policies. A change commits together with the policy's schedule and
// the `retention_id` in its project's metadata.

import { isDeepStrictEqual } from "node:util";
import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  addExecution,
  type CommitFailure,
  checkCron,
  createOutbox,
  deleteSchedule,
  type EventConsumer,
  findProjectById,
  idSequences,
  isFinal,
  lineUpForJobNumbers,
  lineUpForNumber,
  listExecutions,
  type Project,
  putProjectMetadata,
  runTransaction,
  takeId,
  writeSchedule,
} from "../../base/index.ts";
import type { Policy, PolicyFields } from "./policy.core.ts";
import {
  findPolicy,
  type RunParameters,
  retentionJob,
  retentionPolicies,
  scanPolicies,
  sweepJob,
  vendorOf,
} from "./records.store.ts";

export interface RetentionFailure {
  readonly code: "bad-request" | "not-found" | "conflict";
  readonly message: string;
}

type Outcome<Value> = Promise<Result<Value, RetentionFailure | CommitFailure>>;

const policySequence = idSequences["retention policy"];
/** The actor of the deletions of a scheduled run. */
const scheduleActor = "retention";

export const policyNotFound = (id: number): RetentionFailure => ({
  code: "not-found",
  message: `retention policy ${id} not found`,
});

export interface PolicyChange extends PolicyFields {
  /** Null creates a policy. */
  readonly id: number | null;
  readonly projectId: number;
}

/** Returns the policy's id. */
export function savePolicy(store: Store, change: PolicyChange, by: Actor): Outcome<number> {
  const { id, projectId, rules, unit, cron } = change;
  const { nowMs } = by;
  return runTransaction<number, RetentionFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, policySequence, attempt);
    const project = await findProjectById(transaction, projectId);
    if (project === null) return err({ code: "not-found", message: "the project was deleted" });
    const before = await findPolicy(transaction, Number(project.metadata["retention_id"]));
    if (before !== null && attempt.isOurs(BigInt(before.changeTs))) return ok(before.id);
    if (id !== null && id !== before?.id) return err(policyNotFound(id));
    if (id === null && before !== null) {
      const message = `project ${project.name} already has retention policy ${before.id}; update it`;
      return err({ code: "bad-request", message });
    }
    const checked = cron === "" ? null : checkCron(cron, nowMs);
    if (checked?.ok === false) return err({ code: "bad-request", message: checked.error.message });

    const fields = { rules, unit, cron: checked?.value.cron ?? "" };
    return ok(await writePolicy(transaction, { project, before }, fields, by));
  });
}

/** Writes a checked policy with its schedule, and returns its id. */
export async function writePolicy(
  transaction: Transaction,
  { project, before }: { readonly project: Project; readonly before: Policy | null },
  { rules, unit, cron }: PolicyFields,
  by: Actor,
): Promise<number> {
  const isSame = before?.unit === unit && isDeepStrictEqual(before.rules, rules);
  const policy: Policy = {
    id:
      before?.id ??
      (await takeId(transaction, "retention policy", { ...by, project: project.name, name: "" })),
    project: project.name,
    projectId: project.id,
    rules,
    unit,
    cron,
    revision: (before?.revision ?? 0) + (isSame ? 0 : 1),
    changeTs: String(transaction.startTs),
  };
  retentionPolicies.put(transaction, policy.id, policy);
  if (before === null) {
    await putProjectMetadata(transaction, project.name, { retention_id: String(policy.id) });
  }
  const vendor = vendorOf(policy.id);
  if (cron === "") await deleteSchedule(transaction, vendor);
  else {
    const parameters = parametersOf(policy, { isDryRun: false, actor: scheduleActor });
    const job = { vendor, kind: retentionJob, parameters };
    await writeSchedule(transaction, { ...job, type: "Custom", cron, nowMs: by.nowMs });
  }
  audit(transaction, policy, by, before === null ? "create" : "update");
  return policy.id;
}

/** A run of the policy ends before its next deletion. */
export function deletePolicy(store: Store, id: number, by: Actor): Outcome<null> {
  return runTransaction<null, RetentionFailure>(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const policy = await findPolicy(transaction, id);
    if (policy === null) return attempt.mayBeDone ? ok(null) : err(policyNotFound(id));
    if ((await findProjectById(transaction, policy.projectId)) !== null) {
      await putProjectMetadata(transaction, policy.project, { retention_id: null });
    }
    await removePolicy(transaction, id, by.nowMs);
    audit(transaction, policy, by, "delete");
    return ok(null);
  });
}

/** Returns the id of the new execution. */
export function startRun(
  store: Store,
  { id, isDryRun }: { readonly id: number; readonly isDryRun: boolean },
  { actor, nowMs }: Actor,
): Outcome<number> {
  return runTransaction<number, RetentionFailure>(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const policy = await findPolicy(transaction, id);
    if (policy === null) return err(policyNotFound(id));
    const executions = await listExecutions(transaction, vendorOf(id));
    const own = executions.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs)));
    if (own !== undefined) return ok(own.id);
    const running = executions.find(({ status }) => !isFinal(status));
    if (running !== undefined) {
      const message = `retention execution ${running.id} is still running; wait for it or stop it`;
      return err({ code: "conflict", message });
    }
    const parameters = parametersOf(policy, { isDryRun, actor });
    const execution = await addExecution(transaction, {
      vendor: vendorOf(id),
      trigger: "MANUAL",
      attributes: parameters,
      tasks: [{ kind: retentionJob, parameters }],
      nowMs,
    });
    const event = { resource: "job", operation: "create", name: retentionJob } as const;
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "managed", ...event, project: policy.project });
    return ok(execution.id);
  });
}

function parametersOf(
  { id, revision }: Policy,
  run: Pick<RunParameters, "isDryRun" | "actor">,
): RunParameters {
  return { policy: id, revision, ...run };
}

function audit(
  transaction: Transaction,
  { project }: Policy,
  { actor, nowMs }: Actor,
  operation: "create" | "update" | "delete",
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "retention-policy", operation, name: project, project });
}

/** The history may be too large for one transaction, so a job deletes it. */
export async function removePolicy(
  transaction: Transaction,
  policy: number,
  nowMs: number,
): Promise<void> {
  retentionPolicies.delete(transaction, policy);
  await deleteSchedule(transaction, vendorOf(policy));
  const tasks = [{ kind: sweepJob, parameters: { policy } }];
  const vendor = { type: sweepJob, id: 0 };
  await addExecution(transaction, { vendor, trigger: "EVENT", attributes: {}, tasks, nowMs });
}

/** Deletes the policies of deleted projects. Until then they do nothing, since they name it by id. */
export function createProjectCleanup(env: Env): EventConsumer {
  async function removeOrphans(transaction: Transaction, names: ReadonlySet<string> | null) {
    for await (const { id, project, projectId } of scanPolicies(transaction)) {
      if (names?.has(project) === false) continue;
      if ((await findProjectById(transaction, projectId)) !== null) continue;
      await removePolicy(transaction, id, env.clock.now());
    }
  }
  return {
    name: "retention-project-cleanup",
    wants: ({ type }) => type === "project.deleted",
    handle(transaction, events) {
      const names = events.flatMap((each) => (each.type === "project.deleted" ? each.project : []));
      return removeOrphans(transaction, new Set(names));
    },
    resynchronise: (transaction) => removeOrphans(transaction, null),
  };
}
