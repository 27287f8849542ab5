// Purges entries for good, as for a leaked secret, and reports the blobs that stay anyway.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { listBlobRepositories } from "../../../content/blobs/blob-links.ts";
import type { ProjectName } from "../../../core/project-name.ts";
import { createOutbox } from "../../../events/outbox.ts";
import { projectReferencesRange, readKey, referencesRange } from "../../../meta/keys.ts";
import type { CommitFailure } from "../../../meta/outcome.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { type ApiHeldBlob, type ApiPurged, trashItemsMax } from "../../../schema/trash.ts";
import { holderOf } from "./keys.store.ts";
import { findEntry, membersOf, repositoryOf, type TrashEntry } from "./records.store.ts";
import { removeEntry } from "./removal.store.ts";
import { type EntryFilter, listEntries } from "./search.store.ts";

export interface Purge {
  readonly project: ProjectName;
  /** The audit events belong to no project, because a new one may have taken the name. */
  readonly isProjectDeleted?: boolean;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
  /** Further blobs to report on: those of a permanent deletion. */
  readonly blobs?: Iterable<Digest>;
}

/** The most blobs that a report covers. */
export const checkedBlobsMax = 5_000;
const entriesPage = 64;
const linksMax = 256;

/**
 * Purges the matching entries. With each go the other entries of its repository that have its artifact,
 * also as a child, because they hold the same bytes.
 */
export async function purgeEntries(
  store: Store,
  filter: EntryFilter,
  purge: Purge,
): Promise<Result<ApiPurged, CommitFailure>> {
  const { projectId } = filter;
  const blobs = new Set(purge.blobs);
  let entries = 0;
  for await (const { path, digest } of pagedEntries(store, filter)) {
    for await (const entry of pagedEntries(store, { projectId, path, digest, orChild: true })) {
      await withSnapshot(store, async (reader) => {
        for await (const member of membersOf(reader, entry)) {
          if (blobs.size > checkedBlobsMax) break;
          for (const blob of member.blobs) blobs.add(blob);
        }
      });
      const removed = await purgeEntry(store, entry, purge);
      if (!removed.ok) return removed;
      if (removed.value) entries += 1;
    }
  }
  const held: ApiHeldBlob[] = [];
  await withSnapshot(store, async (reader) => {
    for (const digest of [...blobs].slice(0, checkedBlobsMax)) {
      const holder = await findHolder(reader, { id: projectId, name: purge.project }, digest);
      if (holder !== null) held.push(holder);
    }
  });
  const complete = blobs.size <= checkedBlobsMax;
  return ok({ entries, held: held.slice(0, trashItemsMax), held_count: held.length, complete });
}

async function* pagedEntries(store: Store, filter: EntryFilter): AsyncGenerator<TrashEntry> {
  for (let after: string | undefined; ; ) {
    const cursor = { after: after ?? null, limit: entriesPage };
    const page = await withSnapshot(store, (reader) => listEntries(reader, filter, cursor));
    yield* page;
    after = page[entriesPage - 1]?.id;
    if (after === undefined) return;
  }
}

function purgeEntry(store: Store, entry: TrashEntry, purge: Purge) {
  const name = `${repositoryOf({ name: purge.project }, entry)}@${entry.digest}`;
  return removeEntry(store, entry, {
    nowMs: purge.nowMs,
    isUrgent: true,
    onUnlist: (transaction) => auditPurge(transaction, purge, { resource: "artifact", name }),
  });
}

/** Logs a purge or a permanent deletion. The name starts with the project's. */
export function auditPurge(
  transaction: Transaction,
  { actor, nowMs, isProjectDeleted }: Pick<Purge, "actor" | "nowMs" | "isProjectDeleted">,
  what: { readonly resource: "artifact" | "repository" | "project"; readonly name: string },
): void {
  const project = isProjectDeleted ? null : (what.name.split("/")[0] as ProjectName);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", operation: "purge", ...what, project });
}

/** Prefers a holder in the project, and never names one of another project. */
async function findHolder(
  reader: Reader,
  project: { readonly id: number; readonly name: ProjectName },
  digest: Digest,
): Promise<ApiHeldBlob | null> {
  const first = { limit: 1, keysOnly: true };
  const unnamed = { digest, repository: null, manifest: null };
  const [any] = await reader.scan(referencesRange(digest, "blob", null), first);
  if (any === undefined) {
    const linking = await listBlobRepositories(reader, digest, linksMax);
    const repository = linking.find((name) => name.startsWith(`${project.name}/`)) ?? null;
    return linking.length === 0 ? null : { ...unnamed, holder: "upload", repository };
  }
  const [own] = await reader.scan(projectReferencesRange(digest, "blob", project.name), first);
  const segments = readKey((own ?? any).key);
  segments.digest();
  segments.u8();
  const repository = segments.text();
  if (own !== undefined)
    return { digest, holder: "artifact", repository, manifest: segments.digest() };
  const holder = holderOf(repository);
  if (holder === null) return { ...unnamed, holder: "artifact" };
  const entry = holder.projectId === project.id ? await findEntry(reader, holder) : null;
  if (entry === null) return { ...unnamed, holder: "trash" };
  return {
    digest,
    holder: "trash",
    repository: repositoryOf(project, entry),
    manifest: entry.digest,
  };
}
