// Blobs as repositories see them: the blob record (where the bytes are stored, shared by all
// repositories) and the link (this repository has the blob).
//
// A deleted link is condemned, not removed, because a push in flight may have seen it live and still
// reference the blob. A condemned link therefore counts while a manifest of the repository references
// the blob. Only that case costs a scan, and pushes that share a layer never conflict over its link.

import type { Result } from "@sampan/env";
import { assert, err, ok } from "@sampan/env";
import type { Key, Range, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type BlobLocation,
  type CommitFailure,
  type GroupedWrite,
  getGroups,
  hasRows,
  keyAfter,
  live,
  projectOf,
  type RecordState,
  readable,
  runGrouped,
  runTransaction,
} from "../../base/index.ts";
import { addNewLink, addWork, type WorkItem } from "../gc/work-queue.ts";
import { noteForJournal } from "../journal/notes.store.ts";
import { admissionKeys, type ProjectUnknown, refusalIn } from "../project-admission.ts";
import type { QuotaExcess } from "../quotas/quota.core.ts";
import { bytesIn, refreshPendingLinks, reserveBlob } from "../quotas/quota-reservations.store.ts";
import { pendingLinks, quotaRecords } from "../quotas/tables.store.ts";
import { type BlobLinkRecord, blobLinks, referenceRows } from "../references.ts";
import { uploadRecords } from "../uploads/uploads.ts";
import type { BlobRecord } from "./blob-records.ts";
import { blobRecords } from "./blob-records.ts";
import { locationOwners } from "./locations.ts";
import { findAdopter, holdBlob } from "./optional-blob-adoption.ts";

export interface FoundBlob {
  readonly location: BlobLocation;
  readonly bytes: number;
  /** The bytes were found to be missing, wrong or unreadable. */
  readonly isDamaged?: boolean;
}

/** Returns null if this repository does not have the blob. Hot path: one read of two keys. */
export async function findBlob(
  reader: Reader,
  repository: RepositoryName,
  digest: Digest,
): Promise<FoundBlob | null> {
  const keys = [blobLinks.key({ repository, digest }), blobRecords.key(digest)];
  const [link = null, blob = null] = await reader.getMany(keys);
  if (link === null || blob === null) return null;
  if (!(await linkCounts(reader, link, { repository, digest }))) return null;
  // The blob's state does not matter: garbage collection never deletes a blob whose link counts.
  const record = readable(blob, blobRecords.decode);
  // The client then uploads the blob, which replaces the unreadable record.
  if (record === null) return null;
  const { location, bytes, isDamaged } = record;
  return isDamaged === true ? { location, bytes, isDamaged } : { location, bytes };
}

/**
 * Returns the blob's location without checking any repository; the caller must authorize the
 * access. Returns null if the blob does not exist or is condemned.
 */
export async function locateBlob(reader: Reader, digest: Digest): Promise<FoundBlob | null> {
  const record = await blobRecords.get(reader, digest);
  if (record === null) return null;
  const { state, location, bytes, isDamaged } = record;
  return state.type === "live" ? { location, bytes, ...(isDamaged && { isDamaged }) } : null;
}

