// Purges entries for good, as for a leaked secret, and reports the blobs that stay anyway.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type ApiHeldBlob,
  type ApiPurged,
  type CommitFailure,
  createOutbox,
  findProjectById,
  isUnreadable,
  keptProjects,
  type ProjectIdentity,
  type ProjectName,
  runTransaction,
  trashItemsMax,
  withSnapshot,
} from "../../../base/index.ts";
import { listBlobRepositories } from "../../blobs/blob-links.ts";
import {
  hasLeases,
  type LayerLease,
  listLeasedLayers,
  revokeLeases,
} from "../../blobs/layer-leases.ts";
import { noteForJournal } from "../../journal/notes.store.ts";
import { manifestLinks } from "../../manifests/manifest-records.ts";
import { projectReferencesRange, referenceRows } from "../../references.ts";
import { holderOf } from "./keys.store.ts";
import {
  findEntry,
  membersOf,
  repositoryOf,
  type TrashEntry,
  type TrashMember,
} from "./records.store.ts";
import { removeEntry, removeUnlistedEntries } from "./removal.store.ts";
import { type EntryFilter, findNewestEntry, isLater, listEntries } from "./search.store.ts";

export interface Purge {
  readonly project: ProjectName;
  /** The audit events belong to no project, because a new one may have taken the name. */
  readonly isProjectDeleted?: boolean;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
  /** Further blobs to report on: those of a permanent deletion. */
  readonly blobs?: Iterable<Digest>;
  /** The manifests that a permanent deletion has removed from the repository. Their entries go too. */
  readonly manifests?: readonly Digest[];
  /** Set unless the purge repeats a lost one. The journal then records the children and accessories too. */
  readonly isNew?: boolean;
}

/** The most blobs that a report covers. */
export const checkedBlobsMax = 5_000;
const entriesPage = 64;
const linksMax = 256;
const anyRole = { orChild: true, orAccessory: true };

/**
 * Yields what a purge removes, some entries more than once. Besides the matching entries, these are the
 * others of the repository that hold the same bytes: those that have the artifact in any role, and those
 * of its deleted children.
 */
export async function* entriesToPurge(
  store: Store,
  filter: EntryFilter,
  { project, manifests = [] }: Pick<Purge, "project" | "manifests">,
): AsyncGenerator<TrashEntry> {
  const { projectId, untilTs } = filter;
  const isWhole = selectsWholeRepositories(filter);
  for await (const match of pagedEntries(store, { ...filter, ...anyRole })) {
    // The others of the repository match too, so there is no need to search for them.
    if (isWhole) {
      yield match;
      continue;
    }
    const { path } = match;
    const { digest = match.digest } = filter;
    const children: Digest[] = [];
    if (digest === match.digest && match.childCount > 0) {
      await eachMember(store, match, async (member, reader) => {
        const link = { repository: repositoryOf({ name: project }, match), digest: member.digest };
        if (member.role === "child" && !(await manifestLinks.has(reader, link)))
          children.push(member.digest);
      });
    }
    // The match comes last, so that a purge that is repeated after a failure finds the rest.
    const beside = { projectId, path, untilTs };
    for (const child of children) yield* pagedEntries(store, { ...beside, digest: child });
    for await (const other of pagedEntries(store, { ...beside, digest, ...anyRole })) {
      if (other.id !== match.id) yield other;
    }
    yield match;
  }
  for (const digest of manifests)
    yield* pagedEntries(store, { projectId, path: filter.path, digest });
}

/** Stops at a damaged member, which must not prevent the purge. */
function eachMember(
  store: Store,
  entry: TrashEntry,
  visit: (member: TrashMember, reader: Reader) => Promise<void> | void,
): Promise<void> {
  return withSnapshot(store, async (reader) => {
    for await (const member of membersOf(reader, entry)) await visit(member, reader);
  }).catch((error: unknown) => {
    if (!isUnreadable(error)) throw error;
  });
}

