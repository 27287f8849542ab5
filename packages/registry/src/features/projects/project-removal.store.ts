// Deletes repositories and projects.
//
// A push that saw a repository live may commit up to `transactionGoneMs` later, and none of its
// writes conflicts with the deletion (so that pushes into one repository do not conflict with each
// other). A repository is therefore condemned, then emptied, and its record is removed only when no
// such push can be running. A later push revives the repository. If a push that was in progress
// committed a manifest, the final check finds it and revives the repository too. Blob links are
// condemned for the same reason (content/blobs/blob-links.ts); garbage collection removes them.

import type { Env, Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Store, Timestamp, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { condemnBlobLinks } from "../../content/blobs/blob-links.ts";
import { deferredProjectCleanups, projectCleanups } from "../../content/cleanup.ts";
import {
  decodeRepository,
  encodeRepository,
  findRepository,
} from "../../content/repositories/repositories.ts";
import {
  advanceDeletion,
  finishDeletion,
  listDeletions,
  queueDeletion,
  type RepositoryDeletion,
} from "../../content/repositories/repository-removal.ts";
import { removeProjectTombstones } from "../../content/tags/tag-versions.ts";
import { type ProjectName, projectOf } from "../../core/project-name.ts";
import { endProjectLog } from "../../events/event-index.ts";
import { readHead } from "../../events/log.ts";
import { createOutbox } from "../../events/outbox.ts";
import {
  blobLinksRange,
  manifestsRange,
  readKey,
  repositoriesRange,
  repositoryDescriptionKey,
  repositoryKey,
} from "../../meta/keys.ts";
import type { Attempt, CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { live } from "../../meta/record-state.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { isReadOnly } from "../configuration/configuration.store.ts";
import {
  findImmutable,
  readImmutableTags,
  type TagImmutable,
} from "../immutability/immutable-tags.store.ts";
import { importedRepositoryKey } from "../imported-content/import-keys.store.ts";
import { type Label, removeProjectLabels } from "../labels/labels.store.ts";
import { removeProjectMembers } from "../members/members.store.ts";
import { unlinkUpstream } from "../proxy-cache/upstream-links.store.ts";
import { repositoryPullsKey } from "../pulls/pull-keys.store.ts";
import { deletePage } from "../replication/records.store.ts";
import { removeProjectRobots } from "../robots/robots.store.ts";
import { mirrorKey, reserveName } from "../routing/names.store.ts";
import { keepDescription } from "../trash/entries/capture.store.ts";
import { auditPurge } from "../trash/entries/purge.store.ts";
import { readTrashPeriod } from "../trash/period/period.store.ts";
import { keepProject, keepSetting } from "../trash/projects/deleted.store.ts";
import { settingsRange, undoneDeletionsRange } from "../trash/restore/keys.store.ts";
import { projectIdKey, projectKey, publicProjectKey } from "./project-keys.store.ts";
import { findProject } from "./projects.store.ts";

export type RepositoryDeletionFailure = { readonly code: "repository-unknown" } | TagImmutable;

/** Like `condemnRepository`, but also removes the manifests, tags and blob links before it resolves. */
export async function deleteRepository(
  store: Store,
  what: RepositoryDeletion,
): Promise<Result<null, RepositoryDeletionFailure | CommitFailure>> {
  const condemned = await condemnRepository(store, what);
  return condemned.ok ? finishDeletion(store, what.repository) : condemned;
}

/**
 * Removes the repository from the lists and queues the deletion of its content
 * (repository-removal.ts). Fails if it has an immutable tag at the start; an immutable tag
 * that is pushed concurrently is deleted with the rest.
 */
export async function condemnRepository(
  store: Store,
  what: RepositoryDeletion,
): Promise<Result<null, RepositoryDeletionFailure | CommitFailure>> {
  const immutableTag = await findImmutableTag(store, what.repository);
  return immutableTag === null ? condemn(store, what) : err(immutableTag);
}

/** Skips a condemned repository, which an earlier call has already checked. */
async function findImmutableTag(
  store: Store,
  repository: RepositoryName,
): Promise<TagImmutable | null> {
  return withSnapshot(store, async (snapshot) => {
    if ((await findRepository(snapshot, repository)) === null) return null;
    const immutable = await readImmutableTags(snapshot, repository);
    return await findImmutable(snapshot, { repository, digest: null }, immutable);
  });
}

function condemn(
  store: Store,
  what: RepositoryDeletion,
): Promise<Result<null, { readonly code: "repository-unknown" } | CommitFailure>> {
  const { repository, actor, nowMs } = what;
  return runTransaction(store, async (transaction) => {
    const value = await transaction.get(repositoryKey(repository));
    if (value === null) return err({ code: "repository-unknown" as const });
    const record = decodeRepository(value);
    queueDeletion(transaction, what);
    if (record.state.type === "condemned") {
      // The deletion starts over. The lock conflicts with a push that revives the repository.
      await transaction.lock([repositoryKey(repository)]);
      return ok(null);
    }
    const state = { type: "condemned", atTs: transaction.startTs } as const;
    transaction.put(repositoryKey(repository), encodeRepository({ ...record, state }));
    if (what.isPermanent)
      auditPurge(transaction, what, { resource: "repository", name: repository });
    else await keepDescription(transaction, repository);
    const owner = await findProject(transaction, projectOf(repository) as ProjectName);
    if (owner?.registryId === undefined) reserveName(transaction, repository);
    transaction.delete(repositoryDescriptionKey(repository));
    transaction.delete(repositoryPullsKey(repository));
    transaction.delete(importedRepositoryKey(repository));
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "repository.deleted", repository });
    return ok(null);
  });
}

