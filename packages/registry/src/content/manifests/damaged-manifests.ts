// Removes manifests from a deleted repository although their records cannot be read.
//
// The records of a manifest say which rows refer to it. Without them, only the rows whose keys follow
// from the digest can be deleted with the manifest. The others are found afterwards, by scanning the
// repository for rows whose manifest is gone. A push of that manifest writes the same rows, so it
// conflicts with the scan's transaction.

import type { Entry, Key, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { createOutbox, keyAfter, readable, unlessUnreadable } from "../../base/index.ts";
import { type LeftoversPosition, repushes } from "../gc/tables.ts";
import { addWork, type WorkItem } from "../gc/work-queue.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import { blobLinks, listReferring, referenceRows } from "../references.ts";
import { deleteManifestRecords } from "../tables.ts";
import { deleteTagRow } from "../tags/tag-rows.ts";
import { manifestTags } from "../tags/tag-times.ts";
import { deletionVersion, putTombstones, seenByUser, tagStateOf } from "../tags/tag-versions.ts";
import { listTagsOf } from "../tags/tags.ts";
import { findProjectOf, howDeleted } from "../trash/entries/capture.store.ts";
import { listParents } from "./artifact-visibility.ts";
import { chartRows, pushTimeRows } from "./list-rows.ts";
import { type ManifestOf, manifestLinks, referrerRecords, tagRecords } from "./manifest-records.ts";
import { type ManifestDeletion, recordTagDeletion, tagsTogetherMax } from "./manifest-removal.ts";
import { type PushTime, salvagePushTime } from "./push-times.ts";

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
  const records = await transaction.getMany(tags.map((tag) => tagRecords.key({ repository, tag })));
  const project = await findProjectOf(transaction, repository);
  const previous = records.map((record) => readable(record, tagRecords.decode));
  const tombstones = tags.map((tag, index) => {
    recordTagDeletion(transaction, { ...what, project }, tag, previous[index] ?? null);
    tagRecords.delete(transaction, { repository, tag });
    manifestTags.delete(transaction, { repository, digest, tag });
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
  manifestLinks.delete(transaction, { repository, digest });
  pullTimes.delete(transaction, { repository, digest });
  chartRows.delete(transaction, what);
  repushes.delete(transaction, { repository, digest });
  referenceRows.delete(transaction, { digest, kind: "content", repository });
  for (const manifest of await listParents(transaction, what, referencesMax)) {
    referenceRows.delete(transaction, { digest, kind: "child", repository, manifest });
  }
  await deleteManifestRecords(transaction, what);
  addWork(transaction, "freed", {
    atMs: nowMs,
    items: [{ kind: "content", digest }],
    isUrgent: what.isPermanent === true,
  });
  const how = howDeleted(what, project);
  outbox.add({ type: "artifact.deleted", repository, digest, tags, ...how });
}

/** Like `isChild`, but deletes and ignores the references of dropped indexes. */
export async function hasStoredParent(transaction: Transaction, of: ManifestOf): Promise<boolean> {
  const { repository, digest } = of;
  const parents = await listParents(transaction, of, referencesMax);
  const gone = await goneOf(transaction, repository, parents);
  for (const manifest of gone) {
    referenceRows.delete(transaction, { digest, kind: "child", repository, manifest });
  }
  return gone.length < parents.length || parents.length === referencesMax;
}

const kinds = ["push-times", "referrers", "links"] as const;

export const firstLeftovers: LeftoversPosition = { kind: "push-times", from: null };

const rowsOf = { "push-times": pushTimeRows, referrers: referrerRecords, links: blobLinks };

/** Deletes a page of the rows that dropped manifests have left. Returns null after the last. */
export async function deleteLeftovers(
  transaction: Transaction,
  { repository, nowMs }: { readonly repository: RepositoryName; readonly nowMs: number },
  { kind, from }: LeftoversPosition,
): Promise<LeftoversPosition | null> {
  const all = rowsOf[kind].range({ repository });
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
      await deleteIfOrphaned(transaction, rowsOf[kind].idOf(entry.key));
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
  row: PushTime | (ManifestOf & { readonly subject: Digest }),
): Promise<void> {
  if (await manifestLinks.has(transaction, row)) return;
  if ("subject" in row) referrerRecords.delete(transaction, row);
  else await salvagePushTime(transaction, row);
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
  const { digest } = blobLinks.idOf(entry.key);
  const manifests = await listReferring(transaction, { digest, repository }, "blob", referencesMax);
  const gone = await goneOf(transaction, repository, manifests);
  for (const manifest of gone) {
    referenceRows.delete(transaction, { digest, kind: "blob", repository, manifest });
  }
  if (gone.length === referencesMax) return false;
  if (readable(entry.value, blobLinks.decode) !== null) {
    if (gone.length > 0) freed.push({ kind: "link", repository, digest });
    return true;
  }
  transaction.delete(entry.key);
  referenceRows.delete(transaction, { digest, kind: "link", repository });
  freed.push({ kind: "blob", digest });
  return true;
}

/** Returns the manifests that the repository does not have. */
async function goneOf(
  transaction: Transaction,
  repository: RepositoryName,
  manifests: readonly Digest[],
): Promise<Digest[]> {
  const isLinked = await manifestLinks.hasMany(
    transaction,
    manifests.map((each) => ({ repository, digest: each })),
  );
  return manifests.filter((_, index) => !isLinked[index]);
}
