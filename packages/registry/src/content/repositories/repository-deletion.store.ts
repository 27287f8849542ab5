// Deletes repositories.
//
// A push that saw a repository live may commit up to `transactionGoneMs` later, and none of its
// writes conflicts with the deletion (so that pushes into one repository do not conflict with each
// other). A repository is therefore condemned, then emptied, and its record is removed only when no
// such push can be running. A later push revives the repository. If a push that was in progress
// committed a manifest, the final check finds it and revives the repository too. Blob links are
// condemned for the same reason (content/blobs/blob-links.ts); garbage collection removes them.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  createOutbox,
  findProject,
  type ProjectName,
  projectOf,
  reserveName,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import {
  findImmutable,
  readImmutableTags,
  type TagImmutable,
} from "../immutability/immutable-tags.store.ts";
import { pullCounts, repositoryCaches } from "../pulls/tables.store.ts";
import { keepRepository } from "../trash/entries/capture.store.ts";
import { auditPurge } from "../trash/entries/purge.store.ts";
import { importedRepositories } from "./imported.store.ts";
import {
  anyRepositories,
  findRepository,
  type RepositoryRecord,
  repositoryDescriptions,
  repositoryRecords,
} from "./repositories.ts";
import { finishDeletion, queueDeletion, type RepositoryDeletion } from "./repository-removal.ts";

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
  const { repository } = what;
  return runTransaction(store, async (transaction) => {
    const record = await anyRepositories.get(transaction, repository);
    if (record === null) return err({ code: "repository-unknown" as const });
    if (record.state.type === "live") await condemnLive(transaction, what, record);
    else {
      // The deletion starts over. The lock conflicts with a push that revives the repository.
      queueDeletion(transaction, what);
      await transaction.lock([repositoryRecords.key(repository)]);
    }
    return ok(null);
  });
}

/** Condemns a live repository, whatever its tags. */
export async function condemnLive(
  transaction: Transaction,
  what: RepositoryDeletion,
  record: RepositoryRecord,
): Promise<void> {
  const { repository, actor, nowMs } = what;
  queueDeletion(transaction, what);
  const state = { type: "condemned", atTs: transaction.startTs } as const;
  repositoryRecords.put(transaction, repository, { ...record, state });
  if (what.isPermanent) auditPurge(transaction, what, { resource: "repository", name: repository });
  else
    await keepRepository(transaction, repository, {
      createdMs: record.createdMs,
      deletedMs: nowMs,
    });
  const owner = await findProject(transaction, projectOf(repository) as ProjectName);
  if (owner?.registryId === undefined) reserveName(transaction, repository);
  for (const each of [repositoryDescriptions, pullCounts, repositoryCaches, importedRepositories])
    each.delete(transaction, repository);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "repository.deleted", repository });
}
