// Checks that event-based and scheduled policies replicate, and that replicas enforce pull policies.

import { forEachConcurrently } from "@sampan/env/async";
import { type HealthCheck, type Problem, shellWord } from "@sampan/env/health";
import type { Snapshot, Store } from "@sampan/kv/txn";
import {
  type CheckDeps,
  checkedTogetherMax,
  listValues,
  readReleasedMs,
  scanValues,
  stuckMs,
  withoutSecrets,
  withSnapshot,
} from "../../base/index.ts";
import { skippedText } from "./executions/execution.core.ts";
import { listExecutions, listTasks } from "./executions/executions.store.ts";
import { whyStopped } from "./policies/filter-problems.store.ts";
import { listPolicies } from "./policies/policies.store.ts";
import { hasEvents, type Policy } from "./policies/policy.core.ts";
import { findHold } from "./policies/status.job.ts";
import { type Link, policyLinks } from "./rules/tables.store.ts";
import { nameOf } from "./transfer/item.core.ts";
import { type Change, changeQueues, comparisons, type Queue } from "./workers/changes.store.ts";
import { findLease } from "./workers/lease.ts";
import { isQueuePaused } from "./workers/queue.ts";

/** A longer queue is judged by this many of its changes. */
const changesMax = 1_000;
const recent = { index: "all", limit: 10 } as const;

type Fault = Omit<Problem, "object" | "page">;

export const replicationStuck: HealthCheck<CheckDeps> = {
  name: "replication-stuck",
  title: "Replication is stuck",
  severity: "error",
  description:
    "The backlog of an event-based policy has not moved for 5 minutes. " +
    "Single artifacts that fail for that long are a warning.",
  remedy: "Fix the cause in `sampan replication status POLICY`.",
  run: ({ env, store }) =>
    checkPolicies(store, async (reader, policy) => {
      if (!hasEvents(policy)) return null;
      const nowMs = env.clock.now();
      const [blocked, failing] = await Promise.all([
        findBlockage(reader, policy, nowMs),
        findOldest(reader, policy, "failing"),
      ]);
      if (blocked !== null || !failing?.failure || isRecent(failing.sinceMs, nowMs)) return blocked;
      const name = shellWord(policy.name);
      return {
        severity: "warning",
        message: `${nameOf(failing)} is not replicated: ${failing.failure.message}.`,
        remedy:
          `Fix the causes in \`sampan replication status ${name}\`, ` +
          `and run \`sampan replication run ${name}\`.`,
        sinceMs: failing.sinceMs,
      };
    }),
};

export const replicationFailed: HealthCheck<CheckDeps> = {
  name: "replication-failed",
  title: "A scheduled replication failed",
  severity: "warning",
  description: "The last run of a scheduled replication policy failed.",
  remedy: "Fix the cause, then `sampan replication run POLICY`.",
  run: ({ store }) =>
    checkPolicies(store, async (reader, policy) => {
      if (policy.trigger.type !== "scheduled") return null;
      const executions = await listExecutions(reader, policy.id, recent);
      const last = executions.find(
        ({ status, statusText }) =>
          status === "Succeed" || (status === "Failed" && statusText !== skippedText),
      );
      if (last?.status !== "Failed") return null;
      const name = shellWord(policy.name);
      return {
        message: `The last run failed: ${last.statusText}.`,
        remedy:
          `Fix the cause in \`sampan replication logs ${name} ${last.id} --failed\`, ` +
          `and run \`sampan replication run ${name}\`.`,
        sinceMs: last.endMs ?? last.startMs,
      };
    }),
};

const rulesRemedy =
  "At the destination, scan or sign the images that the pull policy would deny. " +
  "Then run `sampan project follow PROJECT`, or turn on the policy.";

export const replicationRules: HealthCheck<CheckDeps> = {
  name: "replication-rules",
  title: "A replica lacks a pull policy",
  severity: "warning",
  description: "A replicated project may serve images that its source denies.",
  remedy: rulesRemedy,
  run: ({ store }) =>
    checkPolicies(store, async (reader, policy) => {
      const range = policyLinks.range({ policy: policy.id });
      const links = await listValues(reader, policyLinks, range, { skipsDamaged: true });
      const [first, ...others] = links.filter(({ problem }) => problem !== "");
      if (first === undefined) return await findDeniedReductions(reader, policy, links);
      const more = others.length === 0 ? "" : ` So do ${others.length} more.`;
      return {
        message: `The replica differs from its source: ${first.problem}.${more}`,
        remedy: rulesRemedy,
      };
    }),
};

