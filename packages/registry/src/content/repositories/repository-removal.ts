// Empties a deleted repository in steps. The transaction that condemns the repository also writes a
// deletion record. Each step is one transaction that removes some content and stores its position in
// that record, and the last step removes the record.
//
// - A step first queues for the record's lock, so any number of requests and registries can work on one
//   deletion without a lease, and any of them resumes it after a crash.
// - No push revives the repository while the record exists (manifest-push.ts), and no step commits
//   once it is gone. A deletion therefore never removes what was pushed after it.
// - An unreadable record does not stop the deletion (damaged-manifests.ts).

import { isDeepStrictEqual } from "node:util";
import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import type { Range, Reader, Store, Transaction } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  inProject,
  isUnreadable,
  live,
  type ProjectName,
  projectOf,
  projectRecords,
  readable,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { condemnLinksPage } from "../blobs/blob-links.ts";
import {
  type DeletionRecord,
  firstPosition,
  type Pass,
  type Position,
  repositoryDeletions,
  restartedDeletion,
} from "../gc/tables.ts";
import { addWork, type WorkItem } from "../gc/work-queue.ts";
import { isChild } from "../manifests/artifact-visibility.ts";
import {
  deleteLeftovers,
  dropManifest,
  firstLeftovers,
  hasStoredParent,
} from "../manifests/damaged-manifests.ts";
import { findOrigin } from "../manifests/lazy-copies.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { deleteManifestIn } from "../manifests/manifest-removal.ts";
import { noteCount, quotaRecords } from "../quotas/tables.store.ts";
import { blobLinks } from "../references.ts";
import { hasSubject } from "../tags/accessory-tags.ts";
import { hasTrash } from "../trash/entries/capture.store.ts";
import { areCopies } from "./imported.store.ts";
import { anyRepositories, decodeRepository, repositoryRecords } from "./repositories.ts";

/**
 * A registry may assume for this long that no repository is being deleted, without reading the store.
 * A request that leaves a deletion unfinished is answered no sooner, so every registry knows by then.
 */
export const deletionNoticeMs = 400;

const manifestsPerStep = 32;
/** A step ends early at this many items for garbage collection, which handles them together. */
const freedPerStep = 256;

export interface RepositoryDeletion extends Omit<DeletionRecord, "position" | "leftovers"> {
  readonly repository: RepositoryName;
}

/** Call it in a transaction that writes or locks the condemned repository's record. */
export function queueDeletion(
  transaction: Transaction,
  { repository, actor, nowMs, cause, isPermanent, onlyCopies }: RepositoryDeletion,
): void {
  const record: DeletionRecord = {
    actor,
    nowMs,
    cause,
    isPermanent,
    onlyCopies,
    position: firstPosition,
  };
  repositoryDeletions.put(transaction, repository, record);
}

export async function isBeingDeleted(reader: Reader, repository: RepositoryName): Promise<boolean> {
  return repositoryDeletions.has(reader, repository);
}

/** Lists up to `limit` unfinished deletions of one project, or of all if `project` is null. */
export function listDeletions(
  store: Store,
  project: ProjectName | null,
  limit: number,
): Promise<RepositoryName[]> {
  const range =
    project === null ? repositoryDeletions.range() : inProject(repositoryDeletions, project);
  return withSnapshot(store, (reader) => repositoryDeletions.scanIds(reader, range, { limit }));
}

/** Resolves when the repository has no unfinished deletion. */
export async function finishDeletion(
  store: Store,
  repository: RepositoryName,
): Promise<Result<null, CommitFailure>> {
  for (;;) {
    const step = await advanceDeletion(store, repository);
    if (!step.ok) return step;
    if (step.value === "done") return ok(null);
  }
}

/** Resolves when no repository of the project has an unfinished deletion. */
export async function finishProjectDeletions(
  store: Store,
  project: ProjectName,
): Promise<Result<null, CommitFailure>> {
  for (;;) {
    const [repository] = await listDeletions(store, project, 1);
    if (repository === undefined) return ok(null);
    const finished = await finishDeletion(store, repository);
    if (!finished.ok) return finished;
  }
}

