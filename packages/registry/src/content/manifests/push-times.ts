// The index of artifacts by push time, newest first. artifact-visibility.ts decides which manifests are
// artifacts. Every transaction keeps these rows in step with that rule, so any page of a list is a
// range read. The rows of the other orders (list-rows.ts) are written and deleted with them.

import type { Reader, Snapshot, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { getGroups, hasRows, type ProjectName, readable } from "../../base/index.ts";
import { noteForJournal } from "../journal/notes.store.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import { manifestTags } from "../tags/tag-times.ts";
import {
  chartRows,
  deleteOrderRow,
  type Listed,
  orders,
  projectPushTimeRows,
  pushTimeOf,
  pushTimeRows,
  putListRows,
  searchAndDelete,
  untaggedRows,
} from "./list-rows.ts";
import {
  describedManifests,
  type ManifestOf,
  type ManifestRecord,
  manifestLinks,
} from "./manifest-records.ts";
import type { ListedManifest } from "./manifests.ts";
import { presenceOf } from "./presence.ts";

export interface PushTime {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  /** The push time from the manifest link. */
  readonly pushedMs: number;
}

/** Returns the ID of the manifest's row in the order of its project. */
function inProjectOrder({ repository, digest, pushedMs }: PushTime) {
  // Only a repository of a project has manifests.
  const project = repository.slice(0, repository.indexOf("/")) as ProjectName;
  return { project, pushedMs, repository, digest };
}

/** In the order of `manifests`; null for one whose link is missing or unreadable. */
export async function readListed(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<(Listed | null)[]> {
  const { links, pulls } = await getGroups(reader, {
    links: manifests.map(({ repository, digest }) => manifestLinks.key({ repository, digest })),
    pulls: manifests.map(({ repository, digest }) => pullTimes.key({ repository, digest })),
  });
  return manifests.map(({ repository, digest }, index) => {
    const link = readable(links[index], manifestLinks.decode);
    return link && { repository, digest, link, pull: pulls[index] ?? null };
  });
}

/** Lists the manifest as an artifact. `isNew` and `isTagged` say that this transaction links or tags it. */
export async function putPushTime(
  transaction: Transaction,
  of: Listed,
  { isNew = false, isTagged = false } = {},
): Promise<void> {
  const { repository, digest } = of;
  if (!isNew) await transaction.lock([pullTimes.key({ repository, digest })]);
  const row = pushTimeOf(of);
  projectPushTimeRows.put(transaction, inProjectOrder(row), true);
  putListRows(transaction, of);
  const tags = manifestTags.range({ repository, digest });
  const hasTag = isTagged || (!isNew && (await hasRows(transaction, tags)));
  // Either write conflicts with the removal of the last tag.
  if (!hasTag) untaggedRows.put(transaction, row, true);
  else if (!isNew) untaggedRows.delete(transaction, row);
}

export async function deletePushTime(transaction: Transaction, of: Listed): Promise<void> {
  deleteRows(transaction, pushTimeOf(of));
  for (const order of orders) await deleteOrderRow(transaction, order, of);
}

/** Like `deletePushTime`, for a manifest whose link is unreadable or gone. It scans the repository. */
export async function salvagePushTime(transaction: Transaction, of: PushTime): Promise<void> {
  deleteRows(transaction, of);
  chartRows.delete(transaction, of);
  for (const order of orders) await searchAndDelete(transaction, order, of);
}

/** Moves the push time of a manifest back to `of.pushedMs`, unless it is already as early. */
export async function lowerPushTime(transaction: Transaction, of: PushTime): Promise<void> {
  const record = await manifestLinks.readable.get(transaction, of);
  if (record !== null && record.pushedMs > of.pushedMs) await movePushTime(transaction, of, record);
}

/** Sets the push time of the manifest whose link is `record`. */
export async function movePushTime(
  transaction: Transaction,
  of: PushTime,
  record: ManifestRecord,
): Promise<void> {
  const { repository, digest, pushedMs } = of;
  const moved = { ...record, pushedMs, presence: presenceOf(record) };
  manifestLinks.put(transaction, { repository, digest }, moved);
  noteForJournal(transaction, { type: "manifest", repository, digest });
  const [row = null, pull = null] = await transaction.getMany([
    pushTimeRows.key({ repository, pushedMs: record.pushedMs, digest }),
    pullTimes.key({ repository, digest }),
  ]);
  if (row === null) return;
  await deletePushTime(transaction, { repository, digest, link: record, pull });
  await putPushTime(transaction, { repository, digest, link: moved, pull });
}

function deleteRows(transaction: Transaction, of: PushTime): void {
  pushTimeRows.delete(transaction, of);
  projectPushTimeRows.delete(transaction, inProjectOrder(of));
  untaggedRows.delete(transaction, of);
}

export interface Artifact extends ListedManifest {
  readonly repository: RepositoryName;
}

export interface ArtifactPage {
  readonly artifacts: readonly Artifact[];
  /** The number of artifacts on all pages. */
  readonly total: number;
}

/** Lists the artifacts of a repository or project, newest push first. `limit` is 0 to 10,000. */
export async function listByPushTime(
  reader: Snapshot,
  of: { readonly repository: RepositoryName } | { readonly project: ProjectName },
  page: { readonly skip: number; readonly limit: number },
): Promise<ArtifactPage> {
  const isOne = "repository" in of;
  const range = isOne
    ? pushTimeRows.range({ repository: of.repository })
    : projectPushTimeRows.range({ project: of.project });
  const { total, keys } = await reader.count(range, page);
  const entries = keys.map((key) => {
    const { repository, digest } = (isOne ? pushTimeRows : projectPushTimeRows).idOf(key);
    return { repository, digest };
  });
  return { artifacts: await readArtifacts(reader, entries), total };
}

/** Reads up to 10,000 artifacts in the given order, skipping those that do not exist. */
export async function readArtifacts(
  reader: Reader,
  entries: readonly Pick<Artifact, "repository" | "digest">[],
): Promise<Artifact[]> {
  if (entries.length === 0) return [];
  const links = await describedManifests.getMany(reader, entries);
  return entries.flatMap((entry, index) => {
    const link = links[index] ?? null;
    return link === null ? [] : [{ ...entry, ...link }];
  });
}

export async function countArtifacts(
  reader: Snapshot,
  repository: RepositoryName,
): Promise<number> {
  return (await reader.count(pushTimeRows.range({ repository }), { skip: 0, limit: 0 })).total;
}

export interface Pushes {
  /** The number of artifacts. */
  readonly count: number;
  /** The latest push time, or null if there are no artifacts. */
  readonly newestMs: number | null;
}

export async function countPushes(reader: Snapshot, repository: RepositoryName): Promise<Pushes> {
  const page = { skip: 0, limit: 1 };
  const { total, keys } = await reader.count(pushTimeRows.range({ repository }), page);
  const [newest] = keys;
  return {
    count: total,
    newestMs: newest === undefined ? null : pushTimeRows.idOf(newest).pushedMs,
  };
}
