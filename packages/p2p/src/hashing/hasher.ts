// Contract for hashing the content of blobs, and its implementation on the calling thread. Stores on disk
// use thread-hasher.ts. Stores in memory use this one, so that simulations stay deterministic.

import { createHash, hash } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import {
  type ByteRange,
  type Digest,
  type DigestAlgorithm,
  pieceBytes,
  pieceHashBytes,
} from "@sampan/oci/model";
import { crc32Checksum } from "../pieces/piece-checksum.ts";

/** Bytes past the end of the file count as zeros. */
export interface FileRange extends ByteRange {
  readonly file: FileHandle;
}

/** Until the call settles, a buffer must not be changed or freed, and a file must stay open. */
export type Payload = Uint8Array | FileRange;

/** See pieces/piece-checksum.ts. */
export type ChecksumKind = "sha256" | "crc32";

/** Methods throw the file system's errors. */
export interface Hasher {
  /** Returns the concatenated checksums of the payload's pieces. The last piece may be shorter. */
  checksums(payload: Payload, pieceBytes: number, kind: ChecksumKind): Promise<Uint8Array>;
  digester(algorithm: DigestAlgorithm): AsyncDigester;
}

/** Calls must not overlap. */
export interface AsyncDigester {
  /** A call that fails has no effect. */
  update(payload: Payload): Promise<void>;
  finish(): Digest;
}

/** A piece store, or one of its blobs. */
export interface HasHasher {
  /** Absent if the content is in memory. */
  readonly hasher?: Hasher | undefined;
}

/** Callers pass about this much at once: the call then costs little, and does not delay others for long. */
export const hashRunBytes = 2 * 1024 * 1024;
/** The calling thread hashes this much of a file in one tick, which takes about a millisecond. */
const stepBytes = 1024 * 1024;

export const inlineHasher: Hasher = {
  async checksums(payload, size, kind) {
    const checksums: Uint8Array[] = [];
    for await (const piece of partsOf(payload, size)) {
      checksums.push(kind === "crc32" ? crc32Checksum(piece) : hash("sha256", piece, "buffer"));
    }
    return Buffer.concat(checksums);
  },
  digester(algorithm) {
    let state = createHash(algorithm);
    return {
      async update(payload) {
        const next = state.copy();
        for await (const part of partsOf(payload, stepBytes)) next.update(part);
        state = next;
      },
      finish: () => `${algorithm}:${state.digest("hex")}` as Digest,
    };
  },
};

export function hasherOf({ hasher }: HasHasher): Hasher {
  return hasher ?? inlineHasher;
}

/** Returns the concatenated hashes of consecutive pieces of a blob. */
export function hashPieces(
  blob: HasHasher & { readonly bytes: number },
  pieces: Payload,
): Promise<Uint8Array> {
  return hasherOf(blob).checksums(pieces, pieceBytes(blob.bytes), "sha256");
}

export function piecesPerCall(blobBytes: number): number {
  return Math.ceil(hashRunBytes / pieceBytes(blobBytes));
}

export function checksumAt(checksums: Uint8Array, index: number): Uint8Array {
  return checksums.subarray(index * pieceHashBytes, (index + 1) * pieceHashBytes);
}

/** Yields the payload in parts of `size` bytes. Each is valid until the next. */
export async function* partsOf(payload: Payload, size: number): AsyncGenerator<Uint8Array> {
  if (payload instanceof Uint8Array) {
    for (let at = 0; at < payload.length; at += size) yield payload.subarray(at, at + size);
    return;
  }
  const { file, start, end } = payload;
  const buffer = Buffer.allocUnsafe(Math.min(size, end - start));
  for (let at = start; at < end; at += size) {
    const part = buffer.subarray(0, end - at);
    yield part.fill(0, await readFully(file, part, at));
  }
}

/** Returns the number of bytes read, which is short only at the end of the file. */
export async function readFully(
  file: FileHandle,
  into: Uint8Array,
  position: number,
): Promise<number> {
  let done = 0;
  while (done < into.length) {
    const { bytesRead } = await file.read(into, done, into.length - done, position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return done;
}