/**
 * Runs a write that is charged to the quota. If it does not fit, runs it again when the project's
 * deleted repositories have released their quota.
 */
export async function withReleasedQuota<Value, Failure extends { readonly code: string }>(
  store: Store,
  repository: RepositoryName,
  write: () => Promise<Result<Value, Failure>>,
): Promise<Result<Value, Failure>> {
  const written = await write();
  const project = projectOf(repository);
  if (written.ok || written.error.code !== "quota-exceeded" || project === null) return written;
  return (await finishProjectDeletions(store, project)).ok ? write() : written;
}

/** Does one step of the repository's deletion, if it has one. */
export async function advanceDeletion(
  store: Store,
  repository: RepositoryName,
): Promise<Result<"done" | "more", CommitFailure>> {
  const step = (work: Work) =>
    runTransaction<"done" | "more", never>(store, async (transaction) =>
      ok(await runStep(transaction, repository, work)),
    );
  try {
    const stepped = await step((transaction, what) => advance(transaction, what, manifestsPerStep));
    if (stepped.ok) return stepped;
  } catch (error) {
    const isTooLarge = error instanceof StoreError && error.code === "too-large";
    if (!isTooLarge && !isUnreadable(error)) throw error;
  }
  // Large manifests can exceed the size or age limit of a transaction together, but not alone.
  let failedAt: Position | null = null;
  try {
    return await step((transaction, what) => {
      failedAt = what.position;
      return advance(transaction, what, 1);
    });
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return step(async (transaction, what) => {
      // Another registry may have passed the damage meanwhile.
      if (!isDeepStrictEqual(what.position, failedAt)) return {};
      if (what.position.phase === "links" && what.leftovers !== undefined) throw error;
      await dropNextManifest(transaction, what);
      return { leftovers: firstLeftovers };
    });
  }
}

type Deletion = RepositoryDeletion & DeletionRecord;

/** Does a part of the deletion. Returns the changes to its record, or null if it has finished. */
type Work = (transaction: Transaction, what: Deletion) => Promise<Partial<DeletionRecord> | null>;

async function runStep(
  transaction: Transaction,
  repository: RepositoryName,
  work: Work,
): Promise<"done" | "more"> {
  const key = repositoryDeletions.key(repository);
  const project = projectOf(repository);
  if (project === null) return "done";
  // Without the quota's lock, a step would lose every conflict with the shorter pushes.
  await transaction.lock([key, quotaRecords.key(project)], { hot: true });
  const [value = null, stored = null] = await transaction.getMany([
    key,
    repositoryRecords.key(repository),
  ]);
  if (value === null) return "done";
  const record =
    readable(value, repositoryDeletions.decode) ??
    restartedDeletion(Number(transaction.startTs >> 18n));
  let changes: Partial<DeletionRecord> | null = null;
  // An older release that shares the store revives a repository without looking for this record.
  if (stored !== null && decodeRepository(stored).state.type === "condemned") {
    await transaction.lock([repositoryRecords.key(repository)]);
    const { cause = { type: "repository-deletion" } } = record;
    changes = await work(transaction, { ...record, cause, repository });
  }
  if (changes === null) {
    transaction.delete(key);
    return "done";
  }
  repositoryDeletions.put(transaction, repository, { ...record, ...changes });
  return "more";
}

async function advance(
  transaction: Transaction,
  what: Deletion,
  limit: number,
): Promise<Partial<DeletionRecord> | null> {
  const { position, repository } = what;
  if (position.phase === "manifests") {
    if (what.onlyCopies && (await reviveIfPushed(transaction, repository, { ...position, limit })))
      return null;
    return { position: await deleteManifests(transaction, what, { ...position, limit }) };
  }
  if (what.leftovers != null) {
    const leftovers = await deleteLeftovers(transaction, what, what.leftovers);
    const project = projectOf(repository);
    // The dropped manifests were not refunded.
    if (leftovers === null && project !== null) noteCount(transaction, project);
    return { leftovers };
  }
  const next = await condemnLinks(transaction, what, position.from);
  return next === null ? null : { position: next };
}

