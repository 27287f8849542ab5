// Puts what a deletion removes into the recycle bin. An entry is listed by the transaction that deletes
// the artifact or tag. If it is too large for that, earlier transactions write it unlisted.
//
// All steps of one deletion have the same time, also after a crash. A step finds the entries of the
// earlier ones by that time.

import { createHash } from "node:crypto";
import type { Range, Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import {
  type Cause,
  findProject,
  hasRows,
  projectOf,
  readable,
  rowsIn,
} from "../../../base/index.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import { manifestLinks } from "../../manifests/manifest-records.ts";
import { pullCounts } from "../../pulls/tables.store.ts";
import { importedRepositories } from "../../repositories/imported.store.ts";
import { repositoryDescriptions } from "../../repositories/repositories.ts";
import { readTrashPeriod } from "../period/period.store.ts";
import { idIn, idPrefixAt, type PathOf, pathOf, startingWith } from "./keys.store.ts";
import {
  deletedDescriptions,
  entriesByMember,
  entriesByPath,
  entriesByTag,
  entryTags,
  entryTagsOf,
  findEntry,
  listedEntries,
  listingKeys,
  membersOf,
  type TrashEntry,
  type TrashManifest,
  type UnlistedEntry,
  unlistedEntries,
} from "./records.store.ts";
import { unlistEntry } from "./removal.store.ts";
import { listEntries } from "./search.store.ts";
import {
  advanceWalk,
  copyTags,
  type EntryWriter,
  isMember,
  isWalkDone,
  putEntryTag,
  readTrashManifest,
  startWalk,
  type Walk,
} from "./walk.store.ts";

export interface DeletingProject extends PathOf {
  readonly hasTrash: boolean;
  readonly createdMs: number;
}

/** Returns what a deletion in the repository needs to know of its project. */
export async function findProjectOf(
  reader: Reader,
  repository: RepositoryName,
): Promise<DeletingProject | null> {
  const name = projectOf(repository);
  const project = name === null ? null : await findProject(reader, name);
  if (project === null) return null;
  const { periodMs } = await readTrashPeriod(reader, project);
  const { id: projectId, createdMs } = project;
  return { projectId, path: pathOf(repository), hasTrash: periodMs > 0, createdMs };
}

/** Returns the fields of an `artifact.deleted` event from which the journal learns what was purged. */
export function howDeleted(
  {
    isPermanent,
    cause,
  }: { readonly isPermanent?: boolean | undefined; readonly cause?: Cause | undefined },
  project: DeletingProject | null,
) {
  return {
    ...(isPermanent === true && cause?.type !== "proxy-cache" && { isPermanent }),
    ...(project && { inProject: { id: project.projectId, createdMs: project.createdMs } }),
  };
}

export async function hasTrash(reader: Reader, repository: RepositoryName): Promise<boolean> {
  return (await findProjectOf(reader, repository))?.hasTrash === true;
}

export interface Capture extends ManifestOf, PathOf {
  readonly actor: string;
  readonly cause: Cause;
  readonly nowMs: number;
  /** An earlier step of the deletion may have copied the manifest into its entry. */
  readonly isDependant?: boolean;
  /** What the transaction deletes: these tags and, for `artifact`, the manifest. */
  readonly kind: TrashEntry["kind"];
  readonly tags: readonly Tag[];
  /** The keys that the deletion leaves for the entry's members. */
  readonly spareKeys: number;
}

export type Captured =
  /** The caller must commit without deleting anything, and capture again in a new transaction. */
  | "unfinished"
  /** This transaction wrote the references that hold the manifest's content and blobs. */
  | "held"
  | "done";

/** Call it before the records are deleted. */
export async function capture(transaction: Transaction, what: Capture): Promise<Captured> {
  if (what.cause.type === "replication" && (await isJustCopied(transaction, what))) return "done";
  const begun = await findBegun(transaction, what);
  if (begun === "copied") return "done";
  let entry = begun?.entry;
  let root: TrashManifest | undefined;
  if (entry === undefined) {
    root = await readTrashManifest(transaction, what);
    entry = createEntry(transaction, what, root);
  }
  const writer = { transaction, repository: what.repository, entry };
  const walk = begun === null ? startWalk(what.digest) : (begun.walk as Walk | undefined);
  let { spareKeys } = what;
  if (walk !== undefined) {
    spareKeys -= await advanceWalk({ ...writer, walk, root });
    if (!isWalkDone(walk) || spareKeys < 0) {
      unlistedEntries.put(transaction, entry, { entry, walk });
      return "unfinished";
    }
    if (walk.members.root === 0) {
      // The artifact's own records are damaged.
      unlistEntry(transaction, entry);
      return "done";
    }
    if (begun !== null) unlistedEntries.delete(transaction, entry);
    const accessoryCount = walk.members.accessory - (walk.copies ?? 0);
    entry = { ...entry, childCount: walk.members.child, accessoryCount };
    for (const key of listingKeys(entry)) transaction.put(key, Buffer.alloc(0));
  }
  let tagCount = entry.tagCount + (await copyTags(writer, what.digest, what.tags));
  if (what.kind === "artifact" && what.cause.type === "replication") {
    tagCount += await mergeTagEntries({ ...writer, entry }, spareKeys);
  }
  listedEntries.put(transaction, entry, { ...entry, kind: what.kind, tagCount });
  return begun === null ? "held" : "done";
}

/** Returns the entry that an earlier step began, or `copied` if another artifact's entry has it all. */
async function findBegun(reader: Reader, what: Capture): Promise<UnlistedEntry | "copied" | null> {
  const { projectId, path, digest } = what;
  const atTime = (range: Range) => startingWith(range, idPrefixAt(what.nowMs));
  const holders = atTime(entriesByMember.range({ projectId, digest, path }));
  let mayBeCopied = what.isDependant === true;
  for await (const { key, value } of rowsIn(reader, holders)) {
    const isRoot = readable(value, entriesByMember.decode) === "root";
    if (!isRoot && !mayBeCopied) continue;
    const entry = await findEntry(reader, { projectId, id: idIn(key) });
    if (entry === null || !isSameOrigin(entry, what)) continue;
    if (isRoot && entry.kind === "tag") return { entry };
    if (isRoot) continue;
    const tags = what.tags.map((tag) =>
      hasRows(reader, atTime(entriesByTag.range({ projectId, tag, path }))),
    );
    if ((await Promise.all(tags)).every(Boolean)) return "copied";
    mayBeCopied = false;
  }
  for await (const { value } of rowsIn(reader, atTime(unlistedEntries.range({ projectId })))) {
    const draft = readable(value, unlistedEntries.decode);
    if (draft === null) continue;
    const isOurs = draft.entry.path === path && draft.entry.digest === digest;
    if (draft.walk !== undefined && isOurs && isSameOrigin(draft.entry, what)) return draft;
  }
  return null;
}

function isSameOrigin(entry: TrashEntry, { actor, cause }: Pick<Capture, "actor" | "cause">) {
  const { type, executionId } = entry.cause;
  return entry.actor === actor && type === cause.type && executionId === cause.executionId;
}

function createEntry(transaction: Transaction, what: Capture, manifest: TrashManifest): TrashEntry {
  const { projectId, path, kind, actor, cause, nowMs: deletedMs } = what;
  // The hash distinguishes the manifests that one transaction deletes.
  const started = transaction.startTs.toString(16).padStart(16, "0");
  const hash = createHash("sha256").update(`${started}${what.digest}`).digest("hex");
  const id = idPrefixAt(deletedMs) + started + hash.slice(0, 12);
  const counts = { tagCount: 0, childCount: 0, accessoryCount: 0 };
  return { projectId, id, path, kind, deletedMs, actor, cause, ...manifest, ...counts };
}

const mergedMax = 128;
const mergeWindowMs = 10 * 60_000;

/**
 * Replication also deletes each child and accessory, and may get there before the artifact's own
 * deletion does. Returns true if the artifact's entry has all that this step removes.
 */
async function isJustCopied(reader: Reader, what: Capture): Promise<boolean> {
  const { projectId, path, digest } = what;
  const range = entriesByMember.range({ projectId, digest, path });
  const [newest] = await entriesByMember.scanIds(reader, range, { limit: 1, reverse: true });
  const entry = newest && (await findEntry(reader, newest));
  if (entry?.kind !== "artifact" || entry.digest === digest) return false;
  if (!isSameOrigin(entry, what) || what.nowMs - entry.deletedMs > mergeWindowMs) return false;
  const ids = what.tags.map((tag) => ({ ...entry, digest, tag }));
  return !(await entryTags.hasMany(reader, ids)).includes(false);
}

/**
 * Replication deletes an artifact's tags one by one, and then the artifact. This moves those tags into
 * the artifact's entry, and returns their number.
 */
async function mergeTagEntries(writer: EntryWriter, spareKeys: number): Promise<number> {
  const { transaction, entry } = writer;
  const { projectId, path, digest } = entry;
  let keys = 0;
  let moved = 0;
  for (const other of await listEntries(
    transaction,
    { projectId, path, digest },
    { limit: mergedMax },
  )) {
    if (other.id === entry.id) continue;
    keys += 5 + 2 * (other.tagCount + other.accessoryCount);
    if (other.kind !== "tag" || !isSameOrigin(other, entry) || keys > spareKeys) break;
    if (entry.deletedMs - other.deletedMs > mergeWindowMs) break;
    // A signature that was deleted in between is only in the older entry.
    for await (const member of membersOf(transaction, other)) {
      if (!(await isMember(writer, member.digest))) return moved;
    }
    for await (const tag of entryTagsOf(transaction, other, null)) {
      if (await entryTags.has(transaction, { ...entry, ...tag })) continue;
      putEntryTag(writer, tag);
      if (tag.digest === digest) moved += 1;
    }
    unlistEntry(transaction, other);
  }
  return moved;
}

/** Call it in the transaction that deletes the repository's description and pull count. */
export async function keepRepository(
  transaction: Transaction,
  repository: RepositoryName,
  times: { readonly createdMs: number; readonly deletedMs: number },
): Promise<void> {
  const bin = await findProjectOf(transaction, repository);
  if (!bin?.hasTrash) return;
  const [description, pulls, imported, hasManifests, hasEntries] = await Promise.all([
    repositoryDescriptions.readable.get(transaction, repository),
    pullCounts.get(transaction, repository),
    importedRepositories.readable.get(transaction, repository),
    hasRows(transaction, manifestLinks.range({ repository })),
    hasRows(transaction, entriesByPath.range({ projectId: bin.projectId, path: bin.path })),
  ]);
  if (!hasManifests && !hasEntries) return;
  // A push may have created the repository again after an earlier deletion, whose entries still wait.
  const kept = hasEntries ? await deletedDescriptions.readable.get(transaction, bin) : null;
  // A later import has added the pulls of its source again.
  const keptPulls = (kept?.pullCount ?? 0) - ((imported && kept?.imported?.pullCount) ?? 0);
  deletedDescriptions.put(transaction, bin, {
    text: description?.text || (kept?.text ?? ""),
    pullCount: (pulls ?? 0) + Math.max(keptPulls, 0),
    imported: imported ?? kept?.imported ?? null,
    createdMs: Math.min(times.createdMs, kept?.createdMs ?? Infinity),
    deletedMs: times.deletedMs,
  });
}
