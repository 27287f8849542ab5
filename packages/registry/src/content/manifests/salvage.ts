// Recovers what an unreadable record of a manifest or tag said from the records around it, so that the
// manifest or tag can be deleted or replaced. These functions scan the repository, and run only then.

import type { Range, Reader, Transaction } from "@sampan/kv/txn";
import {
  type Digest,
  parseManifest,
  type Reference,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import { KeyReader } from "../../meta/key-segments.ts";
import {
  blobLinksRange,
  contentKey,
  manifestKey,
  manifestsRange,
  manifestTagKey,
  outlineKey,
  pushTimesRange,
  referenceKey,
  repositoryReferrersRange,
  repositoryTagsRange,
  tagKey,
} from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { decodeTagTimes } from "../tags/tag-times.ts";
import { decodeContent, decodeOutline, type Outline, outlineOf } from "./content-records.ts";
import {
  decodeManifest,
  decodeTag,
  describeManifest,
  encodeTag,
  type ManifestOf,
  type TagRecord,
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
    manifestKey(repository, digest),
    outlineKey(digest),
  ]);
  const record = readable(link, decodeManifest);
  const outline = readable(stored, decodeOutline);
  if (link === null || (record !== null && outline !== null)) return null;
  return {
    outline: outline ?? (await salvageOutline(reader, of, record?.mediaType ?? null)),
    pushedMs:
      record?.pushedMs ??
      (await findRow(reader, pushTimesRange(repository), (row) => {
        const pushedMs = row.falling();
        return row.digest() === digest ? pushedMs : null;
      })) ??
      0,
  };
}

async function salvageOutline(
  reader: Reader,
  of: ManifestOf,
  mediaType: string | null,
): Promise<Outline> {
  const { repository, digest } = of;
  const content = readable(await reader.get(contentKey(digest)), decodeContent)?.content;
  const parsed = content?.type === "inline" ? parseManifest(content.bytes, mediaType) : null;
  if (parsed?.ok) return outlineOf(parsed.value);
  const referenced = async (range: Range, kind: "blob" | "child") => {
    const found: Digest[] = [];
    for await (const rows of pagesOf(reader, range)) {
      const digests = rows.map((row) => row.digest());
      const keys = digests.map((each) =>
        referenceKey(each, kind, { repository, manifest: digest }),
      );
      const values = await reader.getMany(keys);
      found.push(...digests.filter((_, index) => values[index] !== null));
    }
    return found;
  };
  const subject = await findRow(reader, repositoryReferrersRange(repository), (row) => {
    const own = row.digest();
    return row.digest() === digest ? own : null;
  });
  return {
    subject,
    isAccessory: subject !== null,
    blobs: await referenced(blobLinksRange({ repository }), "blob"),
    children: await referenced(manifestsRange(repository, null), "child"),
  };
}

interface TagName {
  readonly repository: RepositoryName;
  readonly tag: Tag;
}

/** Returns null if no manifest has the tag. */
async function salvageTag(reader: Reader, { repository, tag }: TagName): Promise<TagRecord | null> {
  const digest = await findRow(reader, repositoryTagsRange(repository), (row) => {
    const own = row.digest();
    return row.text() === tag ? own : null;
  });
  if (digest === null) return null;
  const [link, row] = await reader.getMany([
    manifestKey(repository, digest),
    manifestTagKey(repository, digest, tag),
  ]);
  const manifest = readable(link, decodeManifest);
  if (manifest === null) return null;
  const pushedMs = readable(row, decodeTagTimes)?.pushedMs ?? manifest.pushedMs;
  return { ...manifest, digest, pushedMs, tagVersion: pushedMs };
}

/** Rewrites the tag's record if `value` is unreadable, and returns the value that it now has. */
export async function repairTag(
  transaction: Transaction,
  name: TagName,
  value: Uint8Array | null,
): Promise<Uint8Array | null> {
  if (value === null || readable(value, decodeTag) !== null) return value;
  const record = await salvageTag(transaction, name);
  const repaired = record && encodeTag(record);
  if (repaired === null) transaction.delete(tagKey(name.repository, name.tag));
  else transaction.put(tagKey(name.repository, name.tag), repaired);
  return repaired;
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
  const link = digest && (await reader.get(manifestKey(repository, digest)));
  return digest === null || link === null ? null : { digest, ...describeManifest(link) };
}

/** Also finds a tag whose record is unreadable. */
export async function findAnyTag(reader: Reader, name: TagName): Promise<TagRecord | null> {
  const value = await reader.get(tagKey(name.repository, name.tag));
  return value && (readable(value, decodeTag) ?? salvageTag(reader, name));
}

/** Like `findAnyTag`, with one read for all the readable records. */
export async function findAnyTags(
  reader: Reader,
  names: readonly TagName[],
): Promise<(TagRecord | null)[]> {
  const values = await reader.getMany(names.map(({ repository, tag }) => tagKey(repository, tag)));
  return Promise.all(
    names.map((name, index) => {
      const value = values[index] ?? null;
      return value && (readable(value, decodeTag) ?? salvageTag(reader, name));
    }),
  );
}

const rowsPage = 1_000;

/** Yields the keys with a prefix, each ready to read the segment after that prefix. */
async function* pagesOf(reader: Reader, all: Range): AsyncGenerator<KeyReader[]> {
  for await (const rows of scanPages(oneSnapshot(reader), all, {
    limit: rowsPage,
    keysOnly: true,
  })) {
    yield rows.map(({ key }) => new KeyReader(key, all.start.length));
  }
}

async function findRow<Value>(
  reader: Reader,
  range: Range,
  pick: (row: KeyReader) => Value | null,
): Promise<Value | null> {
  for await (const rows of pagesOf(reader, range)) {
    for (const row of rows) {
      const value = pick(row);
      if (value !== null) return value;
    }
  }
  return null;
}
