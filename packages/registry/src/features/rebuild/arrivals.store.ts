// When an object of the metadata store, or anything in it, was last created, pushed or restored.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { repushes } from "../../content/gc/tables.ts";
import {
  type ManifestOf,
  manifestLinks,
  tagRecords,
} from "../../content/manifests/manifest-records.ts";
import { lastArrivalMs } from "../../content/manifests/presence.ts";
import {
  findRepository,
  repositoriesRange,
  repositoryRecords,
} from "../../content/repositories/repositories.ts";
import { manifestTags } from "../../content/tags/tag-times.ts";
import type { TagName } from "../../content/tags/tag-versions.ts";
import { listIds, scanRows } from "../../meta/table-scans.ts";
import type { Subject } from "../journal/entries.core.ts";
import { labelRecords } from "../labels/tables.store.ts";
import { projectRecords } from "../projects/tables.store.ts";

export type Deletable = Exclude<Subject, { readonly type: "blob" }>;

/** Returns null if the store lacks the object, or cannot read its record. */
export async function readArrivalMs(reader: Reader, of: Deletable): Promise<number | null> {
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