export interface ProjectDeletion {
  readonly name: ProjectName;
  /**
   * The expected project ID. The deletion may wait, and a new project may take the name meanwhile.
   */
  readonly id?: number;
  /** Runs when the project has no content left, before its record is removed. */
  readonly onEmptied?: () => Promise<Result<unknown, CommitFailure>>;
  /** The project cannot be restored. */
  readonly isPermanent?: boolean;
  readonly actor: string;
}

export type ProjectDeletionFailure =
  | { readonly code: "project-unknown" }
  /** Read-only mode was turned on while its deleted repositories were being emptied. */
  | { readonly code: "read-only" }
  /** It has repositories. */
  | { readonly code: "project-not-empty" };

/**
 * Fails if the project has repositories. If it has condemned ones, empties them and waits for the
 * transactions in flight to end, so that no push into them can still commit. A retry after a failure
 * starts over.
 */
export async function deleteProject(
  env: Env,
  store: Store,
  what: ProjectDeletion,
): Promise<Result<null, ProjectDeletionFailure | CommitFailure>> {
  const condemned = await runTransaction(store, (transaction) =>
    readCondemned(transaction, what.name),
  );
  if (!condemned.ok) return condemned;
  const emptied = await emptyRepositories(store, what.name);
  if (!emptied.ok) return emptied;
  if (condemned.value.size > 0) await store.outlive();
  for (;;) {
    const swept = await runTransaction(store, (transaction) =>
      sweepCondemned(transaction, what.name, condemned.value),
    );
    if (!swept.ok) return swept;
    if (!swept.value.more) break;
  }
  // A later project of this name must not inherit blobs that were uploaded but never referenced.
  const unlinked = await condemnBlobLinks(
    store,
    blobLinksRange({ project: what.name }),
    env.clock.now(),
    what.isPermanent,
  );
  if (!unlinked.ok) return unlinked;
  const prepared = await what.onEmptied?.();
  if (prepared?.ok === false) return prepared;
  const deletion = { ...what, nowMs: env.clock.now() };
  for (;;) {
    const removed = await runTransaction(store, (transaction, attempt) =>
      removeProject(transaction, deletion, attempt),
    );
    if (!removed.ok) return removed;
    if (removed.value === "done") return ok(null);
  }
}

async function emptyRepositories(
  store: Store,
  project: ProjectName,
): Promise<Result<null, ProjectDeletionFailure | CommitFailure>> {
  for (;;) {
    const [repository] = await listDeletions(store, project, 1);
    if (repository === undefined) return ok(null);
    if (await isReadOnly(store)) return err({ code: "read-only" });
    const step = await advanceDeletion(store, repository);
    if (!step.ok) return step;
  }
}

