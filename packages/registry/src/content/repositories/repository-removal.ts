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
import type { Key, Range, Reader, Store, Transaction } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type ProjectName, projectOf } from "../../core/project-name.ts";
import { areCopies } from "../../features/imported-content/import-keys.store.ts";
import { projectKey } from "../../features/projects/project-keys.store.ts";
import { quotaKey } from "../../features/quotas/quota-keys.store.ts";
import { noteCount } from "../../features/quotas/usage-count.store.ts";
import { hasTrash } from "../../features/trash/entries/capture.store.ts";
import {
  blobLinksRange,
  manifestsRange,
  readFeatureKey,
  readKey,
  repositoryKey,
} from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, isUnreadable, unlessUnreadable } from "../../meta/record-bytes.ts";
import { live } from "../../meta/record-state.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { condemnLinksPage } from "../blobs/blob-links.ts";
import { repositoryDeletionKey, repositoryDeletionsRange } from "../gc/gc-keys.ts";
import { addWork, type WorkItem } from "../gc/work-queue.ts";
import { isChild } from "../manifests/artifact-visibility.ts";
import {
  deleteLeftovers,
  dropManifest,
  firstLeftovers,
  hasStoredParent,
  type LeftoversPosition,
} from "../manifests/damaged-manifests.ts";
import { findOrigin } from "../manifests/lazy-copies.ts";
import { type DeletionOrigin, deleteManifestIn } from "../manifests/manifest-removal.ts";
import { hasSubject } from "../tags/accessory-tags.ts";
import { decodeRepository, encodeRepository } from "./repositories.ts";

/**
 * A registry may assume for this long that no repository is being deleted, without reading the store.
 * A request that leaves a deletion unfinished is answered no sooner, so every registry knows by then.
 */
export const deletionNoticeMs = 400;

const recordVersion = 1;
const manifestsPerStep = 32;
/** A step ends early at this many items for garbage collection, which handles them together. */
const freedPerStep = 256;

export interface RepositoryDeletion extends DeletionOrigin {
  readonly repository: RepositoryName;
  /** The deletion ends at a manifest that no import has copied, and the repository is live again. */
  readonly onlyCopies?: boolean | undefined;
}

/** One pass over the manifests. */
interface Pass {
  readonly phase: "manifests";
  readonly after: Digest | null;
  /** A child had to wait for its index, or an accessory for its subject, so another pass is needed. */
  readonly hasSkipped: boolean;
  readonly hasDeleted?: boolean;
  /** The last pass deleted nothing, because accessories form a cycle. In this one they do not wait. */
  readonly isForced?: boolean;
}

type Position =
  | Pass
  /** `from` is a key in hexadecimal, or null for the first link. */
  | { readonly phase: "links"; readonly from: string | null };

interface DeletionRecord extends Omit<RepositoryDeletion, "repository"> {
  readonly position: Position;
  /**
   * Present after an unreadable record, and null once its leftovers are deleted. That happens between
   * the two phases. It is not a phase itself, because release 0.2.0 would take it for `links`.
   */
  readonly leftovers?: LeftoversPosition | null;
}

const firstPosition: Pass = { phase: "manifests", after: null, hasSkipped: false };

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
  transaction.put(repositoryDeletionKey(repository), encodeJson(recordVersion, record));
}

export async function isBeingDeleted(reader: Reader, repository: RepositoryName): Promise<boolean> {
  return (await reader.get(repositoryDeletionKey(repository))) !== null;
}

/** Lists up to `limit` unfinished deletions of one project, or of all if `project` is null. */
export async function listDeletions(
  store: Store,
  project: ProjectName | null,
  limit: number,
): Promise<RepositoryName[]> {
  const entries = await withSnapshot(store, (reader) =>
    reader.scan(repositoryDeletionsRange(project), { limit, keysOnly: true }),
  );
  return entries.map(({ key }) => readFeatureKey(key).text() as RepositoryName);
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
  const key = repositoryDeletionKey(repository);
  const project = projectOf(repository);
  if (project === null) return "done";
  // Without the quota's lock, a step would lose every conflict with the shorter pushes.
  await transaction.lock([key, quotaKey(project)], { hot: true });
  const [value = null, stored = null] = await transaction.getMany([key, repositoryKey(repository)]);
  if (value === null) return "done";
  // Without a readable record, the deletion starts over.
  const record: DeletionRecord = unlessUnreadable(() =>
    decodeJson<DeletionRecord>(value, recordVersion),
  ) ?? {
    actor: "system",
    nowMs: Number(transaction.startTs >> 18n),
    position: firstPosition,
  };
  let changes: Partial<DeletionRecord> | null = null;
  // An older release that shares the store revives a repository without looking for this record.
  if (stored !== null && decodeRepository(stored).state.type === "condemned") {
    await transaction.lock([repositoryKey(repository)]);
    const { cause = { type: "repository-deletion" } } = record;
    changes = await work(transaction, { ...record, cause, repository });
  }
  if (changes === null) {
    transaction.delete(key);
    return "done";
  }
  transaction.put(key, encodeJson(recordVersion, { ...record, ...changes }));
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
  const page = await transaction.scan(manifestsRange(repository, after), { limit, keysOnly: true });
  const digests = page.map(({ key }) => digestIn(key));
  if (await areCopies(transaction, repository, digests)) return false;
  const key = repositoryKey(repository);
  const record = decodeRepository((await transaction.get(key)) as Uint8Array);
  await transaction.lock([projectKey(projectOf(repository) as ProjectName)]);
  transaction.put(key, encodeRepository({ ...record, state: live }));
  return true;
}

async function dropNextManifest(transaction: Transaction, what: Deletion): Promise<void> {
  if (what.position.phase !== "manifests") return;
  const range = manifestsRange(what.repository, what.position.after);
  const [entry] = await transaction.scan(range, { limit: 1, keysOnly: true });
  if (entry !== undefined)
    await dropManifest(transaction, { ...what, digest: digestIn(entry.key) });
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
  const range = manifestsRange(what.repository, after);
  const entries = await transaction.scan(range, { limit: page.limit, keysOnly: true });
  const digests = entries.map(({ key }) => digestIn(key));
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

function digestIn(manifestKey: Key): Digest {
  const segments = readKey(manifestKey);
  segments.text();
  return segments.digest();
}

/** Returns null after the last page. */
async function condemnLinks(
  transaction: Transaction,
  { repository, nowMs, isPermanent }: RepositoryDeletion,
  from: string | null,
): Promise<Position | null> {
  const all = blobLinksRange({ repository });
  const range: Range = from === null ? all : { ...all, start: Buffer.from(from, "hex") };
  const next = await condemnLinksPage(transaction, range, nowMs, isPermanent);
  return next === null ? null : { phase: "links", from: Buffer.from(next).toString("hex") };
}
