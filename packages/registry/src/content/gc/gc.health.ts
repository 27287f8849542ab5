// Checks that garbage collection frees space.

import { type HealthCheck, type Problem, roughDuration } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  isPaused,
  millisecondsOf,
  readConfiguration,
  readReasonToWait,
  readReleasedMs,
  withSnapshot,
} from "../../base/index.ts";
import { listHolds } from "./backup-holds.ts";
import { garbageCollection } from "./collect.job.ts";
import { listWork } from "./work-queue.ts";

const holdMsMax = 24 * 3_600_000;
const overdueMsMax = 6 * 3_600_000;

export const gcChecks: readonly HealthCheck<{ store: Store; graceMs: number }>[] = [
  {
    name: "gc-paused",
    title: "Garbage collection is paused",
    severity: "warning",
    description:
      "Garbage collection is stopped by its paused queue, read-only mode, " +
      "or a backup that has run for a day.",
    remedy: "Resume the queue, end read-only mode, or stop the backup.",
    run: ({ store }) => withSnapshot(store, findPauses),
  },
  {
    name: "gc-stalled",
    title: "Garbage collection is overdue",
    severity: "warning",
    description: "Garbage collection is not paused, but is over 6 hours behind.",
    remedy: "Fix the cause in the server's log.",
    // The grace period is a setting of this process.
    isLocal: true,
    intervalMs: 300_000,
    // The collector needs time to catch up after a pause or a restart.
    forMs: 600_000,
    run: ({ store, graceMs }) => withSnapshot(store, (reader) => findStall(reader, graceMs)),
  },
];

async function findPauses(reader: Reader): Promise<Problem[]> {
  const [isQueuePaused, configuration, holds] = await Promise.all([
    isPaused(reader, garbageCollection),
    readConfiguration(reader),
    listHolds(reader),
  ]);
  const problems: Problem[] = [];
  if (isQueuePaused) {
    problems.push({
      object: "queue",
      message: "The queue of garbage collection is paused, so deletions free no space.",
      remedy: "Run `sampan job resume garbage_collection`.",
      page: "/admin/jobs/queues",
    });
  }
  if (configuration.read_only) {
    problems.push({
      object: "read-only mode",
      message: "The registry is in read-only mode, so it refuses pushes and frees no space.",
      remedy: "Run `sampan config set read_only false`.",
      page: "/admin/settings",
    });
  }
  const nowMs = millisecondsOf(reader.startTs);
  const running = holds.filter(({ expiresMs }) => expiresMs >= nowMs);
  const sinceMs = Math.min(...running.map(({ sinceTs }) => millisecondsOf(BigInt(sinceTs))));
  if (nowMs - sinceMs > holdMsMax) {
    problems.push({
      object: "backup",
      message:
        `A backup has run for ${roughDuration(nowMs - sinceMs)}, ` +
        "and no blob is deleted until it ends.",
      remedy:
        "If it hangs, stop its command, " +
        "or restart the registry if `sampan backup status` shows it as scheduled.",
      page: "/admin/backups",
      sinceMs,
    });
  }
  return problems;
}

async function findStall(reader: Reader, graceMs: number): Promise<Problem[]> {
  const stages = ["freed", "linked", "condemned"] as const;
  const [pauses, held, releasedMs, oldest] = await Promise.all([
    findPauses(reader),
    readReasonToWait(reader, "deletes-blobs"),
    readReleasedMs(reader),
    Promise.all(stages.map((stage) => listWork(reader, stage, { after: null, limit: 1 }))),
  ]);
  const dueTimes = oldest
    .flat()
    .map(({ stage, startTs }) => millisecondsOf(startTs) + (stage === "freed" ? 0 : graceMs));
  const sinceMs = Math.max(Math.min(...dueTimes), releasedMs);
  const overdueMs = millisecondsOf(reader.startTs) - sinceMs;
  if (pauses.length > 0 || held !== null || overdueMs < overdueMsMax) return [];
  const message = `Garbage collection is ${roughDuration(overdueMs)} behind.`;
  const remedy =
    "If `sampan gc status` shows no progress, " +
    'search the log for "garbage collection failed" and fix the cause.';
  return [{ object: "queue", message, remedy, page: "/admin/gc", sinceMs }];
}
