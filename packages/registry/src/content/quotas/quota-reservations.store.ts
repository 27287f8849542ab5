// Quota reservations: a blob that was uploaded or mounted into a project with a limit counts against
// the limit until a manifest references it or its link is gone.
//
// A link is pending while it is live and no manifest of its repository references the blob. A blob is
// reserved while it has a pending link and no manifest of the whole project references it. The sum is
// written together with the reservations, so it cannot drift from them.
//
// Garbage collection and the deletion of a repository do not touch these rows. `refreshPendingLinks`
// derives what is still valid from links and references; it runs in the background and before a push
// is rejected. Every writer locks or writes the project's quota key, so writers always conflict.

import { ok, type Result } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { Key, Range, Reader, Store, Transaction } from "@sampan/kv/txn";
import { originOf } from "@sampan/kv/txn/drafts";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  hasRows,
  type ProjectName,
  readBatch,
  runTransaction,
  varint,
} from "../../base/index.ts";
import { blobLinks, projectReferencesRange, referenceRows } from "../references.ts";
import { excessOf, type QuotaExcess, type Usage } from "./quota.core.ts";
import { pendingLinks, quotaRecords, reservations, reservedTotals } from "./tables.store.ts";

export interface SizedBlob {
  readonly digest: Digest;
  readonly bytes: number;
}

export interface PendingLink extends SizedBlob {
  readonly project: ProjectName;
  readonly repository: RepositoryName;
}

/** Decodes a usage, a reservation or their sum. An absent key holds no bytes. */
export function bytesIn(value: Uint8Array | null | undefined): number {
  return value === null || value === undefined ? 0 : varint.decode(value);
}

async function scanLinks(reader: Reader, range: Range, limit: number): Promise<PendingLink[]> {
  const rows = await pendingLinks.scan(reader, range, { limit });
  return rows.map(({ id, value }) => ({ ...id, bytes: value }));
}

/**
 * Records the link as pending and reserves the blob's size, unless the project already pays for the
 * blob. Returns the excess, without recording the link, if the blob does not fit.
 */
export async function reserveBlob(
  transaction: Transaction,
  link: PendingLink,
  usage: Usage,
): Promise<QuotaExcess | null> {
  const { project, digest, bytes } = link;
  await transaction.lock([quotaRecords.key(project)]);
  const [isPaid] = await Promise.all([
    isReferencedInProject(transaction, project, digest),
    prefetchReservations(transaction, { project, repository: link.repository, blobs: [link] }),
  ]);
  if (isPaid && (await isReferencedInRepository(transaction, link))) return null;
  if (!isPaid) {
    const excess = await findExcess(transaction, {
      project,
      usage,
      blobs: [link],
      addedBytes: bytes,
    });
    if (excess !== null) return excess;
    await setReservations(transaction, project, [{ digest, bytes }]);
  }
  pendingLinks.put(transaction, link, bytes);
  return null;
}

export interface Addition {
  readonly project: ProjectName;
  readonly usage: Usage;
  /** The bytes that the project's manifests do not reference yet. */
  readonly addedBytes: number;
  /** The blobs among these bytes. Those that are reserved are not counted a second time. */
  readonly blobs: readonly SizedBlob[];
}

/**
 * Returns null if the addition fits beside the project's usage and reservations. If it does not,
 * outdated reservations are released first and the result is based on what remains.
 */
export async function findExcess(
  transaction: Transaction,
  addition: Addition,
): Promise<QuotaExcess | null> {
  const excess = await readExcess(transaction, addition);
  if (excess === null) return null;
  const hasReleased = await releaseOutdated(transaction, addition.project);
  return hasReleased ? await readExcess(transaction, addition) : excess;
}

/** Whether the last refresh in a transaction, or in one of its drafts, changed anything. */
const refreshes = new WeakMap<Transaction, Map<ProjectName, Promise<boolean>>>();

