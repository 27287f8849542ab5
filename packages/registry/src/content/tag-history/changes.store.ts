// Records the changes of tags. A change is one row, which the transaction that writes the tag adds
// without a read.
//
//   change   version ‖ flags:u8 ‖ atMs:varint ‖ actor:text ‖ cause:u8 ‖ [executionId:varint] ‖ [digest] ‖
//            [previous digest ‖ pushedMs:varint]
//
// Transactions that write the same tag conflict, so their start timestamps are in commit order,
// whatever the clocks of the registries say.

import { IoError } from "@sampan/env";
import type { Entry, Timestamp, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type Cause,
  causeTypes,
  empty,
  fields,
  RecordReader,
  RecordWriter,
  rising,
  table,
  tag,
  text,
  u8,
  u32,
  u64,
} from "../../base/index.ts";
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

interface ChangeRecord extends Change {
  /** True if earlier changes have expired, and `previous` with them. */
  readonly isTruncated: boolean;
}

export interface StoredChange extends ChangeRecord, ProjectTag {
  readonly startTs: Timestamp;
}

const changeVersion = 1;
const flags = { digest: 1, previous: 2, execution: 4, remote: 8, truncated: 16 } as const;

const ofTag = { projectId: u32, path: text, tag };
export const tagSegments = fields<ProjectTag>(ofTag).encode;

export const tagChanges = table({
  prefix: ["tagHistory", 1],
  key: fields({ ...ofTag, startTs: u64 }),
  value: { encode: encodeChange, decode: decodeRecord },
  name: (id) => `a change of the tag ${id.path}:${id.tag} in project ${id.projectId}`,
  repair: "delete",
});

/** The changes in which an execution deleted or overwrote a tag. */
export const executionChanges = table({
  prefix: ["tagHistory", 2],
  key: fields({ cause: u8, remote: u8, executionId: rising, ...ofTag, startTs: u64 }),
  value: empty,
  name: "the tag change",
  repair: "delete",
});

/** Returns the leading fields of the execution's rows. */
export function executionOf({ type, isRemote, executionId = 0 }: Cause) {
  return { cause: causeTypes.indexOf(type), remote: isRemote === true ? 1 : 0, executionId };
}

function isIndexed({ cause, previous }: Change): boolean {
  return cause.executionId !== undefined && previous !== null;
}

/** Call it once for each tag that the transaction creates, moves or deletes. It writes one or two keys. */
export function recordTagChange(transaction: Transaction, change: TagChange): void {
  const { startTs } = transaction;
  const stored = { ...change, path: pathOf(change.repository), startTs, isTruncated: false };
  tagChanges.put(transaction, stored, stored);
  if (isIndexed(change))
    executionChanges.put(transaction, { ...stored, ...executionOf(change.cause) }, true);
}

export function deleteChange(transaction: Transaction, change: StoredChange): void {
  tagChanges.delete(transaction, change);
  if (isIndexed(change))
    executionChanges.delete(transaction, { ...change, ...executionOf(change.cause) });
}

/** Makes the change the start of its tag's history. */
export function truncateAt(transaction: Transaction, change: StoredChange): void {
  deleteChange(transaction, change);
  tagChanges.put(transaction, change, { ...change, previous: null, isTruncated: true });
}

function encodeChange(change: ChangeRecord): Uint8Array {
  const { digest, previous, cause, isTruncated } = change;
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
  return { ...tagChanges.idOf(key), ...decodeRecord(value) };
}

function decodeRecord(value: Uint8Array): ChangeRecord {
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
