// Implements the operations of replication.ts, and the job that a policy's schedule starts.

import { type Env, err, ok } from "@sampan/env";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import {
  type Actor,
  createOutbox,
  isSequenceNumber,
  type JobKind,
  lineUpForNumber,
  readReasonToWait,
  runTransaction,
  scanValues,
  waitingText,
  withSnapshot,
} from "../../base/index.ts";
import { hasEnded, type ReplicationExecution, skippedText } from "./executions/execution.core.ts";
import {
  addExecution,
  endExecution,
  executionSequence,
  findExecution,
  listExecutions,
  listTasks,
  pageExecutions,
  putExecution,
  readLogPieces,
  replicationExecutions,
} from "./executions/executions.store.ts";
import { effectDigest, readRemoteUrl } from "./policies/confirmed.ts";
import { dryRun } from "./policies/dry-run.ts";
import {
  findPolicy,
  listPolicies,
  replicationJob,
  replicationPolicies,
} from "./policies/policies.store.ts";
import { createPolicy, deletePolicy, unknownPolicy, updatePolicy } from "./policies/policies.ts";
import { readBacklog, readStatus } from "./policies/status.job.ts";
import type { Outcome, Replication, ReplicationFailure } from "./replication.ts";
import { Owners } from "./transfer/owners.ts";
import { type ReplicationDeps, Sides } from "./transfer/sides.ts";
import { signalWork } from "./workers/changes.store.ts";
import { findLease } from "./workers/lease.ts";
import { isQueuePaused, stopQueue } from "./workers/queue.ts";

const listReadable = (reader: Reader) => listPolicies(reader, { skipsDamaged: true });

interface OperationDeps extends ReplicationDeps {
  /** Called after a write that may have queued work. */
  readonly wake: () => void;
}

/** The manual and scheduled executions of one policy that may be in progress. */
const openMax = 20;

export function createReplication(env: Env, deps: OperationDeps): Replication {
  const { store, wake } = deps;
  const read = <Value>(from: (reader: Snapshot) => Promise<Value>) => withSnapshot(store, from);
  return {
    listPolicies: () => read(listReadable),
    findPolicy: (id) => read((reader) => findPolicy(reader, id)),
    createPolicy: (fields, by) => createPolicy(store, fields, by).finally(wake),
    updatePolicy: (id, fields, by) => updatePolicy(store, { id, fields }, by).finally(wake),
    deletePolicy: (id, by) => deletePolicy(store, id, by).finally(wake),
    start: (policyId, by, options) =>
      start(store, { policyId, trigger: "manual", ...options }, by).finally(wake),
    stop: (executionId, by) => stop(store, executionId, by).finally(wake),
    listExecutions: (policyId) =>
      read(async (reader) => {
        const [policies, all] = await Promise.all([
          listReadable(reader),
          policyId === null
            ? Array.fromAsync(
                scanValues(reader, replicationExecutions, replicationExecutions.range(), {
                  skipsDamaged: true,
                }),
              )
            : listExecutions(reader, policyId, { index: "all" }),
        ]);
        const ids = new Set(policies.map(({ id }) => id));
        const executions = all.filter((each) => ids.has(each.policyId)).sort((a, b) => b.id - a.id);
        return await Promise.all(executions.map((execution) => withDelay(reader, execution)));
      }),
    pageExecutions: (policyId, window) =>
      read(async (reader) => {
        const policy =
          isSequenceNumber(policyId) && (await replicationPolicies.readable.get(reader, policyId));
        if (!policy) return { items: [], total: 0 };
        const { items, total } = await pageExecutions(reader, policyId, window);
        return { items: await Promise.all(items.map((each) => withDelay(reader, each))), total };
      }),
    findExecution: (id) =>
      read(async (reader) => {
        const execution = await findExecution(reader, id);
        // The executions of a deleted policy are removed in the background.
        if (execution === null || !(await findPolicy(reader, execution.policyId))) return null;
        return await withDelay(reader, execution);
      }),
    listTasks: (executionId) => read((reader) => listTasks(reader, executionId)),
    readLog: (executionId, taskId) =>
      read(async (reader) => (await readLogPieces(reader, executionId, taskId))?.join("") ?? null),
    status: (policyId) =>
      read(async (reader) => {
        const policy = await findPolicy(reader, policyId);
        return policy && (await readStatus(reader, policy, env.clock.now()));
      }),
    async dryRun(policyId, signal = new AbortController().signal) {
      const policy = await read((reader) => findPolicy(reader, policyId));
      if (policy === null) return unknownPolicy(policyId);
      const sides = await Sides.open(env, deps, policy);
      return await dryRun(sides, new Owners(deps.store, sides), signal);
    },
  };
}