/** A group can hold hundreds of refused writes. If one has found nothing, the others do not look. */
async function releaseOutdated(transaction: Transaction, project: ProjectName): Promise<boolean> {
  const origin = originOf(transaction);
  const byProject = refreshes.getOrInsertComputed(origin, () => new Map());
  const earlier = byProject.get(project);
  if (earlier !== undefined && !(await earlier)) return false;
  const refresh = scanLinks(transaction, pendingLinks.range({ project }), refreshPage).then(
    (links) => refreshPendingLinks(transaction, project, links),
  );
  byProject.set(
    project,
    refresh.catch(() => true),
  );
  return await refresh;
}

async function readExcess(reader: Reader, addition: Addition): Promise<QuotaExcess | null> {
  const { project, usage, blobs } = addition;
  const [sum, prepaid] = await readBatch(reader, [
    reservedTotals.at(project),
    blobs.map(({ digest }) => reservations.at({ project, digest })),
  ]);
  const prepaidBytes = sumOf(prepaid);
  const usedBytes = usage.usedBytes + (sum ?? 0);
  return excessOf({ usedBytes, hardBytes: usage.hardBytes }, addition.addedBytes - prepaidBytes);
}

/** Returns the bytes of these blobs that the project has reserved. */
export async function readPrepaidBytes(
  reader: Reader,
  project: ProjectName,
  blobs: readonly SizedBlob[],
): Promise<number> {
  const ids = blobs.map(({ digest }) => ({ project, digest }));
  return sumOf(await reservations.getMany(reader, ids));
}

function sumOf(sizes: readonly (number | null)[]): number {
  return sizes.reduce<number>((total, bytes) => total + (bytes ?? 0), 0);
}

/** The blobs of one manifest in one repository. */
export interface ManifestBlobs {
  readonly project: ProjectName;
  readonly repository: RepositoryName;
  readonly blobs: readonly SizedBlob[];
}

/**
 * A manifest's transaction writes one key per blob, and two more for each blob that is updated here.
 * This bounds their total below `transactionKeysMax`; the background refresh updates the other blobs.
 */
const blobKeysMax = 4_200;

function withinKeyBudget<Item>(items: readonly Item[], { blobs }: ManifestBlobs): Item[] {
  return items.slice(0, Math.max(0, Math.floor((blobKeysMax - blobs.length) / 2)));
}

/**
 * Reads what reserving or claiming the blobs will need. A group commit caches its reads, so this turns
 * several round trips into one, which the caller overlaps with its scans.
 */
export async function prefetchReservations(reader: Reader, manifest: ManifestBlobs): Promise<void> {
  const { project, repository } = manifest;
  const keys = withinKeyBudget(manifest.blobs, manifest).flatMap(({ digest }) => [
    reservations.key({ project, digest }),
    pendingLinks.key({ project, repository, digest }),
  ]);
  await reader.getMany([reservedTotals.key(project), ...keys]);
}

/** Ends the pending links and reservations of a new manifest's blobs, which its push charges. */
export async function claimReservations(
  transaction: Transaction,
  manifest: ManifestBlobs,
): Promise<void> {
  const { project, repository } = manifest;
  const blobs = withinKeyBudget(manifest.blobs, manifest);
  const links = blobs.map(({ digest }) => ({ project, repository, digest }));
  for (const link of await pendingLinks.existing(transaction, links, (id) => id))
    pendingLinks.delete(transaction, link);
  const released = blobs.map(({ digest }) => ({ digest, bytes: 0 }));
  await setReservations(transaction, project, released);
}

/**
 * Reserves the blobs that lost their last reference in the project with a deleted manifest, if they
 * are pending in another repository. The garbage collector leaves those for its whole grace period.
 */
export async function restoreReservations(
  transaction: Transaction,
  manifest: ManifestBlobs,
  freed: readonly SizedBlob[],
): Promise<void> {
  const { project, repository } = manifest;
  const wanted: SizedBlob[] = [];
  for (const { digest, bytes } of withinKeyBudget(freed, manifest)) {
    const range = pendingLinks.range({ project, digest });
    const links = await scanLinks(transaction, range, 2);
    const own = links.find((link) => link.repository === repository);
    if (own !== undefined) pendingLinks.delete(transaction, own);
    if (links.length > 0)
      wanted.push({ digest, bytes: links.some((link) => link !== own) ? bytes : 0 });
  }
  await setReservations(transaction, project, wanted);
}

