// The keys of replication, after its `featurePrefix`.
//
//   1 policy:u32                                 policy
//   2 policy:u32                                 activity: the policy has work, and from when
//   3 policy:u32 1                               lease of the process that does the work
//                2                               a full comparison is queued
//                3 repository:text kind:u8 reference:text    a change that is not replicated yet
//                4 repository:text kind:u8 reference:text    the same, after it has failed
//                5 repository:text digest        an unfinished upload
//                6 execution:u32                 (empty) an execution of the policy
//                7 execution:u32                 (empty) an execution in progress
//                8 repository:text reference:text            what the policy wrote at the destination
//                9                               the job queue was stopped
//   4 execution:u32                              execution
//   5 execution:u32 1 task:u32                   task
//                   2 task:u32 piece:u32         a piece of a task's log
//
// `kind` is 1 for a tag and 2 for a digest.

import type { Key, Range } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { digestSegment, textSegment, u8Segment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";

const kind = (number: number): string => featurePrefix("replication", number);
const state = (policy: number, part: number): string =>
  kind(3) + u32Segment(policy) + u8Segment(part);
const detail = (execution: number, part: number): string =>
  kind(5) + u32Segment(execution) + u8Segment(part);

export const policyKey = (id: number): Key => bytes(kind(1) + u32Segment(id));
export const policiesRange = (): Range => under(kind(1));

export const activityKey = (policy: number): Key => bytes(kind(2) + u32Segment(policy));
export const activitiesRange = (): Range => under(kind(2));

export const leaseKey = (policy: number): Key => bytes(state(policy, 1));
export const comparisonKey = (policy: number): Key => bytes(state(policy, 2));

export type Queue = "pending" | "failing";

const queuePrefix = (policy: number, queue: Queue): string =>
  state(policy, queue === "pending" ? 3 : 4);

export function changeKey(
  policy: number,
  queue: Queue,
  { repository, reference }: { readonly repository: string; readonly reference: string },
): Key {
  const type = u8Segment(reference.includes(":") ? 2 : 1);
  return bytes(
    queuePrefix(policy, queue) + textSegment(repository) + type + textSegment(reference),
  );
}

export const changesRange = (policy: number, queue: Queue): Range =>
  under(queuePrefix(policy, queue));

export function uploadKey(policy: number, repository: RepositoryName, digest: Digest): Key {
  return bytes(state(policy, 5) + textSegment(repository) + digestSegment(digest));
}

export const uploadsRange = (policy: number): Range => under(state(policy, 5));

export function copyKey(policy: number, repository: RepositoryName, reference: string): Key {
  return bytes(state(policy, 8) + textSegment(repository) + textSegment(reference));
}

export const copiesRange = (policy: number): Range => under(state(policy, 8));

export const queueStopKey = (policy: number): Key => bytes(state(policy, 9));

export type ExecutionIndex = "all" | "open";

const indexPrefix = (policy: number, index: ExecutionIndex): string =>
  state(policy, index === "all" ? 6 : 7);

export function executionIndexKey(policy: number, index: ExecutionIndex, execution: number): Key {
  return bytes(indexPrefix(policy, index) + u32Segment(execution));
}

export const executionIndexRange = (policy: number, index: ExecutionIndex): Range =>
  under(indexPrefix(policy, index));

/** Reads the execution ID from an `executionIndexKey`. */
export const executionOfKey = (key: Uint8Array): number =>
  Buffer.from(key).readUInt32BE(key.length - 4);

export const executionKey = (id: number): Key => bytes(kind(4) + u32Segment(id));

/** The tasks and logs of an execution. */
export const detailsRange = (execution: number): Range => under(kind(5) + u32Segment(execution));

export const taskKey = (execution: number, task: number): Key =>
  bytes(detail(execution, 1) + u32Segment(task));
export const tasksRange = (execution: number): Range => under(detail(execution, 1));

export const logKey = (execution: number, task: number, piece: number): Key =>
  bytes(detail(execution, 2) + u32Segment(task) + u32Segment(piece));
export const logRange = (execution: number, task: number): Range =>
  under(detail(execution, 2) + u32Segment(task));
