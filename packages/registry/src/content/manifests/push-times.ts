// The index of artifacts by push time, newest first. artifact-visibility.ts decides which manifests are
// artifacts. Every transaction keeps these rows in step with that rule, so any page of a list is a
// range read. The rows of the other orders (list-rows.ts) are written and deleted with them.

import type { Reader, Snapshot, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { noteForJournal } from "../../features/journal/notes.store.ts";
import { manifestPullKey } from "../../features/pulls/pull-keys.store.ts";
import { getGroups } from "../../meta/groups.ts";
import {
  manifestKey,
  manifestTagsRange,
  projectPushTimeKey,
  projectPushTimesRange,
  pushTimeKey,
  pushTimesRange,
  readKey,
} from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import {
  chartKey,
  deleteOrderRow,
  type Listed,
  orders,
  putListRows,
  putUntaggedRow,
  searchAndDelete,
  untaggedKey,
} from "./list-rows.ts";
import {
  decodeManifest,
  describeManifest,
  encodeManifest,
  type ManifestOf,
  type ManifestRecord,
} from "./manifest-records.ts";
import type { ListedManifest } from "./manifests.ts";
import { presenceOf } from "./presence.ts";

export interface PushTime {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  /** The push time from the manifest link. */
  readonly pushedMs: number;
}

const noBytes = Buffer.alloc(0);

/** In the order of `manifests`; null for one whose link is missing or unreadable. */
export async function readListed(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<(Listed | null)[]> {
  const { links, pulls } = await getGroups(reader, {
    links: manifests.map(({ repository, digest }) => manifestKey(repository, digest)),
    pulls: manifests.map(({ repository, digest }) => manifestPullKey(repository, digest)),
  });
  return manifests.map(({ repository, digest }, index) => {
    const link = readable(links[index], decodeManifest);
    return link && { repository, digest, link, pull: pulls[index] ?? null };
  });
}

/** Lists the manifest as an artifact. `isNew` and `isTagged` say that this transaction links or tags it. */
export async function putPushTime(
  transaction: Transaction,
  of: Listed,
  { isNew = false, isTagged = false } = {},
): Promise<void> {
  const { repository, digest, link } = of;
  if (!isNew) await transaction.lock([manifestPullKey(repository, digest)]);
  transaction.put(projectPushTimeKey(repository, link.pushedMs, digest), noBytes);
  putListRows(transaction, of);
  const tags = manifestTagsRange(repository, digest);
  const hasTag =
    isTagged || (!isNew && (await transaction.scan(tags, { limit: 1, keysOnly: true })).length > 0);
  // Either write conflicts with the removal of the last tag.
  if (!hasTag) putUntaggedRow(transaction, of);
  else if (!isNew) transaction.delete(untaggedKey(of, link.pushedMs));
}

export async function deletePushTime(transaction: Transaction, of: Listed): Promise<void> {
  for (const key of keysOf({ ...of, pushedMs: of.link.pushedMs })) transaction.delete(key);
  for (const order of orders) await deleteOrderRow(transaction, order, of);
}

/** Like `deletePushTime`, for a manifest whose link is unreadable or gone. It scans the repository. */
export async function salvagePushTime(transaction: Transaction, of: PushTime): Promise<void> {
  for (const key of [...keysOf(of), chartKey(of)]) transaction.delete(key);
  for (const order of orders) await searchAndDelete(transaction, order, of);
}

/** Moves the push time of a manifest back to `of.pushedMs`, unless it is already as early. */
export async function lowerPushTime(transaction: Transaction, of: PushTime): Promise<void> {
  const { repository, digest, pushedMs } = of;
  const link = await transaction.get(manifestKey(repository, digest));
  const record = readable(link, decodeManifest);
  if (record !== null && record.pushedMs > pushedMs) await movePushTime(transaction, of, record);
}

/** Sets the push time of the manifest whose link is `record`. */
export async function movePushTime(
  transaction: Transaction,
  of: PushTime,
  record: ManifestRecord,
): Promise<void> {
  const { repository, digest, pushedMs } = of;
  const moved = { ...record, pushedMs, presence: presenceOf(record) };
  transaction.put(manifestKey(repository, digest), encodeManifest(moved));
  noteForJournal(transaction, { type: "manifest", repository, digest });
  const [row = null, pull = null] = await transaction.getMany([
    pushTimeKey(repository, record.pushedMs, digest),
    manifestPullKey(repository, digest),
  ]);
  if (row === null) return;
  await deletePushTime(transaction, { repository, digest, link: record, pull });
  await putPushTime(transaction, { repository, digest, link: moved, pull });
}

function keysOf({ repository, digest, pushedMs }: PushTime) {
  return [
    pushTimeKey(repository, pushedMs, digest),
    projectPushTimeKey(repository, pushedMs, digest),
    untaggedKey({ repository, digest }, pushedMs),
  ];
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
  const range = isOne ? pushTimesRange(of.repository) : projectPushTimesRange(of.project);
  const { total, keys } = await reader.count(range, page);
  const entries = keys.map((key) => {
    const segments = readKey(key);
    const first = segments.text() as RepositoryName;
    segments.falling();
    const repository = isOne ? first : (segments.text() as RepositoryName);
    return { repository, digest: segments.digest() };
  });
  return { artifacts: await readArtifacts(reader, entries), total };
}

/** Reads up to 10,000 artifacts in the given order, skipping those that do not exist. */
export async function readArtifacts(
  reader: Reader,
  entries: readonly Pick<Artifact, "repository" | "digest">[],
): Promise<Artifact[]> {
  if (entries.length === 0) return [];
  const keys = entries.map(({ repository, digest }) => manifestKey(repository, digest));
  const links = await reader.getMany(keys);
  return entries.flatMap((entry, index) => {
    const link = links[index] ?? null;
    return link === null ? [] : [{ ...entry, ...describeManifest(link) }];
  });
}

export async function countArtifacts(
  reader: Snapshot,
  repository: RepositoryName,
): Promise<number> {
  return (await reader.count(pushTimesRange(repository), { skip: 0, limit: 0 })).total;
}

export interface Pushes {
  /** The number of artifacts. */
  readonly count: number;
  /** The latest push time, or null if there are no artifacts. */
  readonly newestMs: number | null;
}

export async function countPushes(reader: Snapshot, repository: RepositoryName): Promise<Pushes> {
  const page = { skip: 0, limit: 1 };
  const { total, keys } = await reader.count(pushTimesRange(repository), page);
  const [newest] = keys;
  if (newest === undefined) return { count: total, newestMs: null };
  const segments = readKey(newest);
  segments.text();
  return { count: total, newestMs: segments.falling() };
}
