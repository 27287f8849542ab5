// Counts the bytes that deletions free. A blob counts once, and only if no manifest that remains, in any
// repository of any project, references it.

import type { Entry, Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { type Lookup, readBatch } from "../../../base/index.ts";
import { blobRecords } from "../../blobs/blob-records.ts";
import { heldBlobs } from "../../blobs/manifest-blobs.ts";
import { type ManifestSet, manifestName } from "../../gc/untagged.store.ts";
import { manifestOutlines } from "../../manifests/content-records.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import { referenceRows } from "../../references.ts";
import { holdsRange } from "../../trash/entries/keys.store.ts";

const keysTogether = 1_000;

/** Adds the manifests' blobs to `sizes`. Call it before the deletion, while the records exist. */
export async function addBlobSizes(
  reader: Reader,
  manifests: readonly ManifestOf[],
  sizes: Map<Digest, number>,
): Promise<void> {
  const blobs = new Set<Digest>();
  const outlines = readEach(reader, manifests, ({ digest }) =>
    manifestOutlines.readable.at(digest),
  );
  for await (const [manifest, outline] of outlines) {
    for (const blob of await heldBlobs(reader, manifest, outline))
      if (!sizes.has(blob)) blobs.add(blob);
  }
  const records = readEach(reader, [...blobs], blobRecords.withFallback({ bytes: 0 }).at);
  for await (const [blob, { bytes }] of records) sizes.set(blob, bytes);
}

/** Yields the items whose record exists, with that record. */
export async function* readEach<Item, Value>(
  reader: Reader,
  items: readonly Item[],
  lookupOf: (item: Item) => Lookup<Value | null>,
) {
  for (let start = 0; start < items.length; start += keysTogether) {
    const some = items.slice(start, start + keysTogether);
    const [values] = await readBatch(reader, [some.map(lookupOf)]);
    for (const [index, value] of values.entries()) {
      if (value !== null) yield [some[index] as Item, value] as const;
    }
  }
}

const firstReferencesPage = 4;
const referencesPage = 1_000;

/** Returns what references the blob, apart from the manifests in `gone`. */
export async function userOf(
  reader: Reader,
  blob: Digest,
  gone: ManifestSet,
): Promise<"manifest" | "trash" | null> {
  if (await isReferenced(reader, blob, gone)) return "manifest";
  const holds = await reader.scan(holdsRange(blob), { limit: 1, keysOnly: true });
  return holds.length > 0 ? "trash" : null;
}

async function isReferenced(reader: Reader, blob: Digest, gone: ManifestSet): Promise<boolean> {
  let range = {
    ...referenceRows.range({ digest: blob, kind: "blob" }),
    end: holdsRange(blob).start,
  };
  const remains = ({ key }: Entry): boolean => {
    const { repository, manifest } = referenceRows.idOf(key);
    return manifest === undefined || !gone.has(manifestName({ repository, digest: manifest }));
  };
  // Most blobs have few references, and a forward scan costs less.
  const first = await reader.scan(range, { limit: firstReferencesPage, keysOnly: true });
  if (first.length < firstReferencesPage) return first.some(remains);
  for (let limit = firstReferencesPage; ; limit = referencesPage) {
    // A run visits repositories in key order, so a reference that remains is most likely at the end.
    const entries = await reader.scan(range, { limit, reverse: true, keysOnly: true });
    if (entries.some(remains)) return true;
    const last = entries[limit - 1];
    if (last === undefined) return false;
    range = { start: range.start, end: Buffer.from(last.key) };
  }
}
