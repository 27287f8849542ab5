// Keys of the recycle bin's entries. Each starts with `featurePrefix("trash", kind)`. An entry's ID sorts
// by the time of the deletion. `path` is a repository's name without the project, because a deleted
// project may be restored under another name.
//
//   kind  key                                         value
//   1     project:u32 id                              a listed entry
//   2     project:u32 id                              an unlisted entry, which is being written or removed
//   3     project:u32 id position:u32                 a member: one manifest of the entry
//   4     project:u32 id digest tag                   a tag of a member
//   5     project:u32 path id                         (empty) listed entries by repository
//   6     project:u32 execution:u64 id                (empty) listed entries by execution
//   7     id project:u32                              (empty) listed entries of all projects by age
//   8     project:u32 tag path id                     (empty) entries by tag
//   9     project:u32 digest:text path id             entries by member: the member's role
//   10    project:u32 path                            the description of a deleted repository
//
// An entry holds its blobs and manifests with ordinary references (`Sf` in meta/keys.ts), from a
// repository `~PROJECT/ID` that no request can name. Every release's garbage collection respects them.

import type { Key, Range, Timestamp } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { digestSegment, textSegment, u32Segment, u64Segment } from "../../../meta/key-segments.ts";
import { bytes, featurePrefix, referenceKey, referencesRange, under } from "../../../meta/keys.ts";

export interface EntryOf {
  readonly projectId: number;
  readonly id: string;
}

export interface PathOf {
  readonly projectId: number;
  readonly path: string;
}

export const entryIdChars = 40;

export function isEntryId(text: string): boolean {
  return text.length === entryIdChars && /^[0-9a-f]+$/.test(text);
}

/** The start of the IDs of all entries that were deleted in this millisecond. */
export function idPrefixAt(ms: number): string {
  return Math.max(0, Math.floor(ms)).toString(16).padStart(12, "0");
}

export function deletedMsIn(id: string): number {
  return Number.parseInt(id.slice(0, 12), 16);
}

export function startTsIn(id: string): Timestamp {
  return BigInt(`0x${id.slice(12, 28)}`);
}

/** Reads the ID from a key that ends with one. */
export function idIn(key: Uint8Array): string {
  return Buffer.from(key.subarray(-entryIdChars - 1, -1)).toString("latin1");
}

export function pathOf(repository: RepositoryName): string {
  return repository.slice(repository.indexOf("/") + 1);
}

const inProject = (kind: number, projectId: number) =>
  featurePrefix("trash", kind) + u32Segment(projectId);
const inEntry = (kind: number, of: EntryOf) => inProject(kind, of.projectId) + textSegment(of.id);

/** Every removal of an entry deletes this key first, so a restore locks it. */
export const entryKey = (of: EntryOf): Key => bytes(inEntry(1, of));
export const entriesPrefix = (projectId: number): string => inProject(1, projectId);
export const entriesRange = (projectId: number | null): Range =>
  under(projectId === null ? featurePrefix("trash", 1) : entriesPrefix(projectId));

export const unlistedKey = (of: EntryOf): Key => bytes(inEntry(2, of));
export const unlistedRange = (projectId: number | null): Range =>
  under(projectId === null ? featurePrefix("trash", 2) : inProject(2, projectId));
export const unlistedAtRange = (projectId: number, ms: number): Range =>
  under(inProject(2, projectId) + idPrefixAt(ms));

export const memberKey = (of: EntryOf, position: number): Key =>
  bytes(inEntry(3, of) + u32Segment(position));
export const membersRange = (of: EntryOf): Range => under(inEntry(3, of));

export const entryTagKey = (of: EntryOf, digest: Digest, tag: Tag): Key =>
  bytes(inEntry(4, of) + digestSegment(digest) + textSegment(tag));
export const entryTagsRange = (of: EntryOf, digest: Digest | null): Range =>
  under(inEntry(4, of) + (digest === null ? "" : digestSegment(digest)));

export const ageKey = (of: EntryOf): Key =>
  bytes(featurePrefix("trash", 7) + textSegment(of.id) + u32Segment(of.projectId));
export const agesRange = (): Range => under(featurePrefix("trash", 7));

export const descriptionKey = (of: PathOf): Key =>
  bytes(inProject(10, of.projectId) + textSegment(of.path));

// The prefixes of the indexes. `indexKey` appends the ID.

export const byPath = (of: PathOf): string => inProject(5, of.projectId) + textSegment(of.path);
export const pathsRange = (projectId: number): Range => under(inProject(5, projectId));
export const byExecution = (projectId: number, executionId: number): string =>
  inProject(6, projectId) + u64Segment(BigInt(executionId));
export const byTag = (of: PathOf, tag: Tag): string =>
  inProject(8, of.projectId) + textSegment(tag) + textSegment(of.path);
export const byDigestStart = (projectId: number, start: string): string =>
  inProject(9, projectId) + start;
export const byDigest = (of: PathOf, digest: Digest): string =>
  byDigestStart(of.projectId, textSegment(digest)) + textSegment(of.path);
export const indexKey = (prefix: string, id: string): Key => bytes(prefix + textSegment(id));

/** The start of the repository names of one project's entries, or of all entries. */
export const holdersPrefix = (projectId: number | null): string =>
  projectId === null ? "~" : `~${projectId}/`;

/** The references that keep a member's content and blobs from garbage collection. */
export function holdKeys(
  { projectId, id }: EntryOf,
  { digest, blobs }: { readonly digest: Digest; readonly blobs: readonly Digest[] },
): Key[] {
  const repository = `~${projectId}/${id}` as RepositoryName;
  return [
    referenceKey(digest, "content", { repository, manifest: null }),
    ...blobs.map((blob) => referenceKey(blob, "blob", { repository, manifest: digest })),
  ];
}

/** The references of all entries to the blob, which sort after those of real repositories. */
export function holdsRange(blob: Digest): Range {
  const { start, end } = referencesRange(blob, "blob", null);
  return { start: Buffer.concat([start, bytes("~")]), end };
}

/** Returns the entry that a reference's repository stands for, or null for a real repository. */
export function holderOf(repository: string): EntryOf | null {
  if (!repository.startsWith("~")) return null;
  const [projectId, id = ""] = repository.slice(1).split("/");
  return { projectId: Number(projectId), id };
}
