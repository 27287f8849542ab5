// Finds the listed entries of the recycle bin.

import type { Key, Range, Reader, Timestamp } from "@sampan/kv/txn";
import type { Digest, Tag } from "@sampan/oci/model";
import {
  type CauseType,
  ignoreUnreadable,
  keyAfter,
  oneSnapshot,
  type RepositoryFilter,
  rowsIn,
  scanPages,
  text,
} from "../../../base/index.ts";
import { type EntryOf, idIn, startingWith, startTsIn } from "./keys.store.ts";
import {
  entriesByAge,
  entriesByExecution,
  entriesByMember,
  entriesByPath,
  entriesByTag,
  entryIn,
  entryTags,
  entryTagsOf,
  listedEntries,
  type TrashEntry,
} from "./records.store.ts";

export interface EntryFilter {
  readonly projectId: number;
  readonly repositories?: RepositoryFilter;
  readonly path?: string | undefined;
  /** A tag of the artifact itself. */
  readonly tag?: Tag | undefined;
  /** The digest of the artifact itself or, with `orChild`, also of one of its children. */
  readonly digest?: Digest | undefined;
  readonly orChild?: boolean;
  readonly orAccessory?: boolean;
  /** A part of `PATH:TAG` in lower case, or the start of the digest. */
  readonly search?: string | undefined;
  readonly cause?: CauseType | undefined;
  readonly isRemote?: boolean | undefined;
  readonly executionId?: number | undefined;
  /** Leaves out the entries of transactions that started later (marks.store.ts). */
  readonly untilTs?: Timestamp | undefined;
}

export interface EntryOrder {
  /** The ID after which the list continues. */
  readonly after?: string | null;
  readonly oldestFirst?: boolean;
}

const idsPage = 128;

/** Yields the matching entries, by default newest first. */
export async function* entriesOf(
  reader: Reader,
  filter: EntryFilter,
  { after = null, oldestFirst = false }: EntryOrder = {},
): AsyncGenerator<TrashEntry> {
  const { projectId } = filter;
  const options = { limit: idsPage, reverse: !oldestFirst, keysOnly: true };
  const range = { ...indexFor(filter) };
  const last = after === null ? null : startingWith(range, text.encode(after)).start;
  if (last !== null && oldestFirst) range.start = keyAfter(last);
  if (last !== null && !oldestFirst) range.end = last;
  for await (const page of scanPages(oneSnapshot(reader), range, options)) {
    const keys = page.map(({ key }) => listedEntries.key({ projectId, id: idIn(key) }));
    for (const entry of await readEntries(reader, keys)) {
      if (await matches(reader, entry, filter)) yield entry;
    }
  }
}

/** Returns fewer than `limit` entries only at the end of the list. */
export async function listEntries(
  reader: Reader,
  filter: EntryFilter,
  page: EntryOrder & { readonly limit: number },
): Promise<TrashEntry[]> {
  const entries: TrashEntry[] = [];
  for await (const entry of entriesOf(reader, filter, page)) {
    if (entries.push(entry) >= page.limit) break;
  }
  return entries;
}

export async function findNewestEntry(
  reader: Reader,
  filter: EntryFilter,
): Promise<TrashEntry | null> {
  return (await listEntries(reader, filter, { limit: 1 }))[0] ?? null;
}

/** Lists the entries of all projects, including deleted ones, oldest first. */
export async function listOldestEntries(
  reader: Reader,
  { after = null, limit }: { readonly after?: EntryOf | null; readonly limit: number },
): Promise<TrashEntry[]> {
  const ids = await entriesByAge.scanIds(reader, entriesByAge.range(null, after), { limit });
  return readEntries(reader, ids.map(listedEntries.key));
}

/** Returns up to two digests of members that begin with `start`, such as `sha256:4f2a`. */
export async function completeDigest(
  reader: Reader,
  { projectId, path, repositories }: Pick<EntryFilter, "projectId" | "path" | "repositories">,
  start: string,
): Promise<Digest[]> {
  const found = new Set<Digest>();
  const range = startingWith(entriesByMember.range({ projectId }), start);
  for await (const { key } of rowsIn(reader, range)) {
    const { digest, path: own } = entriesByMember.idOf(key);
    if (own === (path ?? own) && repositories?.hasPath(own) !== false) found.add(digest);
    if (found.size === 2) break;
  }
  return [...found];
}

export async function readEntries(reader: Reader, keys: readonly Key[]): Promise<TrashEntry[]> {
  const values = await reader.getMany(keys);
  const entries = keys.map((key, index) => {
    const value = values[index];
    return value ? entryIn(reader, { key, value }).catch(ignoreUnreadable) : null;
  });
  return (await Promise.all(entries)).filter((entry) => entry !== null);
}

/** Each key of the range ends with the ID of an entry. */
function indexFor({ projectId, path, tag, digest, executionId }: EntryFilter): Range {
  if (path !== undefined && digest !== undefined)
    return entriesByMember.range({ projectId, digest, path });
  if (path !== undefined && tag !== undefined) return entriesByTag.range({ projectId, tag, path });
  if (executionId !== undefined) return entriesByExecution.range({ projectId, executionId });
  return path === undefined
    ? listedEntries.range({ projectId })
    : entriesByPath.range({ projectId, path });
}

export function isLater({ id }: EntryOf, { untilTs }: EntryFilter): boolean {
  return untilTs !== undefined && startTsIn(id) > untilTs;
}

async function matches(reader: Reader, entry: TrashEntry, filter: EntryFilter): Promise<boolean> {
  if (isLater(entry, filter)) return false;
  const { path = entry.path, digest = entry.digest, cause = entry.cause.type, tag } = filter;
  const { executionId = entry.cause.executionId } = filter;
  if (path !== entry.path || cause !== entry.cause.type) return false;
  if (filter.repositories?.hasPath(path) === false) return false;
  if (executionId !== entry.cause.executionId) return false;
  if (filter.isRemote === !entry.cause.isRemote) return false;
  if (digest !== entry.digest) {
    if (filter.orChild !== true) return false;
    const role = await entriesByMember.withFallback("unreadable").get(reader, { ...entry, digest });
    if (role === null || (role !== "child" && !filter.orAccessory)) return false;
  }
  if (filter.search !== undefined && !(await hasText(reader, entry, filter.search))) return false;
  return tag === undefined || (await entryTags.has(reader, { ...entry, tag }));
}

async function hasText(reader: Reader, entry: TrashEntry, text: string): Promise<boolean> {
  const { path, digest } = entry;
  if (path.includes(text) || digest.startsWith(text) || digest.includes(`:${text}`)) return true;
  for await (const { tag } of entryTagsOf(reader, entry, digest)) {
    if (`${path}:${tag.toLowerCase()}`.includes(text)) return true;
  }
  return false;
}
