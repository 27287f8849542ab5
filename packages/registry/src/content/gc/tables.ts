// The tables of deletions, and of what garbage collection must keep.

import type { Key, Timestamp } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  byManifest,
  type Cause,
  decodeJson,
  digest,
  empty,
  encodeJson,
  fields,
  json,
  project,
  RecordReader,
  RecordWriter,
  repository,
  table,
  u8,
  varint,
} from "../../base/index.ts";

/** The manifest lists an optional blob that it does not hold yet (optional-blobs.ts). */
export const awaitedBlobs = table({
  prefix: ["gc", 1],
  key: fields({ blob: digest, repository, manifest: digest }),
  value: empty,
  name: "the awaited blob",
  repair: "delete",
});

/** The time of a manifest's last repeated push (repeated-pushes.ts). */
export const repushes = table({
  prefix: ["gc", 2],
  key: byManifest,
  value: varint,
  name: "the last push of",
  repair: ({ nowMs }) => Math.floor(nowMs),
});

/** What all steps of one deletion share. */
export interface DeletionOrigin {
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
  /** The default is a user's request. */
  readonly cause?: Cause | undefined;
  /** Skips the recycle bin and the grace period of garbage collection. */
  readonly isPermanent?: boolean | undefined;
}

export interface PendingRecord extends DeletionOrigin {
  /** Distinguishes this deletion from a later one of the same manifest. */
  readonly startTs: Timestamp;
  /** See `ArtifactDeletion`. */
  readonly keepSinceMs: number | null;
  readonly children: readonly Digest[];
}

/** Stands for an unreadable record. Everything counts as pushed after this deletion, and so stays. */
export const unknownDeletion: PendingRecord = {
  startTs: 0n,
  actor: "system",
  nowMs: 0,
  keepSinceMs: null,
  children: [],
};

/**
 * The manifest is gone, but its accessories and children may not be. The transaction that deletes the
 * manifest writes the record, so the deletion survives a crash.
 */
export const pendingDeletions = table({
  prefix: ["gc", 3],
  key: byManifest,
  value: { encode: encodePending, decode: decodePending },
  name: "the unfinished deletion of",
  repair: () => unknownDeletion,
});

function encodePending(pending: PendingRecord): Uint8Array {
  const writer = new RecordWriter(1);
  writer.u64(pending.startTs);
  writer.varint(Math.floor(pending.nowMs));
  writer.u8(pending.keepSinceMs === null ? 0 : 1);
  if (pending.keepSinceMs !== null) writer.varint(Math.max(0, Math.floor(pending.keepSinceMs)));
  writer.text(pending.actor);
  writer.varint(pending.children.length);
  for (const child of pending.children) writer.digest(child);
  const { cause, isPermanent } = pending;
  writer.raw(encodeJson(1, { cause, isPermanent }));
  return writer.finish();
}

function decodePending(bytes: Uint8Array): PendingRecord {
  const reader = new RecordReader(bytes, 1);
  const startTs = reader.u64();
  const nowMs = reader.varint();
  const keepSinceMs = reader.u8() === 0 ? null : reader.varint();
  const actor = reader.text();
  const children = reader.list(() => reader.digest());
  const origin = reader.done ? {} : decodeJson(reader.rest(), 1);
  return { ...origin, startTs, actor, nowMs, keepSinceMs, children };
}

/** The manifest once had an accessory tag of the subject (accessory-tags.ts). */
export const formerAccessories = table({
  prefix: ["gc", 4],
  key: fields({ repository, subject: digest, digest }),
  value: empty,
  name: "the former accessory",
  repair: "delete",
});

/** The same as `formerAccessories`, by manifest. */
export const formerSubjects = table({
  prefix: ["gc", 5],
  key: fields({ repository, digest, subject: digest }),
  value: empty,
  name: "the former subject",
  repair: "delete",
});

/** These keys are never stored, only locked (manifest-push.ts). */
export const childBuckets = table({
  prefix: ["gc", 6],
  key: fields({ repository, bucket: u8 }),
  value: empty,
  name: "the lock",
  repair: "delete",
});

/** The bucket is the last byte of the digest. */
export function childBucketKey(repository: RepositoryName, child: Digest): Key {
  return childBuckets.key({ repository, bucket: Number.parseInt(child.slice(-2), 16) });
}

/** The manifests that operation/migrations/format/optional-blobs.store.ts has yet to migrate. */
export const migrationQueue = table({
  prefix: ["gc", 7],
  key: byManifest,
  value: empty,
  name: "the queued migration of",
  repair: "delete",
});

export interface LeftoversPosition {
  readonly kind: "push-times" | "referrers" | "links";
  /** A key in hexadecimal, or null for the first row of the kind. */
  readonly from: string | null;
}

/** One pass over the manifests. */
export interface Pass {
  readonly phase: "manifests";
  readonly after: Digest | null;
  /** A child had to wait for its index, or an accessory for its subject, so another pass is needed. */
  readonly hasSkipped: boolean;
  readonly hasDeleted?: boolean;
  /** The last pass deleted nothing, because accessories form a cycle. In this one they do not wait. */
  readonly isForced?: boolean;
}

export type Position =
  | Pass
  /** `from` is a key in hexadecimal, or null for the first link. */
  | { readonly phase: "links"; readonly from: string | null };

export interface DeletionRecord extends DeletionOrigin {
  /** The deletion ends at a manifest that no import has copied, and the repository is live again. */
  readonly onlyCopies?: boolean | undefined;
  readonly position: Position;
  /**
   * Present after an unreadable record, and null once its leftovers are deleted. That happens between
   * the two phases.
   */
  readonly leftovers?: LeftoversPosition | null;
}

export const firstPosition: Pass = { phase: "manifests", after: null, hasSkipped: false };

/** Without a readable record, the deletion of a repository starts over. */
export function restartedDeletion(nowMs: number): DeletionRecord {
  return { actor: "system", nowMs, position: firstPosition };
}

/** The repository is deleted, but not yet empty (repository-removal.ts). */
export const repositoryDeletions = table({
  prefix: ["gc", 8],
  key: repository,
  value: json<DeletionRecord>(),
  name: "the unfinished deletion of repository",
  repair: ({ nowMs }) => restartedDeletion(nowMs),
});

export interface PendingProjectDeletion {
  readonly id: number;
  readonly actor: string;
  /** Wall clock. All repositories are deleted with this time, so a restore takes them as one deletion. */
  readonly nowMs: number;
  readonly isPermanent: boolean;
  readonly isRecursive: boolean;
  /** No tag was immutable after the last push, so nothing can refuse the deletion any more. */
  readonly isChecked?: boolean;
}

/**
 * The project is being deleted, and refuses pushes (project-deletions.store.ts). What an unreadable record
 * asked for is unknown, so it deletes nothing.
 */
export const projectDeletions = table({
  prefix: ["gc", 9],
  key: project,
  value: json<PendingProjectDeletion>(),
  name: "the unfinished deletion of project",
  ifDamaged: "absent",
  repair: "delete",
});
