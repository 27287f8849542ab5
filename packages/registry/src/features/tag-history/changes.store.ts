// Records the changes of tags. A change is one row, which the transaction that writes the tag adds
// without a read.
//
//   kind 1   project:u32 path:text tag:text startTs:u64   →   version ‖ flags:u8 ‖ atMs:varint ‖
//            actor:text ‖ cause:u8 ‖ [executionId:varint] ‖ [digest] ‖ [previous digest ‖ pushedMs:varint]
//   kind 2   cause:u8 isRemote:u8 execution:u64, then as kind 1   →   (empty) the execution deleted or
//            overwrote the tag
//   kind 3   project:u32   →   the time since which the history is complete (horizon.store.ts)
//
// Transactions that write the same tag conflict, so their start timestamps are in commit order,
// whatever the clocks of the registries say.

import { IoError } from "@sampan/env";
import type { Entry, Key, Timestamp, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { type Cause, causeTypes } from "../../core/cause.ts";
import { textSegment, u8Segment, u32Segment, u64Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey } from "../../meta/keys.ts";
import { RecordReader, RecordWriter } from "../../meta/record-bytes.ts";
import { pathOf } from "../trash/entries/keys.store.ts";

export interface ProjectTag {
  readonly projectId: number;
  /** The repository without its project, which may be restored under another name. */
  readonly path: string;
  readonly tag: Tag;
}

interface Change {
  /** Null if the tag was deleted. */
  readonly digest: Digest | null;
  /** The tag's record before the change, or null if there was none. */
  readonly previous: { readonly digest: Digest; readonly pushedMs: number } | null;
  readonly actor: string;
  readonly cause: Cause;
  /** Wall clock, milliseconds since the epoch. */
  readonly atMs: number;
}

export interface TagChange extends Change, Omit<ProjectTag, "path"> {
  readonly repository: RepositoryName;
}

export interface StoredChange extends Change, ProjectTag {
  readonly startTs: Timestamp;
  /** True if earlier changes have expired, and `previous` with them. */
  readonly isTruncated: boolean;
}

const changeVersion = 1;
const flags = { digest: 1, previous: 2, execution: 4, remote: 8, truncated: 16 } as const;

export const changesPrefix = featurePrefix("tagHistory", 1);

export function tagSegments({ projectId, path, tag }: ProjectTag): string {
  return u32Segment(projectId) + textSegment(path) + textSegment(tag);
}

function changeKey(tag: ProjectTag, startTs: Timestamp): Key {
  return bytes(changesPrefix + tagSegments(tag) + u64Segment(startTs));
}

export function executionPrefix({ type, isRemote, executionId = 0 }: Cause): string {
  const kind = u8Segment(causeTypes.indexOf(type)) + u8Segment(isRemote === true ? 1 : 0);
  return featurePrefix("tagHistory", 2) + kind + u64Segment(BigInt(executionId));
}

function executionKey(change: Change, tag: ProjectTag, startTs: Timestamp): Key | null {
  if (change.cause.executionId === undefined || change.previous === null) return null;
  return bytes(executionPrefix(change.cause) + tagSegments(tag) + u64Segment(startTs));
}

/** Call it once for each tag that the transaction creates, moves or deletes. It writes one or two keys. */
export function recordTagChange(transaction: Transaction, change: TagChange): void {
  const { startTs } = transaction;
  const tag = { projectId: change.projectId, path: pathOf(change.repository), tag: change.tag };
  transaction.put(changeKey(tag, startTs), encodeChange(change, false));
  const indexed = executionKey(change, tag, startTs);
  if (indexed !== null) transaction.put(indexed, Buffer.alloc(0));
}

export function deleteChange(transaction: Transaction, change: StoredChange): void {
  transaction.delete(changeKey(change, change.startTs));
  const indexed = executionKey(change, change, change.startTs);
  if (indexed !== null) transaction.delete(indexed);
}

/** Makes the change the start of its tag's history. */
export function truncateAt(transaction: Transaction, change: StoredChange): void {
  deleteChange(transaction, change);
  const value = encodeChange({ ...change, previous: null }, true);
  transaction.put(changeKey(change, change.startTs), value);
}

function encodeChange(change: Change, isTruncated: boolean): Uint8Array {
  const { digest, previous, cause } = change;
  const writer = new RecordWriter(changeVersion);
  writer.u8(
    (digest === null ? 0 : flags.digest) |
      (previous === null ? 0 : flags.previous) |
      (cause.executionId === undefined ? 0 : flags.execution) |
      (cause.isRemote === true ? flags.remote : 0) |
      (isTruncated ? flags.truncated : 0),
  );
  writer.varint(Math.floor(change.atMs));
  writer.text(change.actor);
  writer.u8(causeTypes.indexOf(cause.type));
  if (cause.executionId !== undefined) writer.varint(cause.executionId);
  if (digest !== null) writer.digest(digest);
  if (previous !== null) {
    writer.digest(previous.digest);
    writer.varint(previous.pushedMs);
  }
  return writer.finish();
}

export function decodeChange({ key, value }: Entry): StoredChange {
  const segments = readFeatureKey(key);
  const reader = new RecordReader(value, changeVersion);
  const set = reader.u8();
  const has = (flag: keyof typeof flags) => (set & flags[flag]) !== 0;
  const atMs = reader.varint();
  const actor = reader.text();
  const type = causeTypes[reader.u8()];
  if (type === undefined) {
    throw new IoError("format-newer", "a tag's history has an unknown cause; start a newer sampan");
  }
  return {
    projectId: segments.u32(),
    path: segments.text(),
    tag: segments.text() as Tag,
    startTs: segments.u64(),
    atMs,
    actor,
    cause: {
      type,
      ...(has("execution") && { executionId: reader.varint() }),
      ...(has("remote") && { isRemote: true }),
    },
    digest: has("digest") ? reader.digest() : null,
    previous: has("previous") ? { digest: reader.digest(), pushedMs: reader.varint() } : null,
    isTruncated: has("truncated"),
  };
}