/** The job only starts an execution, which the policy's worker then runs. */
export function createScheduledReplication({ store, wake }: OperationDeps): JobKind {
  return {
    name: replicationJob,
    effects: ["sends-by-rule"],
    runsMax: 4,
    triesMax: 3,
    kept: 10,
    stopOtherWork: (by) => stopQueue(store, by).finally(wake),
    countOtherWork: readBacklog,
    async run({ env, log }, parameters) {
      const request = { policyId: Number(parameters["policyId"]), trigger: "scheduled" } as const;
      const started = await start(store, request, { actor: "", nowMs: env.clock.now() });
      wake();
      if (started.ok) log.info(`started replication execution ${started.value.id}`);
      else if ("message" in started.error) log.warn(started.error.message);
      else throw new Error("cannot start the execution: the metadata store is busy");
    },
  };
}

/** Shows why an execution in progress is waiting. */
async function withDelay(
  reader: Reader,
  execution: ReplicationExecution,
): Promise<ReplicationExecution> {
  if (hasEnded(execution.status)) return execution;
  if (await isQueuePaused(reader)) {
    const statusText =
      "the replication queue is paused; resume it with: sampan job resume replication";
    return { ...execution, statusText };
  }
  const held =
    execution.trigger === "event_based" ? null : await readReasonToWait(reader, "sends-by-rule");
  if (held !== null) return { ...execution, statusText: waitingText(held) };
  const error = (await findLease(reader, execution.policyId))?.error;
  return error ? { ...execution, statusText: `waiting for the registry: ${error}` } : execution;
}

interface StartRequest {
  readonly policyId: number;
  readonly trigger: "manual" | "scheduled";
  readonly isConfirmed?: boolean;
}

function start(
  store: Store,
  { policyId, trigger, isConfirmed }: StartRequest,
  { actor, nowMs }: Actor,
): Outcome<ReplicationExecution> {
  return runTransaction<ReplicationExecution, ReplicationFailure>(
    store,
    async (transaction, attempt) => {
      await lineUpForNumber(transaction, executionSequence, attempt);
      const policy = await findPolicy(transaction, policyId);
      if (policy === null) return unknownPolicy(policyId);
      const { name } = policy;
      if (attempt.mayBeDone) {
        const recent = await listExecutions(transaction, policyId, { index: "all" });
        const own = recent.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs)));
        if (own !== undefined) return ok(own);
      }
      if (!policy.enabled) {
        return err({
          code: "policy-disabled",
          message: `replication policy "${name}" is disabled`,
        });
      }
      const open = await listExecutions(transaction, policyId, { index: "open" });
      if (open.filter((each) => each.trigger !== "event_based").length >= openMax) {
        const message = `replication policy "${name}" already has ${openMax} executions in progress`;
        return err({ code: "policy-busy", message });
      }
      const fields = { policyId, trigger, operator: actor, startMs: nowMs };
      const execution = await addExecution(transaction, {
        ...fields,
        ...(isConfirmed && {
          confirmed: effectDigest(policy, await readRemoteUrl(transaction, policy)),
        }),
      });
      signalWork(transaction, policyId);
      if (trigger === "manual") {
        const event = {
          resource: "replication",
          operation: "create",
          name,
          details: `execution ${execution.id}`,
          project: null,
        } as const;
        createOutbox(transaction, { actor, occurredMs: nowMs }).add({ type: "managed", ...event });
      }
      if (policy.singleActiveReplication && open.length > 0) {
        const cause = { status: "Failed", text: skippedText } as const;
        await endExecution(transaction, execution.id, { nowMs, cause });
      }
      return ok((await findExecution(transaction, execution.id)) ?? execution);
    },
  );
}

function stop(store: Store, id: number, { actor, nowMs }: Actor): Outcome<null> {
  return runTransaction<null, ReplicationFailure>(store, async (transaction) => {
    const execution = await findExecution(transaction, id);
    const policy = execution && (await findPolicy(transaction, execution.policyId));
    if (execution === null || policy === null) {
      return err({ code: "execution-unknown", message: `replication execution ${id} not found` });
    }
    if (hasEnded(execution.status) || execution.isStopping) return ok(null);
    putExecution(transaction, { ...execution, isStopping: true });
    signalWork(transaction, policy.id);
    const event = {
      resource: "replication",
      operation: "update",
      verb: "stop",
      name: policy.name,
    } as const;
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "managed", ...event, details: `execution ${id}`, project: null });
    return ok(null);
  });
}
