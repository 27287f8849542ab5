// Lists all stored content for the store check: first the blobs, then the manifests.

import type { Entry, Key, Range, Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { decodeBlob } from "../../content/blobs/blob-records.ts";
import { decodeContent, type ManifestContent } from "../../content/manifests/content-records.ts";
import {
  contentsRange,
  keyAfter,
  keyPrefixes,
  readKey,
  storedBlobsRange,
} from "../../meta/keys.ts";
import { unlessUnreadable } from "../../meta/record-bytes.ts";
import { listDamagedManifests } from "./damage.store.ts";

export interface StoredRecord {
  readonly kind: "blob" | "manifest";
  readonly digest: Digest;
  /** Where its bytes are. */
  readonly content: ManifestContent;
  /** The size in the record. It is 0 for a manifest in the blob store, whose record has no size. */
  readonly bytes: number;
  /** An earlier check marked it as damaged. */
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
  for (const range of [storedBlobsRange(), contentsRange()]) {
    const from = startingAt(range, start);
    if (from === null) continue;
    // unreadable-records.store.ts reports the records that are skipped here.
    for (let rest = from; records.length < page.limit; ) {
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
  const digest = readKey(key).digest();
  const isBlob = Buffer.from(key).toString("latin1").startsWith(keyPrefixes.blob);
  if (isBlob) {
    const { location, bytes, isDamaged = false } = decodeBlob(value);
    const content = { type: "location", location } as const;
    return { kind: "blob", digest, content, bytes, isDamaged, position };
  }
  const { content } = decodeContent(value);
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
