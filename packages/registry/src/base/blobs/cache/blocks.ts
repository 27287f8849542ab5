// Both tiers of the cache hold a blob as blocks of a fixed size. A response holds one block at a time, so
// a slow client keeps neither an evicted blob in memory nor an evicted file on disk.

import { IoError } from "@sampan/env";
import { createDigester, type Digest, digestAlgorithm } from "@sampan/oci/model";
import type { BlobLocation, BlobStore } from "../blobs.ts";
import { streamBlobBody } from "../body-stream.ts";

export const blockBytes = 256 * 1024;

/** The `IoError` code for stored bytes that do not have their digest. */
export const digestMismatch = "digest-mismatch";

/** Committed content, as its record describes it. */
export interface StoredBlob {
  readonly digest: Digest;
  readonly location: BlobLocation;
  readonly bytes: number;
}

/** Returns null if the cache cannot supply the block. Throws only the failures of the blob store. */
export type ReadBlock = (index: number) => Promise<Uint8Array | null>;

/** Reads a whole blob from the blob store, as `verifiedBlocks` does. */
export type FetchBlocks = (blob: StoredBlob) => AsyncIterable<Uint8Array>;

export function blockCount(bytes: number): number {
  return Math.ceil(bytes / blockBytes);
}

/** Yields the last block only if the blob has its digest, so a complete set of blocks is verified. */
export async function* verifiedBlocks(
  blobs: Pick<BlobStore, "body">,
  { digest, location, bytes }: StoredBlob,
): AsyncGenerator<Uint8Array> {
  const digester = createDigester(digestAlgorithm(digest));
  let left = bytes;
  // A small block must not come from Node's pool, whose whole slab it would keep alive.
  const newBlock = (): Buffer => Buffer.allocUnsafeSlow(Math.min(left, blockBytes));
  let block = newBlock();
  let filled = 0;
  for await (const chunk of streamBlobBody(blobs.body(location, { start: 0, end: bytes }))) {
    digester.update(chunk);
    for (let at = 0; at < chunk.length && left > 0;) {
      const part = chunk.subarray(at, at + block.length - filled);
      block.set(part, filled);
      at += part.length;
      filled += part.length;
      left -= part.length;
      if (filled < block.length || left === 0) continue;
      yield block;
      block = newBlock();
      filled = 0;
    }
  }
  if (left > 0 || digester.finish() !== digest) {
    throw new IoError(digestMismatch, `the bytes of blob ${location} do not match ${digest}`);
  }
  yield block;
}
