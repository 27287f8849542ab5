// Stores tag versions (the protocol is in @sampan/oci, remote/tag-versions.ts). The version of an
// existing tag is in its record. A deleted tag leaves a tombstone until it is created again.
//
//   tombstone   version ‖ tagVersion:varint ‖ deletedMs:varint (0.2.0 did not write it; its tagVersion is
//               the time of the deletion) ‖ isRelayed:varint ‖ pushMs:varint…
//               (optional)
//
// A project holds at most 65,536 tombstones: 64 in each of 1,024 hash buckets. A full bucket drops its
// oldest, so the limit needs neither a counter on which deletions would conflict nor a background job.
// Once a tombstone is dropped, a site that never received the deletion can bring the tag back.

import { assert } from "@sampan/env";
import { isFuture } from "@sampan/env/deadlines";
import type { Key, Range, Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName, SeenPushes, Tag, TagState } from "@sampan/oci/model";
import { computeDigest, digestHex, tagVersionAheadMsMax } from "@sampan/oci/model";
import {
  deletePage,
  fields,
  oneSnapshot,
  type ProjectName,
  project,
  projectOf,
  RecordReader,
  RecordWriter,
  readable,
  repository,
  setting,
  table,
  tag,
  u32,
} from "../../base/index.ts";
import { tagRecords } from "../manifests/manifest-records.ts";

const tombstoneVersion = 1;
const buckets = 1_024;
export const bucketTombstonesMax = 64;

export interface TagName {
  readonly repository: RepositoryName;
  readonly tag: Tag;
}

export const seenPushesMax = 4;

export interface Tombstone extends TagName {
  readonly version: number;
  /** When this registry stored it. */
  readonly deletedMs: number;
  readonly seen?: SeenPushes | undefined;
}

/** A write carried a version, and the stored state of the tag is newer. */
export interface TagSuperseded {
  readonly code: "tag-superseded";
}

export const tombstones = table({
  prefix: ["tagVersions", 1],
  key: fields({ project, bucket: u32, repository, tag }),
  value: { encode: encodeTombstone, decode: decodeTombstone },
  name: (id) => `the deleted tag ${id.repository}:${id.tag}`,
  repair: "delete",
});

function tombstoneId({ repository, tag }: TagName) {
  const project = projectOf(repository);
  assert(project !== null, "a repository with tags belongs to a project");
  const hash = digestHex(computeDigest(Buffer.from(`${repository}:${tag}`)));
  return { project, bucket: Number.parseInt(hash.slice(0, 4), 16) % buckets, repository, tag };
}

export function tombstoneKey(name: TagName): Key {
  return tombstones.key(tombstoneId(name));
}

function encodeTombstone({ version, deletedMs, seen }: Omit<Tombstone, keyof TagName>): Uint8Array {
  const writer = new RecordWriter(tombstoneVersion);
  writer.varint(version);
  writer.varint(Math.floor(deletedMs));
  for (const each of seen ? [Number(seen.isRelayed), ...seen.pushesMs] : []) writer.varint(each);
  return writer.finish();
}

function decodeTombstone(value: Uint8Array): Omit<Tombstone, keyof TagName> {
  const reader = new RecordReader(value, tombstoneVersion);
  const version = reader.varint();
  const deletedMs = reader.isAtEnd ? version : reader.varint();
  if (reader.isAtEnd) return { version, deletedMs };
  const isRelayed = reader.varint() === 1;
  const pushesMs = [reader.varint()];
  while (!reader.isAtEnd) pushesMs.push(reader.varint());
  return { version, deletedMs, seen: { pushesMs, isRelayed } };
}

export async function readSeenPushes(
  reader: Reader,
  name: TagName,
): Promise<SeenPushes | undefined> {
  return (await tombstones.readable.get(reader, tombstoneId(name)))?.seen;
}

/** Returns what a user who deletes the tag has seen, unless its record is unreadable. */
export function seenByUser(deleted: { readonly pushedMs: number } | null): SeenPushes | undefined {
  return deleted === null ? undefined : { pushesMs: [deleted.pushedMs], isRelayed: false };
}

/** Returns the state that the values of a tag's record and of its tombstone describe. */
export function tagStateOf(
  record: Uint8Array | null,
  tombstone: Uint8Array | null,
): TagState | null {
  if (record === null) {
    const deleted = readable(tombstone, decodeTombstone);
    return deleted && { version: deleted.version, digest: null };
  }
  const tag = readable(record, tagRecords.decode);
  return tag && { version: tag.tagVersion, digest: tag.digest };
}

