// The stored piece hashes of a blob (ADR 0048). Garbage collection deletes them with the blob. They are
// derived from its bytes, so a damaged record counts as missing.

import { createHash } from "node:crypto";
import { assert, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { type Digest, pieceHashesBytes } from "@sampan/oci/model";
import { digest, raw, runTransaction, table } from "../../base/index.ts";

import { blobRecords } from "./blob-records.ts";

const version = Uint8Array.of(1);
const headBytes = version.length + 32;

/** A smaller blob costs little to read whole. */
const blobBytesMin = 1024 ** 2;
/** The hashes of such a blob take 1 MiB. */
const blobBytesMax = 128 * 1024 ** 3;

export interface SizedBlob {
  readonly digest: Digest;
  readonly bytes: number;
}

export function hasPieceHashes(blobBytes: number): boolean {
  return blobBytes >= blobBytesMin && blobBytes <= blobBytesMax;
}

/** The value is the version, the SHA-256 of the digest and the hashes, and then the hashes. */
export const pieceHashRecords = table({
  prefix: ["pieceHashes", 1],
  key: digest,
  value: raw,
  name: "the piece hashes of",
  repair: "delete",
});

export async function findPieceHashes(reader: Reader, digest: Digest): Promise<Uint8Array | null> {
  const record = await pieceHashRecords.get(reader, digest);
  if (record === null) return null;
  const hashes = record.subarray(headBytes);
  return headOf(digest, hashes).equals(record.subarray(0, headBytes)) ? hashes : null;
}

/**
 * The hashes must be those of bytes that matched the digest. Returns false if the blob is gone or the
 * commit failed.
 */
export async function storePieceHashes(
  store: Store,
  blob: SizedBlob,
  hashes: Uint8Array,
): Promise<boolean> {
  const { digest } = blob;
  assert(hasPieceHashes(blob.bytes), "a blob of this size has no piece hashes");
  assert(hashes.length === pieceHashesBytes(blob.bytes), "each piece must have one hash");
  const stored = await runTransaction<boolean, never>(store, async (transaction) => {
    if (!(await blobRecords.has(transaction, digest))) return ok(false);
    // The lock conflicts with a deletion of the blob, which would leave the record behind.
    await transaction.lock([blobRecords.key(digest)]);
    pieceHashRecords.put(transaction, digest, Buffer.concat([headOf(digest, hashes), hashes]));
    return ok(true);
  });
  return stored.ok && stored.value;
}

export function removePieceHashes(transaction: Transaction, blob: SizedBlob): void {
  if (hasPieceHashes(blob.bytes)) pieceHashRecords.delete(transaction, blob.digest);
}

function headOf(digest: Digest, hashes: Uint8Array): Buffer {
  return Buffer.concat([version, createHash("sha256").update(digest).update(hashes).digest()]);
}