/** Returns true if a user has pushed one of the page's manifests, and then revives the repository. */
async function reviveIfPushed(
  transaction: Transaction,
  repository: RepositoryName,
  { after, limit }: Pass & { readonly limit: number },
): Promise<boolean> {
  const digests = await listDigests(transaction, repository, after, limit);
  if (await areCopies(transaction, repository, digests)) return false;
  const record = await anyRepositories.get(transaction, repository);
  assert(record !== null, "a repository that is being deleted has its record");
  await transaction.lock([projectRecords.key(projectOf(repository) as ProjectName)]);
  repositoryRecords.put(transaction, repository, { ...record, state: live });
  return true;
}

async function dropNextManifest(transaction: Transaction, what: Deletion): Promise<void> {
  if (what.position.phase !== "manifests") return;
  const [digest] = await listDigests(transaction, what.repository, what.position.after, 1);
  if (digest !== undefined) await dropManifest(transaction, { ...what, digest });
}

/**
 * Deletes indexes before their children, so that no index is ever incomplete. With a recycle bin it also
 * deletes subjects before their accessories and eStargz copies, so that these share the subject's entry.
 */
async function deleteManifests(
  transaction: Transaction,
  what: Deletion,
  page: Pass & { readonly limit: number },
): Promise<Position> {
  let { after, hasSkipped, hasDeleted = false, isForced = false } = page;
  const waits = !isForced && !what.isPermanent && (await hasTrash(transaction, what.repository));
  const digests = await listDigests(transaction, what.repository, after, page.limit);
  const freed: WorkItem[] = [];
  for (const digest of digests) {
    const deletion = { ...what, digest, evenImmutable: true, isDependant: true };
    const hasParent = what.leftovers === undefined && !isForced ? isChild : hasStoredParent;
    const isNeeded = async () =>
      (await hasParent(transaction, deletion)) ||
      (waits && (await hasSubject(transaction, deletion))) ||
      (waits && (await findOrigin(transaction, deletion)) !== null);
    const deleted = await deleteManifestIn(transaction, { ...deletion, isNeeded }, { freed });
    assert(deleted.ok, "a manifest that exists is deleted, whatever its tags");
    if (deleted.value === "more") break;
    if (deleted.value === "needed") hasSkipped = true;
    else hasDeleted = true;
    after = digest;
    if (freed.length >= freedPerStep) break;
  }
  // Manifests that share a layer each report its link.
  const items = new Map(freed.map((item) => [`${item.kind} ${item.digest}`, item]));
  addWork(transaction, "freed", {
    atMs: what.nowMs,
    items: [...items.values()],
    isUrgent: what.isPermanent === true,
  });
  const isPassDone = digests.length < page.limit && after === (digests.at(-1) ?? after);
  if (!isPassDone) return { phase: "manifests", after, hasSkipped, hasDeleted, isForced };
  return hasSkipped ? { ...firstPosition, isForced: !hasDeleted } : { phase: "links", from: null };
}

async function listDigests(
  reader: Reader,
  repository: RepositoryName,
  after: Digest | null,
  limit: number,
): Promise<Digest[]> {
  const range = manifestLinks.range({ repository }, after && { repository, digest: after });
  return (await manifestLinks.scanIds(reader, range, { limit })).map(({ digest }) => digest);
}

/** Returns null after the last page. */
async function condemnLinks(
  transaction: Transaction,
  { repository, nowMs, isPermanent }: RepositoryDeletion,
  from: string | null,
): Promise<Position | null> {
  const all = blobLinks.range({ repository });
  const range: Range = from === null ? all : { ...all, start: Buffer.from(from, "hex") };
  const next = await condemnLinksPage(transaction, range, nowMs, isPermanent);
  return next === null ? null : { phase: "links", from: Buffer.from(next).toString("hex") };
}
