// The names `TAG-esgz`, which are not stored (ADR 0047). If no tag has such a name, it stands for the copy
// of the manifest that `TAG` points at now.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type Digest,
  parseReference,
  type Reference,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import { lazyTagSuffix, readable, readBatch } from "../../base/index.ts";
import { findCopies, findCopy, hasCopies } from "../manifests/lazy-copies.ts";
import { type ManifestOf, tagRecords, tagsRange } from "../manifests/manifest-records.ts";
import type { ManifestStat } from "../manifests/manifests.ts";
import { listTags, listTagsOf, type TagPage } from "./tags.ts";

function tagIn(text: string): Tag | null {
  const reference = parseReference(text);
  return reference.ok && reference.value.type === "tag" ? reference.value.tag : null;
}

/** Returns null if the tag already ends in the suffix, or is too long to take it. */
export function lazyTagOf(tag: Tag): Tag | null {
  return tag.endsWith(lazyTagSuffix) ? null : tagIn(tag + lazyTagSuffix);
}

/** The inverse of `lazyTagOf`. */
export function baseTagOf(name: Tag): Tag | null {
  if (!name.endsWith(lazyTagSuffix)) return null;
  const base = name.slice(0, -lazyTagSuffix.length);
  return base.endsWith(lazyTagSuffix) ? null : tagIn(base);
}

/** The names of a manifest's further tags are omitted. */
const namesMax = 100;

/** Returns `TAG-esgz` for each tag of a manifest, and whether a stored tag has taken that name. */
export async function lazyNamesOf(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<{ readonly base: Tag; readonly name: Tag; readonly isStored: boolean }[]> {
  const tags = await listTagsOf(reader, repository, { digest, limit: namesMax });
  const names = tags.flatMap((base) => {
    const name = lazyTagOf(base);
    return name === null ? [] : [{ base, name }];
  });
  const stored = await tagRecords.hasMany(
    reader,
    names.map(({ name }) => ({ repository, tag: name })),
  );
  return names.map((each, index) => ({ ...each, isStored: stored[index] === true }));
}

export interface LazyTag {
  /** The stored tag that the name is made from. */
  readonly base: Tag;
  readonly original: Digest;
  readonly copy: Digest;
}

/** Returns null if a stored tag has the name. A name without the suffix costs no read. */
export async function resolveLazyTag(
  reader: Reader,
  repository: RepositoryName,
  name: Tag,
): Promise<LazyTag | null> {
  const base = baseTagOf(name);
  if (base === null) return null;
  const [isStored, record] = await readBatch(reader, [
    tagRecords.presence({ repository, tag: name }),
    tagRecords.readable.at({ repository, tag: base }),
  ]);
  if (isStored || record === null) return null;
  const original = record.digest;
  const copy = await findCopy(reader, { repository, digest: original });
  return copy === null ? null : { base, original, copy };
}

/** Looks a copy up with `find`, after that has found nothing for the reference itself. */
export async function findByLazyTag<Found extends ManifestStat>(
  reader: Reader,
  repository: RepositoryName,
  reference: Reference,
  find: (reader: Reader, repository: RepositoryName, copy: Reference) => Promise<Found | null>,
): Promise<Found | null> {
  const lazyTag =
    reference.type === "tag" && (await resolveLazyTag(reader, repository, reference.tag));
  if (!lazyTag) return null;
  const found = await find(reader, repository, { type: "digest", digest: lazyTag.copy });
  return found && { ...found, lazyTag };
}

/** Like `listTags`, with the names of the copies among the tags. Hot path. */
export async function listTagsAndCopies(
  reader: Snapshot,
  repository: RepositoryName,
  page: { readonly after: string | null; readonly limit: number },
): Promise<TagPage | null> {
  const [stored, isMixed] = await Promise.all([
    listTags(reader, repository, page),
    hasCopies(reader, repository),
  ]);
  if (stored === null || !isMixed || page.limit === 0) return stored;
  const { after, limit } = page;
  // A name sorts after its tag, so the tags beyond these add nothing to the page.
  const [entries, earlier] = await Promise.all([
    reader.scan(tagsRange(repository, after), { limit: limit + 1 }),
    tagsThatBegin(reader, repository, after ?? ""),
  ]);
  const later = entries.map(({ key, value }) => ({ tag: tagRecords.idOf(key).tag, value }));
  const named = [...earlier, ...later].flatMap(({ tag, value }) => {
    const name = lazyTagOf(tag);
    const digest = readable(value, tagRecords.decode)?.digest;
    return name !== null && digest !== undefined && name > (after ?? "") ? [{ name, digest }] : [];
  });
  const copies = await findCopies(
    reader,
    repository,
    named.map(({ digest }) => digest),
  );
  const lazy = named.flatMap(({ name }, index) => (copies[index] === null ? [] : [name]));
  const all = [...new Set([...later.map(({ tag }) => tag), ...lazy])].sort();
  const tags = all.slice(0, limit);
  return { json: JSON.stringify(tags), last: tags.at(-1) ?? null, more: all.length > limit };
}

/** Of the tags up to `after`, only those that it begins with can have a name that sorts after it. */
async function tagsThatBegin(reader: Reader, repository: RepositoryName, after: string) {
  const tags: Tag[] = [];
  for (let length = 1; length <= after.length; length += 1) {
    const tag = tagIn(after.slice(0, length));
    if (tag === null) break;
    tags.push(tag);
  }
  if (tags.length === 0) return [];
  const values = await reader.getMany(tags.map((tag) => tagRecords.key({ repository, tag })));
  return tags.map((tag, index) => ({ tag, value: values[index] ?? null }));
}
