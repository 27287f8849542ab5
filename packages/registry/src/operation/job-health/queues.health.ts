// Checks that jobs start and advance.

import { type HealthCheck, type Problem, roughDuration } from "@sampan/env/health";
import type { Snapshot } from "@sampan/kv/txn";
import {
  type CheckDeps,
  type FindStalls,
  isPaused,
  type JobKind,
  jobSchedules,
  listLeases,
  momentsRange,
  scheduleMoments,
  schedulerQueue,
  stuckMs,
  waitingRange,
  waitingTasks,
  withSnapshot,
} from "../../base/index.ts";
import { garbageCollection } from "../../content/index.ts";

interface Deps extends CheckDeps {
  readonly kinds: readonly JobKind[];
}

interface Queue {
  readonly name: string;
  readonly isPaused: boolean;
  /** The task or schedule that has been due for longest. */
  readonly first: { readonly id: number; readonly dueMs: number } | null;
}

const page = "/admin/jobs/queues";

function readQueues(reader: Snapshot, { env, kinds }: Deps): Promise<Queue[]> {
  const read = async (name: string): Promise<Queue> => {
    const [paused, first] = await Promise.all([
      isPaused(reader, name),
      findFirst(reader, name, env.clock.now()),
    ]);
    return { name, isPaused: paused, first };
  };
  return Promise.all([schedulerQueue, ...kinds.map(({ name }) => name)].map(read));
}

async function findFirst(reader: Snapshot, name: string, nowMs: number): Promise<Queue["first"]> {
  const range = name === schedulerQueue ? momentsRange(nowMs) : waitingRange(name, nowMs);
  const [entry] = await reader.scan(range, { limit: 1, keysOnly: true });
  if (entry === undefined) return null;
  if (name === schedulerQueue) {
    const schedule = await jobSchedules.get(reader, scheduleMoments.idOf(entry.key).vendor);
    return schedule && { id: schedule.id, dueMs: schedule.nextMs };
  }
  const { task, dueMs } = waitingTasks.idOf(entry.key);
  return { id: task, dueMs };
}

export const jobQueueStuck: HealthCheck<Deps & { readonly findStalls: FindStalls }> = {
  name: "job-queue-stuck",
  title: "A job queue is stuck",
  severity: "error",
  description: "A queue has started none of its due jobs for 5 minutes, although there is room.",
  remedy: "Fix the cause in the registry's log, or restart the registry.",
  isLocal: true,
  async run(deps) {
    const [queues, leases] = await withSnapshot(deps.store, (reader) =>
      Promise.all([readQueues(reader, deps), listLeases(reader)]),
    );
    const oldMs = deps.env.clock.now() - stuckMs;
    // A job may wait behind running ones for any time. If those hang, `job-hung` reports them.
    const running = leases.filter(({ beatMs }) => beatMs > oldMs).map(({ kind }) => kind);
    const waiting = new Map<string, number>();
    for (const { name, isPaused, first } of queues) {
      const hasRoom = !running.includes(name);
      // A postponed job and a schedule come back with the same ID, but with a later time.
      if (first !== null && !isPaused && hasRoom) waiting.set(name, first.dueMs + first.id);
    }
    return deps.findStalls(waiting).map((stall) => ({
      ...stall,
      message: "Jobs are due, but no registry starts them.",
      remedy:
        "Fix the cause in the registry's log, " +
        "or restart the registry. `sampan job queues` shows the backlog.",
      page,
    }));
  },
};

export const jobQueuePaused: HealthCheck<Deps> = {
  name: "job-queue-paused",
  title: "Jobs wait in a paused queue",
  severity: "warning",
  description: "Work has waited for 5 minutes in a paused queue other than garbage collection's.",
  remedy: "`sampan job resume KIND`",
  run: (deps) =>
    withSnapshot(deps.store, async (reader) => {
      const nowMs = deps.env.clock.now();
      const problems: Problem[] = [];
      for (const { name, isPaused, first } of await readQueues(reader, deps)) {
        if (!isPaused || name === garbageCollection) continue;
        const kind = deps.kinds.find((each) => each.name === name);
        const other = await kind?.countOtherWork?.(reader, nowMs);
        const sinceMs = Math.min(first?.dueMs ?? nowMs, nowMs - (other?.latencyMs ?? 0));
        if (nowMs - sinceMs < stuckMs) continue;
        const message = "The queue is paused, and work is waiting in it.";
        const remedy = `Run \`sampan job resume ${name.toLowerCase()}\`.`;
        problems.push({ object: name, message, remedy, page, sinceMs });
      }
      return problems;
    }),
};

export const jobHung: HealthCheck<Deps> = {
  name: "job-hung",
  title: "A job makes no progress",
  severity: "warning",
  description:
    "A running job has shown no progress for 5 minutes, or for an hour if it has long steps, as a scan does.",
  remedy: "`sampan job logs ID`, then `sampan job stop ID`",
  async run({ store, kinds }) {
    const leases = await withSnapshot(store, listLeases);
    return leases.flatMap(({ kind, task, beatMs, quietMs = 0 }) => {
      const limitMs = kinds.find(({ name }) => name === kind)?.hasLongSteps ? 3_600_000 : stuckMs;
      if (quietMs < limitMs) return [];
      return {
        object: `${kind} ${task}`,
        message: `The job has shown no progress for over ${roughDuration(limitMs)}.`,
        remedy:
          `Read \`sampan job logs ${task}\`, and run \`sampan job stop ${task}\`. ` +
          "If it does not stop, restart the registry.",
        page: "/admin/jobs",
        sinceMs: beatMs - quietMs,
      };
    });
  },
};
