// How far a policy is behind, for the API and the metrics.

import type { Env } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import {
  type Backlog,
  findCursor,
  type HoldReason,
  hasRows,
  type Loop,
  loop,
  readEvents,
  readHold,
  readLag,
  reasonToWait,
  scanValues,
  waitingText,
  withSnapshot,
} from "../../../base/index.ts";
import { listExecutions } from "../executions/executions.store.ts";
import type { FailingReference, PolicyStatus } from "../replication.ts";
import { changeQueues, comparisons } from "../workers/changes.store.ts";
import { wantsEvent } from "../workers/consumer.ts";
import { findLease } from "../workers/lease.ts";
import { isQueuePaused } from "../workers/queue.ts";
import { whyStopped } from "./filter-problems.store.ts";
import { compileFilters } from "./filters.core.ts";
import { cursorName, listPolicies } from "./policies.store.ts";
import { followsEvents, type Policy } from "./policy.core.ts";

const failuresShownMax = 20;
const unreadEventsMax = 100;
const policiesAtOnce = 32;
const metricsMs = 5_000;

/** Returns why some of the queued changes may wait, or null. */
export async function findHold(reader: Reader): Promise<HoldReason | null> {
  return reasonToWait(await readHold(reader), ["sends-by-rule", "acts-as-original"]);
}

export async function readStatus(
  reader: Snapshot,
  policy: Policy,
  nowMs: number,
): Promise<PolicyStatus> {
  const { id } = policy;
  const comparison = await comparisons.get(reader, { policy: id });
  const unread = await readUnread(reader, policy);
  let sinceMs = Math.min(comparison?.sinceMs ?? nowMs, unread.firstMs ?? nowMs);
  let pending = 0;
  let failing = 0;
  const failures: FailingReference[] = [];
  for (const queue of ["pending", "failing"] as const) {
    for await (const change of scanValues(
      reader,
      changeQueues[queue],
      changeQueues[queue].range({ policy: id }),
    )) {
      const { repository, reference, failure } = change;
      if (change.isImplied && failure === null) continue;
      pending += 1;
      sinceMs = Math.min(sinceMs, change.sinceMs);
      if (failure === null) continue;
      failing += 1;
      if (failing <= failuresShownMax) failures.push({ repository, reference, ...failure });
    }
  }
  const [lastExecution = null] = await listExecutions(reader, id, { index: "all", limit: 1 });
  const held = pending > 0 || comparison !== null ? await findHold(reader) : null;
  return {
    policy,
    held: held && waitingText(held),
    pending,
    failing,
    failures,
    lagMs: nowMs - sinceMs,
    unreadEvents: unread.count,
    isComparing: comparison !== null,
    isPaused: await isQueuePaused(reader),
    stopped: await whyStopped(reader, policy),
    error: (await findLease(reader, id))?.error ?? "",
    lastExecution,
  };
}

/** Counts the queued changes of all policies, and the executions that wait for a paused queue. */
export async function readBacklog(reader: Snapshot, nowMs: number): Promise<Backlog> {
  let count = 0;
  let latencyMs = 0;
  const [policies, isPaused] = await Promise.all([
    listPolicies(reader, { skipsDamaged: true }),
    isQueuePaused(reader),
  ]);
  const enabled = policies.filter((policy) => policy.enabled);
  await forEachConcurrently(enabled, policiesAtOnce, async (policy) => {
    // Most policies are up to date, and a change in the other queue has failed and is not counted.
    if (await hasRows(reader, changeQueues.pending.range({ policy: policy.id }))) {
      const { pending, failing, lagMs } = await readStatus(reader, policy, nowMs);
      count += pending - failing;
      if (pending > failing) latencyMs = Math.max(latencyMs, lagMs);
    }
    if (!isPaused) return;
    for (const { trigger, startMs } of await listExecutions(reader, policy.id, { index: "open" })) {
      if (trigger === "event_based") continue;
      count += 1;
      latencyMs = Math.max(latencyMs, nowMs - startMs);
    }
  });
  return { count, latencyMs };
}

/**
 * Counts the events that concern the policy and are not queued yet, and returns the time of the
 * first. Events after the first `unreadEventsMax` are counted without being read.
 */
async function readUnread(
  reader: Reader,
  policy: Policy,
): Promise<{ readonly count: number; readonly firstMs: number | null }> {
  const after = await findCursor(reader, cursorName(policy.id));
  if (after === null) return { count: 0, firstMs: null };
  const filters = compileFilters(policy.filters);
  const { events } = await readEvents(reader, { after, limit: unreadEventsMax });
  const wanted = events.filter((event) => wantsEvent({ policy, filters }, event));
  const unexamined = ((await readLag(reader, cursorName(policy.id))) ?? 0) - events.length;
  return { count: wanted.length + unexamined, firstMs: wanted[0]?.occurredMs ?? null };
}

/** Returns true if the policy's cursor has not passed all of the events up to `untilMs`. */
export async function hasUnreadEvents(
  reader: Reader,
  policy: Policy,
  untilMs: number,
): Promise<boolean> {
  const { count, firstMs } = await readUnread(reader, policy);
  return count > 0 && (firstMs ?? 0) <= untilMs;
}

/** Publishes the lag of the event-based policies. Every process reports the same values. */
export function createLagMetrics(env: Env, store: Store): Loop {
  const gauge = (name: string, help: string, read: (status: PolicyStatus) => number) => ({
    gauge: env.metrics.gauge(name, { help, labels: ["policy"] }),
    read,
  });
  const gauges = [
    gauge(
      "sampan_replication_lag_seconds",
      "Age of the oldest change that is not replicated.",
      ({ lagMs }) => lagMs / 1_000,
    ),
    gauge(
      "sampan_replication_pending",
      "Tags and untagged artifacts that wait for replication, including the failing ones.",
      ({ pending }) => pending,
    ),
    gauge(
      "sampan_replication_failing",
      "Tags and untagged artifacts whose replication has failed or was stopped.",
      ({ failing }) => failing,
    ),
    gauge(
      "sampan_replication_unread_events",
      "Events for the policy that it has not read yet.",
      ({ unreadEvents }) => unreadEvents,
    ),
  ];
  let published: readonly string[] = [];

  async function publish(reader: Snapshot): Promise<void> {
    const policies = (await listPolicies(reader, { skipsDamaged: true })).filter(followsEvents);
    const names = policies.map(({ name }) => name);
    for (const policy of published.filter((name) => !names.includes(name))) {
      for (const { gauge } of gauges) gauge.set(0, { policy });
    }
    published = names;
    for (const policy of policies) {
      const status = await readStatus(reader, policy, env.clock.now());
      for (const { gauge, read } of gauges) gauge.set(read(status), { policy: policy.name });
    }
  }

  return loop({
    name: "replication metrics",
    effects: "none",
    everyMs: metricsMs,
    async run() {
      const startMs = env.clock.monotonic();
      await withSnapshot(store, publish);
      // Counting a long queue takes at most a tenth of the time.
      const restMs = 10 * (env.clock.monotonic() - startMs);
      return { waitMs: Math.min(60_000, Math.max(metricsMs, restMs)) };
    },
  });
}