/** Pending links that one transaction refreshes. Each costs up to four reads and two writes. */
const refreshPage = 128;
/** Concurrent scans of a refresh, which may hold the lock that the project's pushes wait for. */
const scansTogetherMax = 64;

/**
 * Removes those of the project's `links` that are no longer pending, and corrects the reservations of
 * their blobs. Writes nothing, and returns false, if all are up to date.
 */
export async function refreshPendingLinks(
  transaction: Transaction,
  project: ProjectName,
  links: readonly PendingLink[],
): Promise<boolean> {
  const records = await blobLinks.readable.getMany(transaction, links);
  const stillPending = new Set<Digest>();
  let hasRemoved = false;
  await forEachConcurrently(links, scansTogetherMax, async (link, index) => {
    const isLive = records[index]?.state.type === "live";
    if (isLive && !(await isReferencedInRepository(transaction, link))) {
      stillPending.add(link.digest);
    } else {
      pendingLinks.delete(transaction, link);
      hasRemoved = true;
    }
  });
  const wanted: SizedBlob[] = [];
  const blobs = [...new Map(links.map((link) => [link.digest, link.bytes]))];
  await forEachConcurrently(blobs, scansTogetherMax, async ([digest, bytes]) => {
    const isPending =
      stillPending.has(digest) ||
      (await hasRows(transaction, pendingLinks.range({ project, digest })));
    const isReserved = isPending && !(await isReferencedInProject(transaction, project, digest));
    wanted.push({ digest, bytes: isReserved ? bytes : 0 });
  });
  const hasChanged = await setReservations(transaction, project, wanted);
  if (hasRemoved || hasChanged) await transaction.lock([quotaRecords.key(project)]);
  return hasRemoved || hasChanged;
}

/**
 * Refreshes one page of the pending links of one project, which follow `after` (null: the first
 * project). Returns the last link of the page, or null after the last page.
 */
export function refreshReservations(
  store: Store,
  after: PendingLink | null,
): Promise<Result<PendingLink | null, CommitFailure>> {
  let contested: Key[] = [];
  return runTransaction<PendingLink | null, never>(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock(contested, { hot: true });
    const page = await scanLinks(transaction, pendingLinks.range(null, after), refreshPage);
    const links = page.filter(({ project }) => project === page[0]?.project);
    const last = links.at(-1);
    if (last === undefined) return ok(null);
    contested = [quotaRecords.key(last.project)];
    await refreshPendingLinks(transaction, last.project, links);
    return ok(last);
  });
}

/** Sets each blob's reservation (0 removes it) and the project's sum. Returns whether any changed. */
async function setReservations(
  transaction: Transaction,
  project: ProjectName,
  wanted: readonly SizedBlob[],
): Promise<boolean> {
  const [sum, reserved] = await readBatch(transaction, [
    reservedTotals.at(project),
    wanted.map(({ digest }) => reservations.at({ project, digest })),
  ]);
  let reservedBytes = sum ?? 0;
  let hasChanged = false;
  for (const [index, { digest, bytes }] of wanted.entries()) {
    const before = reserved[index] ?? 0;
    if (bytes === before) continue;
    putBytes(transaction, reservations.key({ project, digest }), bytes);
    reservedBytes += bytes - before;
    hasChanged = true;
  }
  if (hasChanged) putBytes(transaction, reservedTotals.key(project), reservedBytes);
  return hasChanged;
}

function putBytes(transaction: Transaction, key: Key, bytes: number): void {
  if (bytes === 0) transaction.delete(key);
  else transaction.put(key, varint.encode(bytes));
}

function isReferencedInRepository(reader: Reader, link: PendingLink): Promise<boolean> {
  return hasRows(
    reader,
    referenceRows.range({ digest: link.digest, kind: "blob", repository: link.repository }),
  );
}

function isReferencedInProject(
  reader: Reader,
  project: ProjectName,
  digest: Digest,
): Promise<boolean> {
  return hasRows(reader, projectReferencesRange(digest, "blob", project));
}
