// A file of the disk cache is named `<worker>-<algorithm>-<hex>-<bytes>-<random>`. It holds the blob's
// blocks, each followed by a CRC-32 of the file's name, the block's index and its bytes.
//
// The last block is written only after the digest was verified, so a file of full size was right when it
// was written. The checksums find whatever a power loss or the disk did to it since, and because a name
// is never reused, a block of another file does not pass either. Nothing needs to be synced.

import { crc32 } from "node:zlib";
import type { Random } from "@sampan/env";
import { type Digest, parseDigest } from "@sampan/oci/model";
import { blockBytes, blockCount } from "./blocks.ts";

export const checksumBytes = 4;

export interface CacheFile {
  readonly name: string;
  readonly worker: number;
  readonly digest: Digest;
  /** The size of the blob. */
  readonly bytes: number;
}

export function newCacheFile(random: Random, of: Omit<CacheFile, "name">): CacheFile {
  const { worker, digest, bytes } = of;
  const id = Buffer.from(random.bytes(8)).toString("hex");
  return { name: `${worker}-${digest.replace(":", "-")}-${bytes}-${id}`, worker, digest, bytes };
}

/** Returns null for a file that is not the cache's. */
export function parseCacheFile(name: string): CacheFile | null {
  const [, worker, algorithm, hex, bytes] =
    /^(\d+)-(\w+)-(\w+)-(\d+)-[0-9a-f]{16}$/.exec(name) ?? [];
  const digest = parseDigest(`${algorithm}:${hex}`);
  return digest.ok
    ? { name, worker: Number(worker), digest: digest.value, bytes: Number(bytes) }
    : null;
}

export function fileBytes(blobBytes: number): number {
  return blobBytes + blockCount(blobBytes) * checksumBytes;
}

export function blockPosition(index: number): number {
  return index * (blockBytes + checksumBytes);
}

export function blockChecksum(name: string, index: number, block: Uint8Array): Buffer {
  const checksum = Buffer.alloc(checksumBytes);
  checksum.writeUInt32BE(crc32(block, crc32(`${name}/${index}`)));
  return checksum;
}
