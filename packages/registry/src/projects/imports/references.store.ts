// Tells the digests and tags that an import wrote from those that users pushed. A tag is an import's
// if it was pushed with a version and points at an imported manifest.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type ApiImportedReferences,
  type ApiImportedTagState,
  getGroups,
} from "../../base/index.ts";
import {
  importedManifests,
  listManifests,
  nextTagVersion,
  tagRecords,
  tagStateOf,
  tagsRange,
  tombstoneKey,
} from "../../content/index.ts";
import { type Import, isUsablePushTime, type SourceArtifact } from "./updates.store.ts";

const pageSize = 1_000;

export async function readTagStates(
  reader: Reader,
  { repository, nowMs }: Import,
  { digest, tags }: SourceArtifact,
): Promise<ApiImportedTagState[]> {
  if (tags.length === 0) return [];
  const { values, tombstones } = await getGroups(reader, {
    values: tags.map(({ tag }) => tagRecords.key({ repository, tag })),
    tombstones: tags.map(({ tag }) => tombstoneKey({ repository, tag })),
  });
  const records = values.map((value) => value && tagRecords.decode(value));
  const others = records.flatMap((each) => (each === null || each.digest === digest ? [] : each));
  const movable = new Set(await importedAmong(reader, repository, others));
  return tags.map(({ pushedMs }, index) => {
    const stored = tagStateOf(values[index] ?? null, tombstones[index] ?? null);
    const version = nextTagVersion(stored, Math.min(pushedMs || nowMs, nowMs - 1));
    const absent = { state: "absent", version } as const;
    const record = records[index] ?? null;
    if (record === null) return absent;
    if (record.isReplicated !== true)
      return { state: record.digest === digest ? "local" : "conflict" };
    if (record.digest !== digest) {
      // A later push was replicated from another site.
      return movable.has(record) && record.pushedMs <= pushedMs ? absent : { state: "conflict" };
    }
    const hasOtherTime = isUsablePushTime(pushedMs, nowMs) && pushedMs !== record.pushedMs;
    return hasOtherTime ? absent : { state: "current" };
  });
}

export async function listImportedDigests(
  reader: Reader,
  repository: RepositoryName,
  after: Digest | null,
): Promise<ApiImportedReferences> {
  const { manifests } = await listManifests(reader, repository, { after, limit: pageSize });
  const references = (await importedAmong(reader, repository, manifests)).map(
    (each) => each.digest,
  );
  const next = manifests[pageSize - 1]?.digest;
  return next === undefined ? { references } : { references, next };
}

export async function listImportedTags(
  reader: Reader,
  repository: RepositoryName,
  after: string | null,
): Promise<ApiImportedReferences> {
  const rows = await tagRecords.scan(reader, tagsRange(repository, after), { limit: pageSize });
  const tags = rows.map(({ id, value }) => ({ tag: id.tag, ...value }));
  const copies = tags.filter(({ isReplicated }) => isReplicated);
  const references = (await importedAmong(reader, repository, copies)).map(({ tag }) => tag);
  const next = tags[pageSize - 1]?.tag;
  return next === undefined ? { references } : { references, next };
}

async function importedAmong<Item extends { readonly digest: Digest }>(
  reader: Reader,
  repository: RepositoryName,
  items: readonly Item[],
): Promise<Item[]> {
  return importedManifests.existing(reader, items, ({ digest }) => ({ repository, digest }));
}
