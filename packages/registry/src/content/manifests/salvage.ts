// Recovers what an unreadable record of a manifest or tag said from the records around it, so that the
// manifest or tag can be deleted or replaced. These functions scan the repository, and run only then.

import type { Range, Reader, Transaction } from "@sampan/kv/txn";
import { type Digest, parseManifest, type Reference, type RepositoryName } from "@sampan/oci/model";
import { oneSnapshot, readable, readBatch, type Table } from "../../base/index.ts";
import { blobLinks, referenceRows } from "../references.ts";
import { manifestTags } from "../tags/tag-times.ts";
import type { TagName } from "../tags/tag-versions.ts";
import { manifestContents, manifestOutlines, type Outline, outlineOf } from "./content-records.ts";
import { pushTimeRows } from "./list-rows.ts";
import {
  describedManifests,
  type ManifestOf,
  manifestLinks,
  referrerRecords,
  type TagRecord,
  tagRecords,
} from "./manifest-records.ts";
import type { ListedManifest } from "./manifests.ts";

/** What the deletion of a manifest needs from its link and its outline. */
export interface Salvaged {
  readonly outline: Outline;
  readonly pushedMs: number;
}

/** Returns null if the manifest's records are readable, or if the repository does not have it. */
export async function salvageManifest(reader: Reader, of: ManifestOf): Promise<Salvaged | null> {
  const { repository, digest } = of;
  const [link, stored] = await reader.getMany([
    manifestLinks.key({ repository, digest }),
    manifestOutlines.key(digest),
  ]);
  const record = readable(link, manifestLinks.decode);
  const outline = readable(stored, manifestOutlines.decode);
  if (link === null || (record !== null && outline !== null)) return null;
  return {
    outline: outline ?? (await salvageOutline(reader, of, record?.mediaType ?? null)),
    pushedMs:
      record?.pushedMs ??
      (await findId(reader, pushTimeRows, repository, (id) => id.digest === digest))?.pushedMs ??
      0,
  };
}

async function salvageOutline(
  reader: Reader,
  of: ManifestOf,
  mediaType: string | null,
): Promise<Outline> {
  const { repository, digest } = of;
  const content = (await manifestContents.readable.get(reader, digest))?.content;
  const parsed = content?.type === "inline" ? parseManifest(content.bytes, mediaType) : null;
  if (parsed?.ok) return outlineOf(parsed.value);
  const referenced = async (links: ByRepository<ManifestOf>, kind: "blob" | "child") => {
    const found: Digest[] = [];
    for await (const rows of pagesOf(reader, links, repository)) {
      const digests = rows.map((row) => row.digest);
      const idOf = (each: Digest) => ({ digest: each, kind, repository, manifest: digest });
      found.push(...(await referenceRows.existing(reader, digests, idOf)));
    }
    return found;
  };
  const referrer = await findId(reader, referrerRecords, repository, (id) => id.digest === digest);
  const subject = referrer?.subject ?? null;
  return {
    subject,
    isAccessory: subject !== null,
    blobs: await referenced(blobLinks, "blob"),
    children: await referenced(manifestLinks, "child"),
  };
}

/** Returns null if no manifest has the tag. */
async function salvageTag(reader: Reader, { repository, tag }: TagName): Promise<TagRecord | null> {
  const found = await findId(reader, manifestTags, repository, (id) => id.tag === tag);
  if (found === null) return null;
  const { digest } = found;
  const [manifest, row] = await readBatch(reader, [
    manifestLinks.readable.at({ repository, digest }),
    manifestTags.readable.at({ repository, digest, tag }),
  ]);
  if (manifest === null) return null;
  const pushedMs = row?.pushedMs ?? manifest.pushedMs;
  return { ...manifest, digest, pushedMs, tagVersion: pushedMs };
}

/** Rewrites the tag's record if `value` is unreadable, and returns the value that it now has. */
export async function repairTag(
  transaction: Transaction,
  name: TagName,
  value: Uint8Array | null,
): Promise<Uint8Array | null> {
  if (value === null || readable(value, tagRecords.decode) !== null) return value;
  const record = await salvageTag(transaction, name);
  if (record === null) tagRecords.delete(transaction, name);
  else tagRecords.put(transaction, name, record);
  return record && tagRecords.encode(record);
}

/** Like `findListedManifest`, but also finds a manifest whose tag or link is unreadable. */
export async function findAnyManifest(
  reader: Reader,
  repository: RepositoryName,
  reference: Reference,
): Promise<ListedManifest | null> {
  const digest =
    reference.type === "digest"
      ? reference.digest
      : ((await findAnyTag(reader, { repository, tag: reference.tag }))?.digest ?? null);
  const link = digest && (await describedManifests.get(reader, { repository, digest }));
  return digest === null || link === null ? null : { digest, ...link };
}

const storedTags = tagRecords.withFallback("unreadable");

/** Also finds a tag whose record is unreadable. */
export async function findAnyTag(reader: Reader, name: TagName): Promise<TagRecord | null> {
  const record = await storedTags.get(reader, name);
  return record === "unreadable" ? salvageTag(reader, name) : record;
}

/** Like `findAnyTag`, with one read for all the readable records. */
export async function findAnyTags(
  reader: Reader,
  names: readonly TagName[],
): Promise<(TagRecord | null)[]> {
  const records = await storedTags.getMany(reader, names);
  return Promise.all(
    names.map((name, index) => {
      const record = records[index] ?? null;
      return record === "unreadable" ? salvageTag(reader, name) : record;
    }),
  );
}

const rowsPage = 1_000;

/** A table whose keys start with a repository. */
interface ByRepository<Id> extends Pick<Table<Id, unknown>, "idPages"> {
  range(leading: { readonly repository: RepositoryName }): Range;
}

function pagesOf<Id>(
  reader: Reader,
  table: ByRepository<Id>,
  repository: RepositoryName,
): AsyncGenerator<Id[]> {
  return table.idPages(oneSnapshot(reader), table.range({ repository }), { limit: rowsPage });
}

async function findId<Id>(
  reader: Reader,
  table: ByRepository<Id>,
  repository: RepositoryName,
  matches: (id: Id) => boolean,
): Promise<Id | null> {
  for await (const ids of pagesOf(reader, table, repository)) {
    const found = ids.find(matches);
    if (found !== undefined) return found;
  }
  return null;
}