export async function purgeEntries(
  store: Store,
  filter: EntryFilter,
  purge: Purge,
): Promise<Result<ApiPurged, CommitFailure>> {
  const { projectId } = filter;
  const blobs = new Set([...(purge.blobs ?? []), ...(purge.manifests ?? [])]);
  const leased = await listLeasedLayers(store, projectId);
  const by = { ...purge, inProject: await withSnapshot(store, (at) => identify(at, projectId)) };
  let entries = 0;
  for await (const entry of entriesToPurge(store, filter, purge)) {
    const dependants: Digest[] = [];
    await eachMember(store, entry, (member) => {
      if (purge.isNew && member.digest !== entry.digest) dependants.push(member.digest);
      // The limit is for the report. A lease must end however large the purge is.
      const isFull = blobs.size > checkedBlobsMax;
      for (const blob of [...member.blobs, member.digest])
        if (!isFull || leased.has(blob)) blobs.add(blob);
    });
    const removed = await purgeEntry(store, entry, by);
    if (!removed.ok) return removed;
    if (removed.value) entries += 1;
    const noted = await noteDependants(store, entry, dependants, by);
    if (!noted.ok) return noted;
  }
  const isPurged = (entry: TrashEntry) =>
    entry.projectId === projectId && blobs.has(entry.digest) && !isLater(entry, filter);
  while (await removeUnlistedEntries(store, purge.nowMs, isPurged));
  // A purge that has spared no later entry counts as one without a mark.
  const { untilTs, ...unmarked } = filter;
  const spared =
    untilTs !== undefined && (await withSnapshot(store, (at) => findNewestEntry(at, unmarked)));
  const revoked = await revokeLeases(
    store,
    (lease) => isLeasePurged(lease, spared ? filter : unmarked, blobs),
    purge.nowMs,
  );
  if (!revoked.ok) return revoked;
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

/** The purge of a whole project or repository also ends the leases that have outlived their entries. */
function isLeasePurged(
  lease: LayerLease,
  filter: EntryFilter,
  blobs: ReadonlySet<Digest>,
): boolean {
  const { projectId, path = lease.path, repositories, orChild: _, ...narrower } = filter;
  if (lease.projectId !== projectId || lease.path !== path) return false;
  if (blobs.has(lease.digest)) return true;
  return repositories?.all !== false && Object.values(narrower).every((each) => each === undefined);
}

function selectsWholeRepositories(filter: EntryFilter): boolean {
  const { projectId, repositories, path, orChild, orAccessory, untilTs, ...narrowing } = filter;
  return Object.values(narrowing).every((value) => value === undefined);
}

async function* pagedEntries(store: Store, filter: EntryFilter): AsyncGenerator<TrashEntry> {
  for (let after: string | undefined; ;) {
    const cursor = { after: after ?? null, limit: entriesPage };
    const page = await withSnapshot(store, (reader) => listEntries(reader, filter, cursor));
    yield* page;
    after = page[entriesPage - 1]?.id;
    if (after === undefined) return;
  }
}

type EntryPurge = Purge & Pick<Purger, "inProject">;

async function identify(reader: Reader, id: number): Promise<ProjectIdentity | undefined> {
  const project =
    (await findProjectById(reader, id)) ?? (await keptProjects.readable.get(reader, id))?.project;
  return project && { id, createdMs: project.createdMs };
}

function purgeEntry(store: Store, entry: TrashEntry, purge: EntryPurge) {
  const name = `${repositoryOf({ name: purge.project }, entry)}@${entry.digest}`;
  return removeEntry(store, entry, {
    nowMs: purge.nowMs,
    isUrgent: true,
    onUnlist: (transaction) => auditPurge(transaction, purge, { resource: "artifact", name }),
  });
}

const notedTogether = 100;

/** The purge's event names only the entry's own artifact. A member that another entry has is not purged. */
async function noteDependants(
  store: Store,
  entry: TrashEntry,
  digests: readonly Digest[],
  { project, inProject, nowMs: purgedMs }: EntryPurge,
): Promise<Result<null, CommitFailure>> {
  const { projectId, path } = entry;
  const repository = repositoryOf({ name: project }, entry);
  const how = inProject && { endings: [{ ...inProject, deletedMs: purgedMs, isPermanent: true }] };
  for (let start = 0; start < digests.length; start += notedTogether) {
    const noted = await runTransaction<null, never>(store, async (transaction) => {
      for (const digest of digests.slice(start, start + notedTogether)) {
        const member = { projectId, path, digest };
        if ((await findNewestEntry(transaction, { ...member, ...anyRole })) !== null) continue;
        noteForJournal(transaction, { type: "manifest", repository, digest, purgedMs, ...how });
      }
      return ok(null);
    });
    if (!noted.ok) return noted;
  }
  return ok(null);
}

interface Purger extends Pick<Purge, "actor" | "nowMs" | "isProjectDeleted"> {
  readonly withdrawsNothing?: boolean | undefined;
  readonly inProject?: ProjectIdentity | undefined;
}

/** Logs a purge or a permanent deletion. The name starts with the project's. */
export function auditPurge(
  transaction: Transaction,
  { actor, nowMs, isProjectDeleted, withdrawsNothing, inProject }: Purger,
  what: { readonly resource: "artifact" | "repository" | "project"; readonly name: string },
): void {
  const project = isProjectDeleted ? null : (what.name.split("/")[0] as ProjectName);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  const how = { ...(withdrawsNothing && { withdrawsNothing }), ...(inProject && { inProject }) };
  outbox.add({ type: "managed", operation: "purge", ...what, project, ...how });
}

/** Prefers a holder in the project, and never names one of another project. */
async function findHolder(
  reader: Reader,
  project: { readonly id: number; readonly name: ProjectName },
  digest: Digest,
): Promise<ApiHeldBlob | null> {
  const first = { limit: 1, keysOnly: true };
  const unnamed = { digest, repository: null, manifest: null };
  const [layer] = await reader.scan(referenceRows.range({ digest, kind: "blob" }), first);
  const kind = layer === undefined ? "content" : "blob";
  const any = layer ?? (await reader.scan(referenceRows.range({ digest, kind }), first))[0];
  if (any === undefined) {
    // The lease is that of a deleted image of another repository.
    if (await hasLeases(reader, digest)) return { ...unnamed, holder: "trash" };
    const linking = await listBlobRepositories(reader, digest, linksMax);
    const repository = linking.find((name) => name.startsWith(`${project.name}/`)) ?? null;
    return linking.length === 0 ? null : { ...unnamed, holder: "upload", repository };
  }
  const [own] = await reader.scan(projectReferencesRange(digest, kind, project.name), first);
  const { repository, manifest } = referenceRows.idOf((own ?? any).key);
  if (own !== undefined)
    return { digest, holder: "artifact", repository, manifest: manifest ?? digest };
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
