// The marks of damaged content. verification.ts sets and clears them, and a new copy has none. Marked
// content is not served and counts as absent, so that clients and upstreams send it again.
//
// A blob's mark is part of its record, which every request for the blob reads anyway. HEAD of a manifest
// reads no record that all repositories share, so damaged manifests are listed under one key:
//
//   storage 1   the digests of damaged manifests

import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, Reference, RepositoryName } from "@sampan/oci/model";
import type { BlobLocation } from "../../blobs/blobs.ts";
import { type BlobRecord, decodeBlob, encodeBlob } from "../../content/blobs/blob-records.ts";
import { encodeLocation } from "../../content/blobs/locations.ts";
import {
  decodeContent,
  encodeContent,
  type ManifestContent,
} from "../../content/manifests/content-records.ts";
import { decodeStat, type ManifestStat, statKeys } from "../../content/manifests/manifests.ts";
import {
  blobKey,
  bytes,
  contentKey,
  featurePrefix,
  locationKey,
  outlineKey,
} from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { hasSuspectsKey } from "../backup/backup-keys.store.ts";
import { noteForJournal } from "../journal/notes.store.ts";
import { putSuspect, suspectAt } from "./suspects.store.ts";

const damagedManifestsVersion = 1;
/** Further damaged manifests are reported, and a push repairs them, but HEAD still returns 200. */
const damagedManifestsMax = 1_024;

function damagedManifestsKey(): Key {
  return bytes(featurePrefix("storage", 1));
}

function decodeDamagedManifests(value: Uint8Array | null): readonly Digest[] {
  const decode = (bytes: Uint8Array) =>
    decodeJson<{ readonly digests: Digest[] }>(bytes, damagedManifestsVersion);
  return readable(value, decode)?.digests ?? [];
}

export async function listDamagedManifests(reader: Reader): Promise<readonly Digest[]> {
  return decodeDamagedManifests(await reader.get(damagedManifestsKey()));
}

export interface CheckedStat extends ManifestStat {
  /** The registry has damaged content, which this manifest may reference. */
  readonly mayLackParts?: boolean;
}

const markKeys = [damagedManifestsKey(), hasSuspectsKey()];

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
export async function readBlobRecord(reader: Reader, digest: Digest): Promise<BlobRecord | null> {
  const value = await reader.get(blobKey(digest));
  return readable(value, decodeBlob);
}

export interface StoredManifest {
  readonly content: ManifestContent;
  readonly isDamaged: boolean;
}

export async function readStoredManifest(
  reader: Reader,
  digest: Digest,
): Promise<StoredManifest | null> {
  const keys = [contentKey(digest), damagedManifestsKey()];
  const [value = null, damaged = null] = await reader.getMany(keys);
  if (value === null) return null;
  const isDamaged = decodeDamagedManifests(damaged).includes(digest);
  return { content: decodeContent(value).content, isDamaged };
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
      transaction.put(blobKey(digest), encodeBlob({ ...blob, isDamaged }));
      if (isDamaged) await putSuspect(transaction, { ...suspectAt(blobKey(digest)), modifiedMs });
      return ok(null);
    }
    const stored = await readStoredManifest(transaction, digest);
    if (stored === null || !isSameCopy(stored.content, content)) return ok(null);
    // Conflicts with a repair, which must not be followed by a mark for the copy that it replaced.
    await transaction.lock([contentKey(digest)]);
    await markManifest(transaction, digest, isDamaged);
    if (isDamaged) await putSuspect(transaction, { ...suspectAt(contentKey(digest)), modifiedMs });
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
  if (digests.length === 0) transaction.delete(damagedManifestsKey());
  else transaction.put(damagedManifestsKey(), encodeJson(damagedManifestsVersion, { digests }));
}

async function stillStored(reader: Reader, digests: readonly Digest[]): Promise<Digest[]> {
  // An outline is deleted together with the content, and is much smaller.
  const outlines = await reader.getMany(digests.map(outlineKey));
  return digests.filter((_, index) => outlines[index] !== null);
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
    const value = await transaction.get(contentKey(digest));
    const record = value === null ? null : decodeContent(value);
    if (record === null || !isSameCopy(record.content, damaged)) {
      const isDone = record !== null && isSameCopy(record.content, content);
      return ok(isDone ? before : after);
    }
    transaction.put(contentKey(digest), encodeContent({ ...record, content }));
    if (before !== null) transaction.delete(locationKey(before));
    if (after !== null) {
      transaction.put(locationKey(after), encodeLocation({ type: "manifest", digest }));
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
    transaction.put(blobKey(digest), encodeBlob({ ...blob, location, isDamaged: false }));
    transaction.delete(locationKey(before));
    transaction.put(locationKey(location), encodeLocation({ type: "blob", digest }));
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