/** An event-based policy replaces its reduced indexes at once, and any other in its next run. */
async function findDeniedReductions(
  reader: Snapshot,
  policy: Policy,
  links: readonly Link[],
): Promise<Fault | null> {
  const sinceMs = links.reduce((latest, link) => Math.max(latest, link.wholeSinceMs ?? 0), 0);
  if (sinceMs === 0 || hasEvents(policy)) return null;
  const executions = await listExecutions(reader, policy.id, { index: "all" });
  if (executions.some(({ status, startMs }) => status === "Succeed" && startMs >= sinceMs))
    return null;
  return {
    message:
      "The replica now requires signatures, which the indexes that the policy has reduced lack.",
    remedy: `To replace them with the signed ones, run \`sampan replication run ${shellWord(policy.name)}\`.`,
  };
}

function checkPolicies(
  store: Store,
  check: (reader: Snapshot, policy: Policy) => Promise<Fault | null>,
): Promise<Problem[]> {
  return withSnapshot(store, async (reader) => {
    const problems: Problem[] = [];
    const policies = await listPolicies(reader, { skipsDamaged: true });
    await forEachConcurrently(policies, checkedTogetherMax, async (policy) => {
      const fault = policy.enabled ? await check(reader, policy) : null;
      if (fault === null) return;
      const message = withoutSecrets(fault.message);
      problems.push({ ...fault, message, object: policy.name, page: "/admin/replication" });
    });
    return problems;
  });
}

/** A transfer that stalls becomes an error, so a worker without one is copying, however slowly. */
async function findBlockage(
  reader: Snapshot,
  policy: Policy,
  nowMs: number,
): Promise<Fault | null> {
  const [oldest, comparison] = await Promise.all([
    findOldest(reader, policy, "pending"),
    comparisons.get(reader, { policy: policy.id }),
  ]);
  const sinceMs = Math.min(...[oldest, comparison].flatMap((each) => each?.sinceMs ?? []));
  if (!Number.isFinite(sinceMs) || isRecent(sinceMs, nowMs) || (await isQueuePaused(reader)))
    return null;
  const [lease, stopped, held, releasedMs] = await Promise.all([
    findLease(reader, policy.id),
    whyStopped(reader, policy),
    findHold(reader),
    readReleasedMs(reader),
  ]);
  // A worker leaves the changes that wait for the hold, which has its own finding.
  const wasHeld = held !== null || isRecent(releasedMs, nowMs);
  const cause = stopped ?? lease?.error ?? (wasHeld ? "" : "no registry is working on the policy");
  if (cause === "" || (await hasCopiedRecently(reader, policy, nowMs))) return null;
  return {
    message: `Changes are waiting, and none is being replicated: ${cause}.`,
    remedy:
      "Fix that cause, and the policy continues by itself. " +
      `\`sampan replication status ${shellWord(policy.name)}\` shows the backlog.`,
    sinceMs,
  };
}

async function hasCopiedRecently(
  reader: Snapshot,
  policy: Policy,
  nowMs: number,
): Promise<boolean> {
  for (const { id, succeed, endMs } of await listExecutions(reader, policy.id, recent)) {
    if (succeed === 0 || (endMs !== null && !isRecent(endMs, nowMs))) continue;
    const tasks = await listTasks(reader, id);
    if (tasks.some((task) => task.status === "Succeed" && isRecent(task.endMs ?? 0, nowMs)))
      return true;
  }
  return false;
}

async function findOldest(reader: Snapshot, policy: Policy, queue: Queue): Promise<Change | null> {
  let oldest: Change | null = null;
  let count = 0;
  for await (const change of scanValues(
    reader,
    changeQueues[queue],
    changeQueues[queue].range({ policy: policy.id }),
  )) {
    if (oldest === null || change.sinceMs < oldest.sinceMs) oldest = change;
    if (++count === changesMax) break;
  }
  return oldest;
}

/** A time from a clock that was ahead must not hide a backlog. */
function isRecent(sinceMs: number, nowMs: number): boolean {
  return Math.abs(nowMs - sinceMs) < stuckMs;
}
