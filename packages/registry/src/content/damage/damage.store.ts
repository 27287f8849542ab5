// The marks of damaged content. verification.ts sets and clears them, and a new copy has none. Marked
// content is not served and counts as absent, so that clients and upstreams send it again.
//
// A blob's mark is part of its record, which every request for the blob reads anyway. HEAD of a manifest
// reads no record that all repositories share, so damaged manifests are listed under one key.

import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, Reference, RepositoryName } from "@sampan/oci/model";
import {
  type BlobLocation,
  type CommitFailure,
  json,
  readable,
  readBatch,
  runTransaction,
  single,
  table,
} from "../../base/index.ts";
import { type BlobRecord, blobRecords } from "../blobs/blob-records.ts";
import { locationOwners } from "../blobs/locations.ts";
import { noteForJournal } from "../journal/notes.store.ts";
import {
  type ManifestContent,
  manifestContents,
  manifestOutlines,
} from "../manifests/content-records.ts";
import { decodeStat, type ManifestStat, statKeys } from "../manifests/manifests.ts";
import { hasSuspects, putSuspect, suspectAt } from "./suspects.store.ts";

/** Further damaged manifests are reported, and a push repairs them, but HEAD still returns 200. */
const damagedManifestsMax = 1_024;

export const damagedManifests = table({
  prefix: ["storage", 1],
  key: single,
  value: json<{ readonly digests: readonly Digest[] }>(),
  name: "the list of damaged manifests",
  ifDamaged: "absent",
  repair: "delete",
});

function decodeDamagedManifests(value: Uint8Array | null): readonly Digest[] {
  return readable(value, damagedManifests.decode)?.digests ?? [];
}

export async function listDamagedManifests(reader: Reader): Promise<readonly Digest[]> {
  return (await damagedManifests.get(reader, null))?.digests ?? [];
}

export interface CheckedStat extends ManifestStat {
  /** The registry has damaged content, which this manifest may reference. */
  readonly mayLackParts?: boolean;
}

const markKeys = [damagedManifests.key(null), hasSuspects.key(null)];

/** As `statManifest`, and also in one read, but returns null for a damaged manifest. Hot path. */
export async function statUndamagedManifest(
  reader: Reader,
  repository: RepositoryName,
  reference: Reference,
): Promise<CheckedStat | null> {
  const values = await reader.getMany(markKeys.concat(statKeys(repository, reference)));
  const [listed = null, flag = null] = values;
  const found = decodeStat(reference, values.slice(markKeys.length));
  if (found === null || decodeDamagedManifests(listed).includes(found.digest)) return null;
  return flag === null ? found : { ...found, mayLackParts: true };
}

/** Returns the blob's record in any state, whichever repositories link it. */
export function readBlobRecord(reader: Reader, digest: Digest): Promise<BlobRecord | null> {
  return blobRecords.readable.get(reader, digest);
}

export interface StoredManifest {
  readonly content: ManifestContent;
  readonly isDamaged: boolean;
}

export async function readStoredManifest(
  reader: Reader,
  digest: Digest,
): Promise<StoredManifest | null> {
  const [record, damaged] = await readBatch(reader, [
    manifestContents.at(digest),
    damagedManifests.at(null),
  ]);
  if (record === null) return null;
  return { content: record.content, isDamaged: (damaged?.digests ?? []).includes(digest) };
}

/** One stored copy of a blob or manifest. */
export interface StoredCopy {
  readonly kind: "blob" | "manifest";
  readonly digest: Digest;
  readonly content: ManifestContent;
}