/** Returns the tag's version and digest, its tombstone, or null if there is neither. */
export async function readTagState(reader: Reader, name: TagName): Promise<TagState | null> {
  if (projectOf(name.repository) === null) return null;
  const keys = [tagRecords.key(name), tombstoneKey(name)];
  const [record = null, tombstone = null] = await reader.getMany(keys);
  return tagStateOf(record, tombstone);
}

/** Returns the version of the tag's tombstone, unless a wrong clock may let a lower version pass. */
export async function readTombstoneVersion(
  reader: Reader,
  name: TagName,
  nowMs: number,
): Promise<number | null> {
  if (projectOf(name.repository) === null) return null;
  const tombstone = await tombstones.readable.get(reader, tombstoneId(name));
  if (tombstone === null || isFuture(tombstone.deletedMs, nowMs)) return null;
  return tombstone.version > nowMs + tagVersionAheadMsMax ? null : tombstone.version;
}

/** Returns the version of a user's write. It is above the stored one even if the clock went back. */
export function nextTagVersion(stored: TagState | null, nowMs: number): number {
  return Math.max(Math.floor(nowMs), (stored?.version ?? 0) + 1);
}

export const lostVersions = setting<{ readonly untilMs: number }>("tag-versions-lost", {
  name: "the time of the last loss of tag versions",
  repair: ({ nowMs }) => ({ untilMs: Math.floor(nowMs) }),
});

/** Records that writes of tags up to now may be lost here, although they reached other registries. */
export function noteLostVersions(transaction: Transaction, nowMs: number): void {
  lostVersions.put(transaction, null, { untilMs: Math.floor(nowMs) });
}

/** Returns true if a replica may have a later write of a tag with this version, which was lost here. */
export async function mayBeBehindReplica(reader: Reader, version: number): Promise<boolean> {
  const loss = await lostVersions.get(reader, null);
  return loss !== null && version < loss.untilMs;
}

/** Returns the version of a user's deletion, which must lose to any later write at another site. */
export function deletionVersion(deleted: TagState | null): number {
  return (deleted?.version ?? 0) + 1;
}

/** Stores the tombstones, and drops the oldest ones of each bucket that overflows. */
export async function putTombstones(
  transaction: Transaction,
  deleted: readonly Tombstone[],
): Promise<void> {
  const ranges = new Map<string, Range>();
  const added = new Set<string>();
  for (const tombstone of deleted) {
    const id = tombstoneId(tombstone);
    const { project, bucket } = id;
    tombstones.put(transaction, id, tombstone);
    ranges.set(`${project} ${bucket}`, tombstones.range({ project, bucket }));
    added.add(`${id.repository}:${id.tag}`);
  }
  // Concurrent deletions can overfill a bucket, and the next one trims it.
  // A damaged tombstone does not count.
  const limit = 2 * bucketTombstonesMax;
  const scans = [...ranges.values()].map((range) =>
    tombstones.readable.scan(transaction, range, { limit }),
  );
  for (const rows of await Promise.all(scans)) {
    if (rows.length <= bucketTombstonesMax) continue;
    const oldest = rows
      .filter(({ id }) => !added.has(`${id.repository}:${id.tag}`))
      .sort((a, b) => a.value.deletedMs - b.value.deletedMs)
      .slice(0, rows.length - bucketTombstonesMax);
    for (const { id } of oldest) tombstones.delete(transaction, id);
  }
}

/** Lists up to `limit` readable tombstones of the project in a fixed order, continuing after `after`. */
export async function listTombstones(
  reader: Reader,
  project: ProjectName,
  { after, limit }: { readonly after: TagName | null; readonly limit: number },
): Promise<Tombstone[]> {
  const range = tombstones.range({ project }, after && tombstoneId(after));
  const found: Tombstone[] = [];
  for await (const rows of tombstones.readable.pages(oneSnapshot(reader), range, { limit })) {
    found.push(
      ...rows.map(({ id: { repository, tag }, value }) => ({ repository, tag, ...value })),
    );
    if (found.length >= limit) break;
  }
  return found.slice(0, limit);
}

/** Deletes a page of the project's tombstones. Returns true if more may remain. */
export function removeProjectTombstones(
  transaction: Transaction,
  project: ProjectName,
): Promise<boolean> {
  return deletePage(transaction, tombstones.range({ project }));
}
