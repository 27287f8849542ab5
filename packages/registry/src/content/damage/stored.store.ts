// Lists all stored content (first the blobs, then the manifests), or only the damaged part.

import { ok } from "@sampan/env";
import type { Entry, Key, Range, Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type BlobLocation,
  keyAfter,
  readable,
  runTransaction,
  unlessUnreadable,
} from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { type ManifestContent, manifestContents } from "../manifests/content-records.ts";
import { listDamagedManifests } from "./damage.store.ts";
import {
  listSuspects,
  type Suspect,
  type SuspectsPage,
  suspectAt,
  suspectRows,
} from "./suspects.store.ts";

export interface StoredRecord {
  readonly kind: "blob" | "manifest";
  readonly digest: Digest;
  /** Where its bytes are. */
  readonly content: ManifestContent;
  /** The size in the record. It is 0 for a manifest in the blob store, whose record has no size. */
  readonly bytes: number;
  /** It is marked as damaged. */
  readonly isDamaged: boolean;
  /** An opaque cursor from which a later listing can continue. */
  readonly position: string;
}

export type StoredPage = {
  /** The maximum number of records. */
  readonly limit: number;
} & (
  | { readonly after: string | null }
  /** Starts at this record, inclusive. */
  | { readonly at: string }
);

/** A position comes from the client. Any string is accepted and maps to some key. */
export async function listStored(reader: Reader, page: StoredPage): Promise<StoredRecord[]> {
  const start =
    "at" in page ? keyAt(page.at) : page.after === null ? null : keyAfter(keyAt(page.after));
  const damaged = new Set(await listDamagedManifests(reader));
  const records: StoredRecord[] = [];
  for (const range of [blobRecords.range(), manifestContents.range()]) {
    const from = startingAt(range, start);
    if (from === null) continue;
    // unreadable-records.store.ts reports the records that are skipped here.
    for (let rest = from; records.length < page.limit;) {
      const limit = page.limit - records.length;
      const entries = await reader.scan(rest, { limit });
      records.push(
        ...entries.flatMap((each) => unlessUnreadable(() => storedRecord(each, damaged)) ?? []),
      );
      const last = entries[limit - 1];
      if (last === undefined) break;
      rest = { ...rest, start: keyAfter(last.key) };
    }
  }
  return records;
}

/** Leaves out the positions that have no readable record of a blob or manifest. */
export async function readStored(
  reader: Reader,
  positions: readonly string[],
): Promise<StoredRecord[]> {
  const prefixes: readonly string[] = [blobRecords.prefix, manifestContents.prefix];
  const keys = positions
    .map(keyAt)
    .filter((key) => prefixes.includes(Buffer.from(key).toString("latin1", 0, 2)));
  if (keys.length === 0) return [];
  const [values, listed] = await Promise.all([reader.getMany(keys), listDamagedManifests(reader)]);
  const damaged = new Set(listed);
  return keys.flatMap((key, at) => {
    const value = values[at];
    return (value && unlessUnreadable(() => storedRecord({ key, value }, damaged))) ?? [];
  });
}

/** A digest can be stored both as a blob and as a manifest. */
export function findStored(reader: Reader, digest: Digest): Promise<StoredRecord[]> {
  const positions = [blobRecords.key(digest), manifestContents.key(digest)].map(
    (key) => suspectAt(key).position,
  );
  return readStored(reader, positions);
}

/** Lists marked content from the index. A page may be empty although `next` is not null. */
export async function listDamaged(
  reader: Reader,
  page: SuspectsPage,
): Promise<{ readonly records: StoredRecord[]; readonly next: string | null }> {
  const positions = (await listSuspects(reader, page)).map(({ position }) => position);
  const records = (await readStored(reader, positions)).filter(({ isDamaged }) => isDamaged);
  return { records, next: positions[page.limit - 1] ?? null };
}

/** Removes rows from the index, except those whose content has been marked meanwhile. */
export async function dismissSuspects(store: Store, suspects: readonly Suspect[]): Promise<void> {
  if (suspects.length === 0) return;
  const positions = suspects.map(({ position }) => position);
  await runTransaction<null, never>(store, async (transaction) => {
    const records = await readStored(transaction, positions);
    // Conflicts with a new mark, which does not write a row that exists.
    await transaction.lock(records.map(({ position }) => keyAt(position)));
    const marked = new Set(records.filter((it) => it.isDamaged).map((it) => it.position));
    for (const position of positions) {
      if (!marked.has(position)) suspectRows.delete(transaction, position);
    }
    return ok(null);
  });
}

/** Returns the locations of unmarked blobs that follow the record in digest order: a random sample. */
export async function listNeighbours(
  reader: Reader,
  { digest }: StoredRecord,
  limit: number,
): Promise<BlobLocation[]> {
  const pages = await Promise.all([
    reader.scan(blobRecords.range(null, digest), { limit }),
    reader.scan({ ...blobRecords.range(), end: blobRecords.key(digest) }, { limit }),
  ]);
  const blobs = pages.flat().map(({ value }) => readable(value, blobRecords.decode));
  return blobs.flatMap((blob) => (blob && !blob.isDamaged ? [blob.location] : [])).slice(0, limit);
}

function startingAt(range: Range, start: Key | null): Range | null {
  if (start === null || Buffer.compare(start, range.start) <= 0) return range;
  const isPastEnd = range.end !== null && Buffer.compare(start, range.end) >= 0;
  return isPastEnd ? null : { ...range, start };
}

const positionCharsMax = 256;

function keyAt(position: string): Key {
  return Buffer.from(position.slice(0, positionCharsMax), "base64url");
}

function storedRecord({ key, value }: Entry, damagedManifests: ReadonlySet<Digest>): StoredRecord {
  const position = Buffer.from(key).toString("base64url");
  const isBlob = Buffer.from(key).toString("latin1").startsWith(blobRecords.prefix);
  const digest = (isBlob ? blobRecords : manifestContents).idOf(key);
  if (isBlob) {
    const { location, bytes, isDamaged = false } = blobRecords.decode(value);
    const content = { type: "location", location } as const;
    return { kind: "blob", digest, content, bytes, isDamaged, position };
  }
  const { content } = manifestContents.decode(value);
  const bytes = content.type === "inline" ? content.bytes.length : 0;
  return {
    kind: "manifest",
    digest,
    content,
    bytes,
    isDamaged: damagedManifests.has(digest),
    position,
  };
}
