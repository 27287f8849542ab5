// Finds the deletions that the journal has and the store lacks. An object stays if it, or anything in it,
// has been created, pushed or restored since its deletion.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { listIds, projectRecords, scanRows } from "../../base/index.ts";
import {
  findRepository,
  labelRecords,
  lastArrivalMs,
  type ManifestOf,
  manifestLinks,
  manifestOutlines,
  manifestTags,
  repositoriesRange,
  repositoryRecords,
  repushes,
  type Subject,
  type TagName,
  tagRecords,
} from "../../content/index.ts";
import {
  type DeletionEntry,
  deletionOf,
  isDeletedAfter,
  madeMs,
  nameOf,
  objectOf,
  projectIn,
  type Row,
} from "../journal/entries.core.ts";
import { entryAcrossBranches } from "../journal/precedence.core.ts";
import { keysOf } from "../journal/records.store.ts";
import { endingIn } from "./purged-projects.store.ts";

type Deletable = Exclude<Subject, { readonly type: "blob" }>;

export type Deletion = DeletionEntry & { readonly of: Deletable };

export interface LostDeletion extends Deletion {
  readonly name: string;
  /** It was a purge in the stored project, and not only in another of that name. */
  readonly isPurge: boolean;
  /** The journal cannot tell an eviction from a user's deletion, which replication would copy. */
  readonly mustStay: boolean;
  readonly isAccessory: boolean;
  /** The manifest whose deletion also removes this tag. */
  readonly owner: Subject | null;
}

/** Takes the rows of each object in all branches, and returns the deletions of those that the store has. */
export async function findStored(
  reader: Reader,
  objects: readonly (readonly Row[])[],
  futureMs: number,
): Promise<Deletion[]> {
  const found = await Promise.all(objects.map((rows) => deletionIn(reader, rows, futureMs)));
  const all = found.filter((it): it is Deletion => it !== null && it.of.type !== "blob");
  const records = await reader.getMany(all.map(({ of }) => keysOf(of)[0]));
  return all.filter((_, at) => records[at] !== null);
}

/** A project has also ended if another has had its name since, which no entry of its own need show. */
async function deletionIn(
  reader: Reader,
  rows: readonly Row[],
  futureMs: number,
): Promise<DeletionEntry | null> {
  const entry = entryAcrossBranches(rows, futureMs);
  const of = entry && objectOf(entry);
  if (of?.type !== "project") return entry && deletionOf(entry);
  const stored = await projectRecords.readable.get(reader, of.project);
  if (stored === null) return null;
  let [aliveMs, deletedMs] = [stored.createdMs, 0];
  for (const { entry: each } of rows) {
    if (each.type === "deletion") deletedMs = Math.max(deletedMs, each.deletedMs);
    if (each.type !== "project") continue;
    const isOwn = each.createdMs === stored.createdMs;
    if (isOwn) aliveMs = Math.max(aliveMs, madeMs(each));
    deletedMs = Math.max(deletedMs, each.removedMs ?? 0, isOwn ? 0 : madeMs(each));
  }
  return deletedMs > aliveMs ? { type: "deletion", of, deletedMs } : null;
}

/** Returns null if the object is gone by now, or has arrived again. */
export async function examine(
  reader: Reader,
  deletion: Deletion,
  futureMs: number,
): Promise<LostDeletion | null> {
  const { of, deletedMs } = deletion;
  const arrivalMs = await readArrivalMs(reader, of);
  if (arrivalMs === null || !isDeletedAfter(deletedMs, arrivalMs, futureMs)) return null;
  const name = "repository" in of ? projectIn(of) : null;
  const [project, label, outline, tag] = await Promise.all([
    name && projectRecords.readable.get(reader, name),
    of.type === "label" ? labelRecords.readable.get(reader, of.id) : null,
    of.type === "manifest" ? manifestOutlines.readable.get(reader, of.digest) : null,
    of.type === "tag" ? tagRecords.readable.get(reader, of) : null,
  ]);
  const ending = project ? endingIn(deletion, { ...project, isLive: true }) : deletion;
  return {
    ...deletion,
    name: label === null ? nameOf(of) : `the label ${label.name}`,
    isPurge: ending?.isPermanent === true,
    mustStay: project?.registryId !== undefined,
    isAccessory: outline?.isAccessory === true,
    owner: tag && of.type === "tag" ? { ...of, type: "manifest", digest: tag.digest } : null,
  };
}

/** Returns null if the store lacks the object, or cannot read its record. */
async function readArrivalMs(reader: Reader, of: Deletable): Promise<number | null> {
  switch (of.type) {
    case "project": {
      const project = await projectRecords.readable.get(reader, of.project);
      if (project === null) return null;
      // A restore keeps the creation time, and sets the time of the update.
      let lastMs = Math.max(project.createdMs, project.updatedMs);
      for (const name of await listIds(
        reader,
        repositoryRecords,
        repositoriesRange(of.project, null),
      ))
        lastMs = Math.max(lastMs, (await repositoryMs(reader, name)) ?? 0);
      return lastMs;
    }
    case "label":
      return (await labelRecords.readable.get(reader, of.id))?.updatedMs ?? null;
    case "repository":
      return repositoryMs(reader, of.repository);
    case "manifest":
      return manifestMs(reader, { repository: of.repository, digest: of.digest });
    case "tag":
      return tagMs(reader, of);
  }
}

async function repositoryMs(reader: Reader, repository: RepositoryName): Promise<number | null> {
  const found = await findRepository(reader, repository);
  if (found === null) return null;
  let lastMs = found.createdMs;
  const of = { repository };
  for await (const { value } of scanRows(reader, manifestLinks.readable, manifestLinks.range(of)))
    lastMs = Math.max(lastMs, lastArrivalMs(value));
  for await (const { value } of scanRows(reader, repushes.readable, repushes.range(of)))
    lastMs = Math.max(lastMs, value);
  for await (const { value } of scanRows(reader, tagRecords.readable, tagRecords.range(of)))
    lastMs = Math.max(lastMs, value.tagVersion);
  return lastMs;
}

async function manifestMs(reader: Reader, of: ManifestOf): Promise<number | null> {
  const [link, repushMs, tags] = await Promise.all([
    manifestLinks.readable.get(reader, of),
    repushes.readable.get(reader, of),
    listIds(reader, manifestTags, manifestTags.range(of)),
  ]);
  if (link === null) return null;
  let lastMs = Math.max(lastArrivalMs(link), repushMs ?? 0);
  for (const tag of tags) lastMs = Math.max(lastMs, (await tagMs(reader, tag)) ?? 0);
  return lastMs;
}

/** A tag's version is the time of its last write, also if a restore has kept its push time. */
async function tagMs(reader: Reader, of: TagName): Promise<number | null> {
  return (await tagRecords.readable.get(reader, of))?.tagVersion ?? null;
}
