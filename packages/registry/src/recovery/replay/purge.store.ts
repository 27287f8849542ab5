// Repeats one lost purge. Each dependant that the purge removed has a row of its own in the journal, and
// one that was pushed again has none, so this deletes no dependant but the eStargz copy.

import { IoError, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  deletedProjects,
  findProject,
  type ProjectIdentity,
  projectOf,
  withSnapshot,
} from "../../base/index.ts";
import {
  auditPurge,
  type DeletionOrigin,
  deleteArtifact,
  deleteManifestUnless,
  describedManifests,
  findCopy,
  findNewestEntry,
  findOrigin,
  isChild,
  listParents,
  lostPurges,
  type ManifestOf,
  type ManifestRecord,
  markNow,
  pathOf,
  purgeEntries,
  salvageManifest,
  workQueue,
} from "../../content/index.ts";

/** The actor of the deletions that repeat a lost purge. */
export const lostPurgeActor = "LOST_PURGE";

export interface Holder extends ProjectIdentity {
  readonly isLive: boolean;
  /** The records of the manifest in the repository and in the recycle bin, or of the artifact that has it. */
  readonly records: readonly Pick<ManifestRecord, "pushedMs" | "presence">[];
}

/** Returns the live and the deleted projects of the repository's name, with what each has of the manifest. */
export async function listHolders(reader: Reader, of: ManifestOf): Promise<Holder[]> {
  const name = projectOf(of.repository);
  const live = name && (await findProject(reader, name));
  const projects = live ? [live] : [];
  for await (const { project } of deletedProjects(reader)) {
    if (project.name === name) projects.push(project);
  }
  const link = await describedManifests.get(reader, of);
  const filter = {
    path: pathOf(of.repository),
    digest: of.digest,
    orChild: true,
    orAccessory: true,
  };
  return Promise.all(
    projects.map(async ({ id, createdMs }) => {
      const isLive = id === live?.id;
      const linked = isLive && link;
      const entry = await findNewestEntry(reader, { ...filter, projectId: id });
      return { id, createdMs, isLive, records: [linked, entry].flatMap((it) => it || []) };
    }),
  );
}

/**
 * Removes the manifest from its repository and from the recycle bin. It can be repeated. Returns false if a
 * push has taken the manifest off the list.
 */
export async function purgeAgain(store: Store, of: ManifestOf, nowMs: number): Promise<boolean> {
  const project = projectOf(of.repository);
  const listed = lostPurges.key(of);
  const [row, live] = await withSnapshot(store, (reader) =>
    Promise.all([lostPurges.readable.get(reader, of), project && findProject(reader, project)]),
  );
  if (project === null || row === null) return false;
  const projectId = row.projectIds.find((id) => id === live?.id);
  const blobs =
    (projectId === undefined ? [] : await unlink(store, of, { nowMs, listed, projectId })) ?? [];
  if (await withSnapshot(store, (reader) => isSpared(reader, listed))) return false;
  const filter = { path: pathOf(of.repository), digest: of.digest };
  const purge = { project, actor: lostPurgeActor, nowMs, blobs, manifests: [of.digest] };
  for (const id of row.projectIds) {
    const isProjectDeleted = id !== projectId;
    orThrow(
      await purgeEntries(store, { ...filter, projectId: id }, { ...purge, isProjectDeleted }),
    );
  }
  return true;
}

const isSpared = async (reader: Reader, listed: Key): Promise<boolean> =>
  (await reader.get(listed)) === null;

/**
 * Returns the blobs of the manifest, or undefined if the repository lacks it. An index that lists it was
 * deleted before the purge, so it goes first, and into the recycle bin unless it was purged too. An immutable
 * tag protects nothing here, because its rule must have been lifted. Nothing goes once the row `listed` has.
 */
async function unlink(
  store: Store,
  of: ManifestOf,
  how: { readonly nowMs: number; readonly listed: Key; readonly projectId: number },
) {
  const { nowMs, listed, projectId } = how;
  const wasSpared = () => withSnapshot(store, (reader) => isSpared(reader, listed));
  async function isNeeded(transaction: Transaction): Promise<boolean> {
    // Conflicts with a push that takes the manifest off the list.
    await transaction.lock([listed]);
    return (await isSpared(transaction, listed)) || isChild(transaction, of);
  }
  for (;;) {
    if (await wasSpared()) return [];
    const [parent] = await withSnapshot(store, (reader) => listParents(reader, of, 1));
    if (parent === undefined) break;
    const index = { repository: of.repository, digest: parent };
    if ((await unlink(store, index, how)) === undefined) {
      throw new IoError("corrupt", `the index ${parent} is missing, but still lists ${of.digest}`);
    }
  }
  const [salvaged, row] = await withSnapshot(store, (reader) =>
    Promise.all([salvageManifest(reader, of), lostPurges.readable.get(reader, of)]),
  );
  const isPermanent = row?.projectIds.includes(projectId) === true;
  const origin = { actor: lostPurgeActor, nowMs, isPermanent };
  await deleteCopy(store, of, origin);
  const work: Key[] = [];
  let blobs: readonly ManifestOf["digest"][] = [];
  const deleted = await deleteManifestUnless(
    store,
    {
      ...of,
      ...origin,
      evenImmutable: true,
      salvaged: salvaged ?? undefined,
      async onUnlink(transaction, outline) {
        blobs = [...outline.blobs, ...(outline.optionalBlobs ?? [])];
        const name = `${of.repository}@${of.digest}`;
        if (origin.isPermanent) auditPurge(transaction, origin, { resource: "artifact", name });
      },
      onQueue: async ({ startTs }) => void work.push(workQueue.key({ stage: "freed", startTs })),
    },
    isNeeded,
  );
  if (!deleted.ok && deleted.error.code === "manifest-unknown") return undefined;
  if (!orThrow(deleted) && !(await wasSpared())) {
    throw new IoError("unavailable", `a new index lists ${of.digest}`);
  }
  // Pulls and repairs stop finding the blobs now, although garbage collection may be held.
  await markNow(store, work, nowMs);
  return blobs;
}

/** A copy has the same files, and its removal is no purge to the journal. It stays if a user pushed it. */
async function deleteCopy(store: Store, of: ManifestOf, origin: DeletionOrigin): Promise<void> {
  const copy = await withSnapshot(store, async (reader) => {
    const digest = await findCopy(reader, of);
    const found = digest && { repository: of.repository, digest };
    return found && (await findOrigin(reader, found))?.isPushed === false ? found : null;
  });
  const deleted = copy && (await deleteArtifact(store, { ...copy, ...origin }));
  const code = deleted?.ok === false && deleted.error.code;
  if (deleted && (code === "contended" || code === "undetermined")) orThrow(deleted);
}

function orThrow<Value>(result: Result<Value, { readonly code: string }>): Value {
  if (result.ok) return result.value;
  throw new IoError("unavailable", `cannot repeat a lost purge: ${result.error.code}`);
}