/** Sets or clears the mark. Does nothing if the copy was deleted or replaced since it was examined. */
export function markDamage(
  store: Store,
  copy: StoredCopy,
  isDamaged: boolean,
  modifiedMs?: number,
): Promise<Result<null, CommitFailure>> {
  const { digest, content } = copy;
  return runTransaction<null, never>(store, async (transaction) => {
    if (copy.kind === "blob") {
      const blob = await readBlobRecord(transaction, digest);
      if (blob === null || blob.location !== locationOf(content)) return ok(null);
      blobRecords.put(transaction, digest, { ...blob, isDamaged });
      if (isDamaged)
        await putSuspect(transaction, { ...suspectAt(blobRecords.key(digest)), modifiedMs });
      return ok(null);
    }
    const stored = await readStoredManifest(transaction, digest);
    if (stored === null || !isSameCopy(stored.content, content)) return ok(null);
    // Conflicts with a repair, which must not be followed by a mark for the copy that it replaced.
    await transaction.lock([manifestContents.key(digest)]);
    await markManifest(transaction, digest, isDamaged);
    if (isDamaged)
      await putSuspect(transaction, { ...suspectAt(manifestContents.key(digest)), modifiedMs });
    return ok(null);
  });
}

async function markManifest(
  transaction: Transaction,
  digest: Digest,
  isDamaged: boolean,
): Promise<void> {
  const listed = await listDamagedManifests(transaction);
  if (listed.includes(digest) === isDamaged) return;
  // A full list drops the manifests that were garbage collected.
  const others = listed.filter((other) => other !== digest);
  const digests =
    others.length < damagedManifestsMax ? others : await stillStored(transaction, others);
  if (isDamaged && digests.length < damagedManifestsMax) digests.push(digest);
  if (digests.length === 0) damagedManifests.delete(transaction, null);
  else damagedManifests.put(transaction, null, { digests });
}

async function stillStored(reader: Reader, digests: readonly Digest[]): Promise<Digest[]> {
  // An outline is deleted together with the content, and is much smaller.
  return manifestOutlines.existing(reader, digests, (digest) => digest);
}

export interface Replacement {
  readonly digest: Digest;
  /** The copy that was found damaged. */
  readonly damaged: ManifestContent;
  /** Verified against the digest by the caller, and durable if it is at a location. */
  readonly content: ManifestContent;
}

/**
 * Replaces a manifest's damaged copy, unless that was deleted or replaced already. Returns the location
 * that no record refers to any more, if there is one; the caller deletes it.
 */
export function replaceManifestContent(
  store: Store,
  { digest, damaged, content }: Replacement,
): Promise<Result<BlobLocation | null, CommitFailure>> {
  const before = locationOf(damaged);
  const after = locationOf(content);
  return runTransaction<BlobLocation | null, never>(store, async (transaction) => {
    const record = await manifestContents.get(transaction, digest);
    if (record === null || !isSameCopy(record.content, damaged)) {
      const isDone = record !== null && isSameCopy(record.content, content);
      return ok(isDone ? before : after);
    }
    manifestContents.put(transaction, digest, { ...record, content });
    if (before !== null) locationOwners.delete(transaction, before);
    if (after !== null) {
      locationOwners.put(transaction, after, { type: "manifest", digest });
    }
    await markManifest(transaction, digest, false);
    noteForJournal(transaction, { type: "blob", digest });
    return ok(before);
  });
}

/** As `replaceManifestContent`, for a blob. */
export function replaceBlobContent(
  store: Store,
  { digest, damaged, content }: Replacement,
): Promise<Result<BlobLocation | null, CommitFailure>> {
  const before = locationOf(damaged);
  const location = locationOf(content);
  assert(before !== null && location !== null, "a blob is never inline");
  return runTransaction<BlobLocation | null, never>(store, async (transaction) => {
    const blob = await readBlobRecord(transaction, digest);
    if (blob?.location !== before) return ok(blob?.location === location ? before : location);
    blobRecords.put(transaction, digest, { ...blob, location, isDamaged: false });
    locationOwners.delete(transaction, before);
    locationOwners.put(transaction, location, { type: "blob", digest });
    noteForJournal(transaction, { type: "blob", digest });
    return ok(before);
  });
}

function locationOf(content: ManifestContent): BlobLocation | null {
  return content.type === "location" ? content.location : null;
}

export function isSameCopy(one: ManifestContent, other: ManifestContent): boolean {
  if (one.type === "location") return one.location === locationOf(other);
  return other.type === "inline" && Buffer.compare(one.bytes, other.bytes) === 0;
}
