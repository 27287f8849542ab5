// The records of retention.
//
// An execution is one job of the shared queue. Its tasks are not jobs, so a project may have any number
// of repositories.

import type { Range, Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  deleteSchedule,
  type EventBody,
  fields,
  findRow,
  isSequenceNumber,
  json,
  plainText,
  projectRecords,
  type Repair,
  scanValues,
  table,
  u32,
} from "../../base/index.ts";
import type { Policy } from "./policy.core.ts";

export const retentionJob = "RETENTION";
export const sweepJob = "RETENTION_SWEEP";

export const vendorOf = (policy: number) => ({ type: retentionJob, id: policy });

/** The parameters of the job, and so the first attributes of its execution. */
export type RunParameters = {
  readonly policy: number;
  readonly revision: number;
  readonly isDryRun: boolean;
  readonly actor: string;
};

export interface Counts {
  readonly total: number;
  readonly retained: number;
  readonly deletedArtifacts: number;
  readonly deletedTags: number;
  readonly freedBytes: number;
  /** The bytes that only the recycle bin still holds. */
  readonly trashBytes?: number;
  /** The part of `retained` that stays only because it was restored recently. */
  readonly spared?: number;
  /** The part that stays only because it runs. */
  readonly running?: number;
  /** The repositories that are left empty (`isEmptied`). */
  readonly emptied?: number;
}

export const noCounts: Counts = {
  total: 0,
  retained: 0,
  deletedArtifacts: 0,
  deletedTags: 0,
  freedBytes: 0,
};

type FinishedEvent = Extract<EventBody, { readonly type: "retention.finished" }>;

export interface Task extends Counts {
  /** Consecutive from 1 in each execution. */
  readonly id: number;
  readonly repository: RepositoryName;
  readonly status: "Running" | FinishedEvent["status"];
  readonly startMs: number;
  readonly endMs: number | null;
  /** The first deletions of a running task, for the event that ends it. */
  readonly deleted: FinishedEvent["deleted"];
}

export interface ExecutionOf {
  readonly policy: number;
  readonly execution: number;
}

export const retentionPolicies = table({
  prefix: ["retention", 1],
  key: u32,
  value: json<Policy>(3),
  name: "the retention policy",
  repair: withoutRules,
});

/** A policy without rules deletes nothing. */
async function withoutRules({ transaction, nowMs }: Repair, id: number): Promise<Policy | null> {
  await deleteSchedule(transaction, vendorOf(id));
  const owner = await findRow(
    transaction,
    projectRecords,
    ({ value }) => value.metadata["retention_id"] === String(id),
  );
  if (owner === null) return null;
  return {
    id,
    project: owner.value.name,
    projectId: owner.value.id,
    rules: [],
    unit: "artifact",
    cron: "",
    // No queued run has so high a revision.
    revision: Math.floor(nowMs),
    changeTs: String(transaction.startTs),
  };
}

/** The result of one repository. */
export const retentionTasks = table({
  prefix: ["retention", 2],
  key: fields({ policy: u32, execution: u32, task: u32 }),
  value: json<Task>(),
  name: "the retention task",
  repair: "delete",
});

export const retentionLogs = table({
  prefix: ["retention", 3],
  key: fields({ policy: u32, execution: u32, task: u32, piece: u32 }),
  value: plainText,
  name: "the log of the retention task",
  repair: "delete",
});

/** The tasks and logs of the policy's executions from `first` to `last`. */
export function historyRanges(policy: number, first: number, last: number): Range[] {
  return [retentionLogs, retentionTasks].map((each) => ({
    start: each.range({ policy, execution: first }).start,
    end: each.range({ policy, execution: last }).end,
  }));
}

export async function findPolicy(reader: Reader, id: number): Promise<Policy | null> {
  return isSequenceNumber(id) ? await retentionPolicies.get(reader, id) : null;
}

export function scanPolicies(reader: Reader): AsyncGenerator<Policy> {
  return scanValues(reader, retentionPolicies, undefined, { skipsDamaged: true });
}

const tasksRange = ({ policy, execution }: ExecutionOf) =>
  retentionTasks.range({ policy, execution });

export function scanTasks(reader: Reader, of: ExecutionOf): AsyncGenerator<Task> {
  return scanValues(reader, retentionTasks, tasksRange(of));
}

export async function pageTasks(
  reader: Snapshot,
  of: ExecutionOf,
  page: { readonly skip: number; readonly limit: number },
): Promise<{ readonly tasks: readonly Task[]; readonly total: number }> {
  const { total, keys } = await reader.count(tasksRange(of), page);
  const tasks = await retentionTasks.readable.getMany(reader, keys.map(retentionTasks.idOf));
  return { tasks: tasks.filter((task) => task !== null), total };
}

/** More than the longest log has. */
const logPiecesMax = 1_000;

/** Returns null if the execution has no such task. */
export async function readTaskLog(
  reader: Reader,
  of: ExecutionOf,
  task: number,
): Promise<string | null> {
  const id = { policy: of.policy, execution: of.execution, task };
  if (!isSequenceNumber(task) || !(await retentionTasks.has(reader, id))) return null;
  const pieces = await retentionLogs.scan(reader, retentionLogs.range(id), { limit: logPiecesMax });
  return pieces.map(({ value }) => value).join("");
}
