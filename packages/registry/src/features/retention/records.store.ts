// The records of retention, after `featurePrefix("retention", kind)`.
//
//   1  policy:u32                                    policy
//   2  policy:u32 execution:u32 task:u32             the result of one repository
//   3  policy:u32 execution:u32 task:u32 piece:u32   a piece of that task's log, as text
//
// An execution is one job of the shared queue. Its tasks are not jobs, so a project may have any number
// of repositories.

import type { Key, Range, Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { EventBody } from "../../events/event.ts";
import { u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { decodeJson } from "../../meta/record-bytes.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { findRecord, scanRecords } from "../replication/records.store.ts";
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

const kinds = { policy: 1, task: 2, log: 3 } as const;

const prefix = (kind: keyof typeof kinds, ...numbers: number[]): string =>
  featurePrefix("retention", kinds[kind]) + numbers.map((each) => u32Segment(each)).join("");

export const policyKey = (id: number): Key => bytes(prefix("policy", id));

export function taskKey({ policy, execution }: ExecutionOf, task: number): Key {
  return bytes(prefix("task", policy, execution, task));
}

export function logKey({ policy, execution }: ExecutionOf, task: number, piece: number): Key {
  return bytes(prefix("log", policy, execution, task, piece));
}

/** The tasks and logs of the policy's executions from `first` to `last`. */
export function historyRanges(policy: number, first: number, last: number): Range[] {
  return (["log", "task"] as const).map((kind) => ({
    start: bytes(prefix(kind, policy, first)),
    end: under(prefix(kind, policy, last)).end,
  }));
}

const policyVersionMax = 3;

export async function findPolicy(reader: Reader, id: number): Promise<Policy | null> {
  const value = isSequenceNumber(id) ? await reader.get(policyKey(id)) : null;
  return value === null ? null : decodeJson<Policy>(value, policyVersionMax);
}

export function scanPolicies(reader: Reader): AsyncGenerator<Policy> {
  return scanRecords<Policy>(reader, under(prefix("policy")), {
    versionMax: policyVersionMax,
    skipsDamaged: true,
  });
}

const tasksRange = ({ policy, execution }: ExecutionOf) => under(prefix("task", policy, execution));

export function scanTasks(reader: Reader, of: ExecutionOf): AsyncGenerator<Task> {
  return scanRecords<Task>(reader, tasksRange(of));
}

export async function pageTasks(
  reader: Snapshot,
  of: ExecutionOf,
  page: { readonly skip: number; readonly limit: number },
): Promise<{ readonly tasks: readonly Task[]; readonly total: number }> {
  const { total, keys } = await reader.count(tasksRange(of), page);
  const tasks = await Promise.all(keys.map((key) => findRecord<Task>(reader, Buffer.from(key))));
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
  if (!isSequenceNumber(task) || (await reader.get(taskKey(of, task))) === null) return null;
  const range = under(prefix("log", of.policy, of.execution, task));
  const pieces = await reader.scan(range, { limit: logPiecesMax });
  return Buffer.concat(pieces.map(({ value }) => value)).toString("utf8");
}
