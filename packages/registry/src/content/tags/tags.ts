// Tags in lexical order (OCI distribution-spec, "Listing Tags").

import type { Entry, JoinedKeys, Reader, Snapshot, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { oneSnapshot, readable, scanPages } from "../../base/index.ts";
import { type TagRecord, tagRecords, tagsRange } from "../manifests/manifest-records.ts";
import { countArtifacts } from "../manifests/push-times.ts";
import { findRepository } from "../repositories/repositories.ts";
import { undatedStamp } from "./tag-ages.core.ts";
import { isTagShown, tagRows } from "./tag-rows.ts";
import { manifestTags } from "./tag-times.ts";

/** The separator of two tags in a JSON array. Tags contain no character that JSON escapes. */
const between = '","';
const nothing: JoinedKeys = { text: "", count: 0 };

export interface TagPage {
  /** The tags as a JSON array. */
  readonly json: string;
  readonly last: Tag | null;
  /** True if more tags follow this page. False if `limit` is 0. */
  readonly more: boolean;
}

/**
 * Returns the first `limit` (0 to 10,000) tags after `after`, which may be any text, or null if the
 * repository does not exist. Hot path.
 */
export async function listTags(
  reader: Snapshot,
  repository: RepositoryName,
  page: { readonly after: string | null; readonly limit: number },
): Promise<TagPage | null> {
  const range = tagsRange(repository, page.after);
  const limit = page.limit + 1;
  // All keys have the same prefix before the tag, which is ASCII and ends with a zero byte.
  const skip = tagRecords.prefix.length + repository.length + 1;
  const joining = { limit, skip, drop: 1, separator: between };
  const { text, count } = page.limit === 0 ? nothing : await reader.scanJoined(range, joining);
  // A repository with tags exists, so only an empty page needs the check.
  if (count === 0) {
    const exists = (await findRepository(reader, repository)) !== null;
    return exists ? { json: "[]", last: null, more: false } : null;
  }
  const more = count > page.limit;
  const tags = more ? text.slice(0, text.lastIndexOf(between)) : text;
  const lastStart = tags.lastIndexOf(between);
  const last = lastStart < 0 ? tags : tags.slice(lastStart + between.length);
  return { json: `["${tags}"]`, last: last as Tag, more };
}

/** Up to `limit` tags that point at the manifest, in lexical order. */
export async function listTagsOf(
  reader: Reader,
  repository: RepositoryName,
  of: { readonly digest: Digest; readonly limit: number },
): Promise<Tag[]> {
  const range = manifestTags.range({ repository, digest: of.digest });
  return (await manifestTags.scanIds(reader, range, { limit: of.limit })).map(({ tag }) => tag);
}

/** Returns the digests of the tags that contain `part`, and the number of such tags. */
export async function findTagged(
  reader: Snapshot,
  repository: RepositoryName,
  { part, limit }: { readonly part: string; readonly limit: number },
): Promise<{ readonly digests: readonly Digest[]; readonly total: number }> {
  const range = tagRecords.range({ repository });
  const keyPart = { from: range.start.length, bytes: Buffer.from(part, "utf8") };
  const { total, keys } = await reader.count(range, { skip: 0, limit, keyPart });
  const records = await tagRecords.readable.getMany(reader, keys.map(tagRecords.idOf));
  const digests = records.flatMap((record) => record?.digest ?? []);
  return { digests: [...new Set(digests)], total };
}

export interface TimedTag {
  readonly tag: Tag;
  readonly digest: Digest;
  /** When the tag was last created or moved, in milliseconds since the epoch. */
  readonly pushedMs: number;
  /** When the manifest was last pulled by this tag; null if it never was. */
  readonly pulledMs: number | null;
  /** Its row is unreadable, so the pull time is unknown. */
  readonly isDamaged?: boolean;
}

/**
 * The limit of the single scan that is used when most of a repository's artifacts are requested.
 */
const tagsTogetherMax = 1_000;

/**
 * Returns up to `limit` tags for each digest, in the order of `digests`. Tags are in lexical order.
 */
export async function listTimedTags(
  reader: Snapshot,
  repository: RepositoryName,
  of: { readonly digests: readonly Digest[]; readonly limit: number },
): Promise<TimedTag[][]> {
  const { digests, limit } = of;
  if ((await countArtifacts(reader, repository)) <= digests.length * 2) {
    const range = manifestTags.range({ repository });
    const entries = await reader.scan(range, { limit: tagsTogetherMax });
    if (entries.length < tagsTogetherMax) {
      const found = new Map(digests.map((digest) => [digest, [] as TimedTag[]]));
      for (const each of await timedTags(reader, repository, entries)) {
        found.get(each.digest)?.push(each);
      }
      return digests.map((digest) => (found.get(digest) ?? []).slice(0, limit));
    }
  }
  const found = digests.map(async (digest) => {
    const entries = await reader.scan(manifestTags.range({ repository, digest }), { limit });
    return timedTags(reader, repository, entries);
  });
  return Promise.all(found);
}

/** Returns the number of the manifest's tags and one page at any offset, in lexical order. */
export async function pageTagsOf(
  reader: Snapshot,
  repository: RepositoryName,
  of: {
    readonly digest: Digest;
    /** Lists only tags that contain this substring, or all if null. */
    readonly part: string | null;
    readonly skip: number;
    /** 0 to 10,000. */
    readonly limit: number;
  },
): Promise<{ readonly tags: readonly TimedTag[]; readonly total: number }> {
  const range = manifestTags.range({ repository, digest: of.digest });
  const keyPart = { from: range.start.length, bytes: Buffer.from(of.part ?? "", "utf8") };
  const { total, keys } = await reader.count(range, { skip: of.skip, limit: of.limit, keyPart });
  const values = keys.length === 0 ? [] : await reader.getMany(keys);
  const entries = keys.map((key, index) => ({ key, value: values[index] ?? noBytes }));
  return { tags: await timedTags(reader, repository, entries), total };
}

/** Yields all tags of a repository in batches of up to `limit`, ordered by digest. */
export async function* scanTimedTags(
  reader: Reader,
  repository: RepositoryName,
  limit: number,
): AsyncGenerator<readonly TimedTag[]> {
  const range = manifestTags.range({ repository });
  for await (const entries of scanPages(oneSnapshot(reader), range, { limit })) {
    yield await timedTags(reader, repository, entries);
  }
}

const noBytes = Buffer.alloc(0);

/** Decodes the rows that list tags under their manifests. */
export async function timedTags(
  reader: Reader,
  repository: RepositoryName,
  entries: readonly Entry[],
): Promise<TimedTag[]> {
  const tags = entries.map(({ key, value }) => {
    const { digest, tag } = manifestTags.idOf(key);
    const times = readable(value, manifestTags.decode) ?? {
      pushedMs: null,
      pulledMs: null,
      isDamaged: true,
    };
    return { digest, tag, ...times };
  });
  if (tags.every((each): each is TimedTag => each.pushedMs !== null)) return tags;
  const old = tags.flatMap(({ tag, pushedMs }) => (pushedMs === null ? [tag] : []));
  const times = await tagTimes(reader, repository, old);
  return tags.map((each) => ({ ...each, pushedMs: each.pushedMs ?? times.get(each.tag) ?? 0 }));
}

/** Reads the push times from the tag records, for old rows that do not store one. */
async function tagTimes(
  reader: Reader,
  repository: RepositoryName,
  tags: readonly Tag[],
): Promise<ReadonlyMap<Tag, number>> {
  const records = await tagRecords.readable.getMany(
    reader,
    tags.map((tag) => ({ repository, tag })),
  );
  return new Map(tags.map((tag, index) => [tag, records[index]?.pushedMs ?? 0]));
}

/** Writes the record and the rows of a tag. If the tag exists, the caller first deletes its old rows. */
export function putTag(
  transaction: Transaction,
  { repository, tag }: { readonly repository: RepositoryName; readonly tag: Tag },
  record: TagRecord,
  isAccessory: boolean,
): void {
  const { pushedMs } = record;
  const looksReplicated = record.isReplicated !== true && record.tagVersion !== pushedMs;
  const stamp = record.stamp ?? (looksReplicated ? undatedStamp : undefined);
  tagRows.put(transaction, { repository, tag, pushedMs }, isTagShown(tag, isAccessory));
  tagRecords.put(transaction, { repository, tag }, { ...record, stamp });
  manifestTags.put(
    transaction,
    { repository, digest: record.digest, tag },
    { pushedMs, pulledMs: null },
  );
}
