// Maps each blob store location to the record that owns it. The orphan sweep uses this to find
// bytes that have no owner.
//
//   location   version ‖ 1 ‖ upload:text | 2 ‖ digest (blob) | 3 ‖ digest (manifest)

import { IoError } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type BlobLocation,
  type KeyFormat,
  RecordReader,
  RecordWriter,
  table,
  text,
} from "../../base/index.ts";

const locationVersion = 1;

export type LocationOwner =
  | { readonly type: "upload"; readonly id: string }
  | { readonly type: "blob"; readonly digest: Digest }
  | { readonly type: "manifest"; readonly digest: Digest };

const ownerNumbers = { upload: 1, blob: 2, manifest: 3 } as const;

export const locationOwners = table({
  prefix: "Sw",
  key: text as KeyFormat<BlobLocation>,
  value: { encode: encodeLocation, decode: decodeLocation },
  name: "the owner of the data at",
  // Any owner keeps the sweep away from the bytes, and the real one removes this record when it goes.
  // It must not be an upload, because backups leave those out.
  repair: (): LocationOwner => ({ type: "blob", digest: `sha256:${"0".repeat(64)}` as Digest }),
});

function encodeLocation(owner: LocationOwner): Uint8Array {
  const writer = new RecordWriter(locationVersion);
  writer.u8(ownerNumbers[owner.type]);
  if (owner.type === "upload") writer.text(owner.id);
  else writer.digest(owner.digest);
  return writer.finish();
}

function decodeLocation(bytes: Uint8Array): LocationOwner {
  const reader = new RecordReader(bytes, locationVersion);
  const number = reader.u8();
  if (number === ownerNumbers.upload) return { type: "upload", id: reader.text() };
  if (number === ownerNumbers.blob) return { type: "blob", digest: reader.digest() };
  if (number === ownerNumbers.manifest) return { type: "manifest", digest: reader.digest() };
  throw new IoError("corrupt", "a blob location record has an unknown owner type");
}

/**
 * Returns the owners in the order of `locations`, with null for a location that has none. A
 * location is created before its record, so do not delete ownerless bytes that are less than about
 * an hour old.
 */
export async function findLocations(
  reader: Reader,
  locations: readonly BlobLocation[],
): Promise<(LocationOwner | { readonly type: "unreadable" } | null)[]> {
  return locationOwners.withFallback({ type: "unreadable" }).getMany(reader, locations);
}