/** Repository → when it was condemned. */
type Condemned = ReadonlyMap<string, Timestamp>;

const repositoriesPage = 1_000;

async function readCondemned(
  transaction: Transaction,
  project: ProjectName,
): Promise<Result<Condemned, ProjectDeletionFailure>> {
  const condemned = new Map<string, Timestamp>();
  for (let after: string | null = null; ; ) {
    const range = repositoriesRange(project, after);
    const entries = await transaction.scan(range, { limit: repositoriesPage });
    for (const { key, value } of entries) {
      const { state } = decodeRepository(value);
      if (state.type === "live") return err({ code: "project-not-empty" });
      after = readKey(key).text();
      condemned.set(after, state.atTs);
    }
    if (entries.length < repositoriesPage) return ok(condemned);
  }
}

/** Repositories per transaction. Each costs two reads and one write. */
const sweptPage = 100;

/**
 * Removes a page of the repositories condemned before the wait, and revives any that a push
 * reached.
 */
async function sweepCondemned(
  transaction: Transaction,
  project: ProjectName,
  condemned: Condemned,
): Promise<Result<{ readonly more: boolean }, ProjectDeletionFailure>> {
  const range = repositoriesRange(project, null);
  const entries = await transaction.scan(range, { limit: sweptPage });
  for (const { key, value } of entries) {
    const record = decodeRepository(value);
    const repository = readKey(key).text() as RepositoryName;
    const waited =
      record.state.type === "condemned" && condemned.get(repository) === record.state.atTs;
    // The repository was revived, created or condemned again during the wait.
    if (!waited) return err({ code: "project-not-empty" });
    const manifests = manifestsRange(repository, null);
    const reached = (await transaction.scan(manifests, { limit: 1, keysOnly: true })).length > 0;
    if (reached) {
      transaction.put(repositoryKey(repository), encodeRepository({ ...record, state: live }));
    } else {
      transaction.delete(repositoryKey(repository));
    }
  }
  return ok({ more: entries.length > 0 });
}

async function removeProject(
  transaction: Transaction,
  what: ProjectDeletion & { readonly nowMs: number },
  attempt: Attempt,
): Promise<Result<"done" | "more", ProjectDeletionFailure>> {
  const { name, actor, nowMs } = what;
  const project = await findProject(transaction, name);
  if (project === null || (what.id ?? project.id) !== project.id) {
    return attempt.mayBeDone ? ok("done") : err({ code: "project-unknown" });
  }
  const range = repositoriesRange(name, null);
  const repositories = await transaction.scan(range, { limit: 1, keysOnly: true });
  if (repositories.length > 0) return err({ code: "project-not-empty" });
  const isKept = !what.isPermanent && (await readTrashPeriod(transaction, project)).periodMs > 0;
  const keepLabel = (value: Label) => {
    if (isKept) keepSetting(transaction, project.id, { part: "label", value });
  };
  if (!isKept && (await deletePage(transaction, settingsRange(project.id)))) return ok("more");
  if (await deletePage(transaction, undoneDeletionsRange(project.id))) return ok("more");
  if (await removeProjectLabels(transaction, project.id, keepLabel)) return ok("more");
  if (await removeProjectRobots(transaction, project.id)) return ok("more");
  if (await removeProjectTombstones(transaction, name)) return ok("more");
  if (isKept) await keepProject(transaction, project, what);
  else for (const cleanup of deferredProjectCleanups) await cleanup(transaction, project);
  transaction.delete(projectKey(name));
  transaction.delete(projectIdKey(project.id));
  if (project.public) transaction.delete(publicProjectKey(name));
  if (project.registryId !== undefined) unlinkUpstream(transaction, project.registryId, name);
  else reserveName(transaction, name);
  if (project.mirrorHost !== undefined) transaction.delete(mirrorKey(project.mirrorHost));
  for (const cleanup of projectCleanups) await cleanup(transaction, project);
  await removeProjectMembers(transaction, name);
  if (what.isPermanent) auditPurge(transaction, what, { resource: "project", name });
  endProjectLog(transaction, name, (await readHead(transaction)).seq);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "project.deleted", project: name });
  return ok("done");
}
