// Removes manifests from a deleted repository although their records cannot be read.
//
// The records of a manifest say which rows refer to it. Without them, only the rows whose keys follow
// from the digest can be deleted with the manifest. The others are found afterwards, by scanning the
// repository for rows whose manifest is gone. A push of that manifest writes the same rows, so it
// conflicts with the scan's transaction.

import type { Entry, Key, Range, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { createOutbox } from "../../events/outbox.ts";
import { manifestPullKey } from "../../features/pulls/pull-keys.store.ts";
import { findProjectOf } from "../../features/trash/entries/capture.store.ts";
import {
  blobLinksRange,
  keyAfter,
  manifestKey,
  manifestTagKey,
  pushTimesRange,
  readKey,
  referenceKey,
  referencesRange,
  repositoryReferrersRange,
  tagKey,
} from "../../meta/keys.ts";
import { isUnreadable, unlessUnreadable } from "../../meta/record-bytes.ts";
import { decodeBlobLink } from "../blobs/blob-records.ts";
import { manifestCleanups } from "../cleanup.ts";
import { repushKey } from "../gc/gc-keys.ts";
import { addWork, type WorkItem } from "../gc/work-queue.ts";
import { deleteTagRow } from "../tags/tag-rows.ts";
import { deletionVersion, putTombstones, seenByUser, tagStateOf } from "../tags/tag-versions.ts";
import { listTagsOf } from "../tags/tags.ts";
import { listParents, manifestInReference } from "./artifact-visibility.ts";
import { chartKey } from "./list-rows.ts";
import { decodeTag, type ManifestOf } from "./manifest-records.ts";
import { type ManifestDeletion, recordTagDeletion, tagsTogetherMax } from "./manifest-removal.ts";
import { salvagePushTime } from "./push-times.ts";

const rowsPerStep = 32;
/** The most references to one digest that a step checks. */
const referencesMax = 64;

/** Deletes the manifest or, if it has many tags, a page of them. */
export async function dropManifest(
  transaction: Transaction,
  what: ManifestDeletion,
): Promise<void> {
  const { repository, digest, actor, nowMs } = what;
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  const tags = await listTagsOf(transaction, repository, { digest, limit: tagsTogetherMax });
  const records = await transaction.getMany(tags.map((tag) => tagKey(repository, tag)));
  const project = await findProjectOf(transaction, repository);
  const previous = records.map((record) => unlessUnreadable(() => record && decodeTag(record)));
  const tombstones = tags.map((tag, index) => {
    recordTagDeletion(transaction, { ...what, project }, tag, previous[index] ?? null);
    transaction.delete(tagKey(repository, tag));
    transaction.delete(manifestTagKey(repository, digest, tag));
    const state = unlessUnreadable(() => tagStateOf(records[index] ?? null, null));
    const seen = seenByUser(previous[index] ?? null);
    return { repository, tag, version: deletionVersion(state), deletedMs: nowMs, seen };
  });
  for (const [index, tag] of tags.entries()) {
    await deleteTagRow(transaction, { repository, tag }, previous[index] ?? null);
  }
  await putTombstones(transaction, tombstones);
  if (tags.length === tagsTogetherMax) {
    for (const tag of tags) outbox.add({ type: "tag.deleted", repository, digest, tag });
    return;
  }
  transaction.delete(manifestKey(repository, digest));
  transaction.delete(manifestPullKey(repository, digest));
  transaction.delete(chartKey(what));
  transaction.delete(repushKey(repository, digest));
  transaction.delete(referenceKey(digest, "content", { repository, manifest: null }));
  for (const manifest of await listParents(transaction, what, referencesMax)) {
    transaction.delete(referenceKey(digest, "child", { repository, manifest }));
  }
  for (const cleanup of manifestCleanups) {
    await cleanup(transaction, what).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
    });
  }
  addWork(transaction, "freed", {
    atMs: nowMs,
    items: [{ kind: "content", digest }],
    isUrgent: what.isPermanent === true,
  });
  outbox.add({ type: "artifact.deleted", repository, digest, tags });
}