export interface BlobOf {
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

/** Returns true if the link gives the repository the blob. A live link needs no further read. */
export async function linkCounts(reader: Reader, link: Uint8Array, of: BlobOf): Promise<boolean> {
  return readable(link, blobLinks.decode)?.state.type === "live" || (await isNamed(reader, of));
}

/** Returns true if a manifest of the repository references the blob. */
export async function isNamed(reader: Reader, of: BlobOf): Promise<boolean> {
  const range = referenceRows.range({ digest: of.digest, kind: "blob", repository: of.repository });
  return hasRows(reader, range);
}

export interface BlobCommit {
  readonly repository: RepositoryName;
  /** Verified against the bytes by the caller. */
  readonly digest: Digest;
  /** The location of the bytes, which must already be committed (durable). */
  readonly location: BlobLocation;
  readonly bytes: number;
  /**
   * The upload whose record is removed in the same transaction. Null for a monolithic upload, which
   * needs no record because its bytes are too recent for the orphan sweep.
   */
  readonly uploadId: string | null;
  /**
   * Returns whether an existing copy of the blob is intact. If it is not, the new bytes replace it,
   * which is how a push repairs a damaged blob. A promise is awaited between two transactions, so
   * return an answer that is already known directly.
   */
  readonly isStored: (blob: FoundBlob) => boolean | Promise<boolean>;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export interface CommittedBlob {
  /** The blob's location after the commit. */
  readonly location: BlobLocation;
  /**
   * A location that no record references any more, which the caller must delete: its own bytes if
   * another upload stored the same blob first, or the old bytes of a damaged blob.
   */
  readonly surplus: BlobLocation | null;
}

export type BlobCommitFailure =
  | { readonly code: "upload-unknown" }
  | ProjectUnknown
  | ({ readonly code: "quota-exceeded" } & QuotaExcess);

/**
 * Turns uploaded bytes into a blob of the repository. It is safe to retry after an undetermined
 * outcome: bytes that already belong to the blob are never returned as surplus.
 */
export async function commitBlob(
  store: Store,
  commit: BlobCommit,
): Promise<Result<CommittedBlob, BlobCommitFailure | CommitFailure>> {
  const known: Known = { isLimited: false, mayBeDone: false, copies: new Map() };
  for (let checks = 0; checks < copyChecksMax; checks += 1) {
    const committed = await runLinking(store, commit, known, (transaction, attempt) => {
      known.mayBeDone ||= attempt.mayBeDone;
      return runCommit(transaction, commit, known);
    });
    if (committed.ok) return committed;
    const { error } = committed;
    if (error.code === "contended") break;
    if (error.code !== "unchecked") return err(error);
    known.copies.set(error.copy, await error.answer);
  }
  return err({ code: known.mayBeDone ? "undetermined" : "contended" });
}

/** A commit gives up if the blob's copy is replaced this often while it is being checked. */
const copyChecksMax = 4;

/** What earlier runs of a commit have found. */
interface Known {
  isLimited: boolean;
  mayBeDone: boolean;
  /** The answers of `isStored`. */
  readonly copies: Map<string, boolean | Promise<boolean>>;
}

/** The blob store is being asked about the existing copy, which other pushes must not wait for. */
interface Unchecked {
  readonly code: "unchecked";
  readonly copy: string;
  readonly answer: Promise<boolean>;
}

function checkCopy(commit: BlobCommit, blob: BlobRecord, { copies }: Known): boolean | Unchecked {
  const copy = `${blob.isDamaged === true} ${blob.location}`;
  const answer = copies.get(copy) ?? commit.isStored(blob);
  copies.set(copy, answer);
  if (typeof answer === "boolean") return answer;
  // This prevents an unhandled rejection if a later run finds another copy and drops this answer.
  answer.catch(() => {});
  return { code: "unchecked", copy, answer };
}

/** About as many keys as a commit or a mount writes. */
const linkWeight = 10;

/** Runs a transaction that links a blob. In a project with a limit, it joins the group commit. */
async function runLinking<Value, Failure>(
  store: Store,
  { repository, digest }: BlobOf,
  met: { readonly isLimited: boolean },
  body: GroupedWrite<Value, Failure>["body"],
): Promise<Result<Value, Failure | ProjectUnknown | CommitFailure>> {
  const project = projectOf(repository);
  if (project === null) return err({ code: "project-unknown" });
  return await runGrouped(store, {
    key: quotaRecords.key(project),
    needsKey: () => met.isLimited,
    contested: () => [blobRecords.key(digest), blobLinks.key({ repository, digest })],
    weight: linkWeight,
    body,
  });
}

async function runCommit(
  transaction: Transaction,
  commit: BlobCommit,
  known: Known,
): Promise<Result<CommittedBlob, BlobCommitFailure | Unchecked>> {
  const { repository, digest, location } = commit;
  const seen = await readCommit(transaction, commit);
  known.isLimited = seen.quota !== null;
  const blob = readable(seen.blob, blobRecords.decode);
  const isOurs = blob?.location === location;
  // The caller deletes the bytes after a refusal, so an earlier attempt that committed must not get one.
  if (seen.refusal !== null && isOurs) return ok({ location, surplus: null });
  if (seen.refusal !== null) return err(seen.refusal);
  const isIntact = blob !== null && (isOurs || checkCopy(commit, blob, known));
  if (typeof isIntact !== "boolean") return err(isIntact);
  const isReused = blob !== null && isIntact;
  if (!ownsUpload(commit, seen.upload)) {
    const done = isOurs || (isReused && known.mayBeDone && seen.link);
    if (!done) return err({ code: "upload-unknown" });
  }
  // If the location is the blob's already, an earlier run was committed and made the reservation.
  const link = { repository, digest, bytes: commit.bytes };
  const excess = await linkBlob(transaction, link, isOurs ? null : seen.quota, commit.nowMs);
  if (excess !== null) return err({ code: "quota-exceeded", ...excess });
  if (commit.uploadId !== null) uploadRecords.delete(transaction, commit.uploadId);
  if (!isReused) {
    const record: BlobRecord = { state: live, bytes: commit.bytes, location };
    blobRecords.put(transaction, digest, record);
    locationOwners.put(transaction, location, { type: "blob", digest });
    if (seen.blob !== null || seen.link) noteForJournal(transaction, { type: "blob", digest });
    if (blob !== null) locationOwners.delete(transaction, blob.location);
    return ok({ location, surplus: blob?.location ?? null });
  }
  if (blob.isDamaged === true && !isOurs) {
    // `isStored` has found the marked bytes intact after all.
    blobRecords.put(transaction, digest, { ...blob, state: live, isDamaged: false });
  } else {
    rescueBlob(transaction, digest, blob);
  }
  if (!isOurs) locationOwners.delete(transaction, location);
  return ok({ location: blob.location, surplus: isOurs ? null : location });
}

async function readCommit(transaction: Transaction, commit: BlobCommit) {
  const { repository, digest, uploadId } = commit;
  const project = projectOf(repository);
  const values = await getGroups(transaction, {
    project: project === null ? [] : admissionKeys(project),
    quota: project === null ? [] : [quotaRecords.key(project)],
    upload: uploadId === null ? [] : [uploadRecords.key(uploadId)],
    blob: [blobRecords.key(digest), blobLinks.key({ repository, digest })],
  });
  const [blob = null, link = null] = values.blob;
  const [upload = null] = values.upload;
  const [quota = null] = values.quota;
  return { refusal: refusalIn(values.project), quota, upload, blob, link: link !== null };
}

function ownsUpload(commit: BlobCommit, value: Uint8Array | null): boolean {
  if (commit.uploadId === null) return true;
  if (value === null) return false;
  const upload = uploadRecords.decode(value);
  // Each request that finishes a staged upload writes to a location of its own.
  const isItsLocation = upload.staged !== undefined || upload.location === commit.location;
  return upload.repository === commit.repository && isItsLocation;
}

/**
 * Writes the link live, and counts it against `quota` unless that is null. Returns the excess instead if the
 * blob does not fit. A manifest that awaits the blob as a foreign layer references it at once.
 */
async function linkBlob(
  transaction: Transaction,
  blob: BlobOf & { readonly bytes: number },
  quota: Uint8Array | null,
  linkedMs: number,
): Promise<QuotaExcess | null> {
  const of = { repository: blob.repository, digest: blob.digest };
  const project = projectOf(of.repository);
  assert(project !== null, "the caller has found the project");
  const pending = { ...blob, project };
  const usage = quota === null ? null : quotaRecords.decode(quota);
  const [excess, adopter] = await Promise.all([
    usage === null ? null : reserveBlob(transaction, pending, usage),
    findAdopter(transaction, of),
  ]);
  if (excess !== null) return excess;
  putLink(transaction, of, { state: live, linkedMs });
  addNewLink(transaction, { kind: "link", ...of }, linkedMs);
  if (adopter !== null) {
    await holdBlob(transaction, blob, adopter);
    // The adoption has charged the blob, so its reservation ends.
    await refreshPendingLinks(transaction, project, [pending]);
  }
  return null;
}

export function putLink(transaction: Transaction, of: BlobOf, link: BlobLinkRecord): void {
  blobLinks.put(transaction, of, link);
  referenceRows.put(
    transaction,
    { digest: of.digest, kind: "link", repository: of.repository },
    link,
  );
}

/** Rewrites a condemned blob as live. The write conflicts with a concurrent garbage collection. */
export function rescueBlob(transaction: Transaction, digest: Digest, blob: BlobRecord): void {
  if (blob.state.type === "live") return;
  blobRecords.put(transaction, digest, { ...blob, state: live });
}

export interface BlobMount extends BlobOf {
  readonly from: RepositoryName;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type BlobMountFailure =
  | { readonly code: "blob-unknown" }
  | ProjectUnknown
  | ({ readonly code: "quota-exceeded" } & QuotaExcess);

/**
 * Links a blob of `from` into `repository` (a cross-repository mount). The caller has checked that
 * the actor may pull from `from`. For a mount without `from`, call `listBlobRepositories` first.
 */
export function mountBlob(
  store: Store,
  mount: BlobMount,
): Promise<Result<FoundBlob, BlobMountFailure | CommitFailure>> {
  const { from, repository, digest } = mount;
  const met = { isLimited: false };
  return runLinking<FoundBlob, BlobMountFailure>(store, mount, met, async (transaction) => {
    const project = projectOf(repository);
    if (project === null) return err({ code: "project-unknown" });
    const keys = [
      quotaRecords.key(project),
      blobLinks.key({ repository: from, digest }),
      blobRecords.key(digest),
    ];
    const [quota = null, link = null, value = null, ...admission] = await transaction.getMany([
      ...keys,
      ...admissionKeys(project),
    ]);
    met.isLimited = quota !== null;
    const refusal = refusalIn(admission);
    if (refusal !== null) return err(refusal);
    const blob = readable(value, blobRecords.decode);
    if (link === null || blob === null || blob.isDamaged) return err({ code: "blob-unknown" });
    const counts = await linkCounts(transaction, link, { repository: from, digest });
    if (!counts) return err({ code: "blob-unknown" });
    const added = { repository, digest, bytes: blob.bytes };
    const excess = await linkBlob(transaction, added, quota, mount.nowMs);
    if (excess !== null) return err({ code: "quota-exceeded", ...excess });
    rescueBlob(transaction, digest, blob);
    return ok({ location: blob.location, bytes: blob.bytes });
  });
}

/** Up to `limit` repositories that have the blob, in lexical order. */
export async function listBlobRepositories(
  reader: Reader,
  digest: Digest,
  limit: number,
): Promise<RepositoryName[]> {
  const range = referenceRows.range({ digest, kind: "link" });
  const rows = await referenceRows.readable.scan(reader, range, { limit });
  return rows.flatMap(({ id, value }) =>
    value !== true && value.state.type === "live" ? id.repository : [],
  );
}

export interface BlobDeletion extends BlobOf {
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type BlobDeletionFailure =
  { readonly code: "blob-unknown" } | { readonly code: "blob-in-use" };

/** Removes the blob from the repository. Fails if a manifest of the repository references it. */
export function deleteBlob(
  store: Store,
  { repository, digest, nowMs }: BlobDeletion,
): Promise<Result<null, BlobDeletionFailure | CommitFailure>> {
  const of = { repository, digest };
  /** The quota key, if an earlier run found a reservation. A retry waits for it before it reads. */
  let contested: Key[] = [];
  return runTransaction<null, BlobDeletionFailure>(store, async (transaction, attempt) => {
    const project = projectOf(repository);
    if (project === null) return err({ code: "blob-unknown" });
    if (attempt.isRetry) await transaction.lock(contested, { hot: true });
    const keys = [blobLinks.key({ repository, digest }), pendingLinks.key({ ...of, project })];
    const [value = null, pending = null] = await transaction.getMany(keys);
    const link = value === null ? null : blobLinks.decode(value);
    const condemned = link === null || link.state.type !== "live";
    if (condemned && attempt.mayBeDone) return ok(null);
    if (link === null) return err({ code: "blob-unknown" });
    if (await isNamed(transaction, of)) return err({ code: "blob-in-use" });
    if (condemned) return err({ code: "blob-unknown" });
    condemnLink(transaction, of, link);
    addWork(transaction, "freed", { atMs: nowMs, items: [{ kind: "link", ...of }] });
    if (pending !== null) {
      contested = [quotaRecords.key(project)];
      await refreshPendingLinks(transaction, project, [
        { ...of, project, bytes: bytesIn(pending) },
      ]);
    }
    return ok(null);
  });
}

function condemnLink(transaction: Transaction, of: BlobOf, link: BlobLinkRecord): void {
  const state: RecordState = { type: "condemned", atTs: transaction.startTs };
  putLink(transaction, of, { ...link, state });
}

/** Each link takes two keys, which keeps a page well below the transaction size limit. */
const linksPage = 1_000;

/** Condemns the first links of the range. Returns where the next page starts, or null at the end. */
export async function condemnLinksPage(
  transaction: Transaction,
  range: Range,
  nowMs: number,
  isUrgent = false,
): Promise<Key | null> {
  const entries = await transaction.scan(range, { limit: linksPage });
  const items: WorkItem[] = [];
  // Garbage collection skips a link that is newer than its work item, and no later item would follow.
  let atMs = nowMs;
  for (const { key, value } of entries) {
    const of = blobLinks.idOf(key);
    const link = readable(value, blobLinks.decode) ?? { state: live, linkedMs: 0 };
    if (link.state.type === "condemned" && !isUrgent) continue;
    condemnLink(transaction, of, link);
    items.push({ kind: "link", ...of });
    atMs = Math.max(atMs, link.linkedMs);
  }
  addWork(transaction, "freed", { atMs, items, isUrgent });
  const last = entries.length < linksPage ? undefined : entries.at(-1);
  return last === undefined ? null : keyAfter(last.key);
}