/** Like `isChild`, but deletes and ignores the references of dropped indexes. */
export async function hasStoredParent(transaction: Transaction, of: ManifestOf): Promise<boolean> {
  const { repository, digest } = of;
  const parents = await listParents(transaction, of, referencesMax);
  const gone = await goneOf(transaction, repository, parents);
  for (const manifest of gone) {
    transaction.delete(referenceKey(digest, "child", { repository, manifest }));
  }
  return gone.length < parents.length || parents.length === referencesMax;
}

const kinds = ["push-times", "referrers", "links"] as const;

export interface LeftoversPosition {
  readonly kind: (typeof kinds)[number];
  /** A key in hexadecimal, or null for the first row of the kind. */
  readonly from: string | null;
}

export const firstLeftovers: LeftoversPosition = { kind: "push-times", from: null };

const ranges: Readonly<Record<LeftoversPosition["kind"], (repository: RepositoryName) => Range>> = {
  "push-times": pushTimesRange,
  referrers: repositoryReferrersRange,
  links: (repository) => blobLinksRange({ repository }),
};

/** Deletes a page of the rows that dropped manifests have left. Returns null after the last. */
export async function deleteLeftovers(
  transaction: Transaction,
  { repository, nowMs }: { readonly repository: RepositoryName; readonly nowMs: number },
  { kind, from }: LeftoversPosition,
): Promise<LeftoversPosition | null> {
  const all = ranges[kind](repository);
  const range = from === null ? all : { ...all, start: Buffer.from(from, "hex") };
  const entries = await transaction.scan(range, { limit: rowsPerStep });
  const freed: WorkItem[] = [];
  let next: Key | null = null;
  for (const entry of entries) {
    if (kind === "links") {
      const isDone = await releaseBlob(transaction, repository, { entry, freed });
      next = isDone ? keyAfter(entry.key) : entry.key;
      if (!isDone) break;
    } else {
      await deleteIfOrphaned(transaction, repository, { kind, key: entry.key });
      next = keyAfter(entry.key);
    }
  }
  addWork(transaction, "freed", { atMs: nowMs, items: freed });
  if (next !== null) return { kind, from: Buffer.from(next).toString("hex") };
  const nextKind = kinds[kinds.indexOf(kind) + 1];
  return nextKind === undefined ? null : { kind: nextKind, from: null };
}

async function deleteIfOrphaned(
  transaction: Transaction,
  repository: RepositoryName,
  { kind, key }: { readonly kind: "push-times" | "referrers"; readonly key: Key },
): Promise<void> {
  const segments = readKey(key);
  segments.text();
  const pushedMsOrSubject = kind === "push-times" ? segments.falling() : segments.digest();
  const digest = segments.digest();
  if ((await transaction.get(manifestKey(repository, digest))) !== null) return;
  if (typeof pushedMsOrSubject !== "number") transaction.delete(key);
  else await salvagePushTime(transaction, { repository, digest, pushedMs: pushedMsOrSubject });
}

/**
 * Deletes the references of dropped manifests to a linked blob, and the link if it is unreadable.
 * Returns false if there may be more references.
 */
async function releaseBlob(
  transaction: Transaction,
  repository: RepositoryName,
  { entry, freed }: { readonly entry: Entry; readonly freed: WorkItem[] },
): Promise<boolean> {
  const segments = readKey(entry.key);
  segments.text();
  const digest = segments.digest();
  const page = { limit: referencesMax, keysOnly: true };
  const references = await transaction.scan(referencesRange(digest, "blob", repository), page);
  const manifests = references.map(({ key }) => manifestInReference(key));
  const gone = await goneOf(transaction, repository, manifests);
  for (const manifest of gone) {
    transaction.delete(referenceKey(digest, "blob", { repository, manifest }));
  }
  if (gone.length === referencesMax) return false;
  if (unlessUnreadable(() => decodeBlobLink(entry.value)) !== null) {
    if (gone.length > 0) freed.push({ kind: "link", repository, digest });
    return true;
  }
  transaction.delete(entry.key);
  transaction.delete(referenceKey(digest, "link", { repository, manifest: null }));
  freed.push({ kind: "blob", digest });
  return true;
}

/** Returns the manifests that the repository does not have. */
async function goneOf(
  transaction: Transaction,
  repository: RepositoryName,
  manifests: readonly Digest[],
): Promise<Digest[]> {
  const links = await transaction.getMany(manifests.map((each) => manifestKey(repository, each)));
  return manifests.filter((_, index) => links[index] === null);
}
