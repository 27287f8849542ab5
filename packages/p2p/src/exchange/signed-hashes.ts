// Stores a blob's piece hashes in the batches that a supernode signed, so that they can be
// forwarded with their signatures.

import type { Digest } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { Signer, Verifier } from "../identity/identity.ts";

export const hashBytes = 32;

export interface HashBatch {
  readonly first: PieceIndex;
  readonly hashes: Uint8Array;
  readonly signature: Uint8Array;
}

/** Returns true if a list of all piece hashes has this hash for the piece. */
export function isListed(hashes: Uint8Array, piece: PieceIndex, hash: Uint8Array): boolean {
  return Buffer.compare(hashes.subarray(piece * hashBytes, (piece + 1) * hashBytes), hash) === 0;
}

interface Blob {
  readonly digest: Digest;
  readonly bytes: number;
  readonly pieces: number;
}

export class SignedHashes {
  /** The stored batches, oldest first. */
  readonly all: HashBatch[] = [];
  readonly #blob: Blob;
  readonly #verifier: Verifier;
  readonly #batches: (HashBatch | undefined)[];

  constructor(blob: Blob, verifier: Verifier) {
    this.#blob = blob;
    this.#verifier = verifier;
    this.#batches = new Array<HashBatch | undefined>(blob.pieces);
  }

  /** Returns the batch that contains this piece's hash, or null if it has not arrived. */
  batch(piece: PieceIndex): HashBatch | null {
    return this.#batches[piece] ?? null;
  }

  /**
   * Like `batch`, for sending. Peers reject the signature of a replaced key, so a supernode signs such a
   * batch again. An agent returns null, and its peer then asks a supernode.
   */
  currentBatch(piece: PieceIndex, signer: Signer | null): HashBatch | null {
    const batch = this.batch(piece);
    if (batch === null) return null;
    const signed = { ...this.#blob, ...batch };
    if (!this.#verifier.isOutdated?.(signed, batch.signature)) return batch;
    return signer && Object.assign(batch, { signature: signer.hashes(signed) });
  }

  /** Returns null if the signed hash has not arrived. */
  matches(piece: PieceIndex, hash: Uint8Array): boolean | null {
    const batch = this.#batches[piece];
    if (batch === undefined) return null;
    const start = (piece - batch.first) * hashBytes;
    return Buffer.compare(batch.hashes.subarray(start, start + hashBytes), hash) === 0;
  }

  /**
   * Verifies a batch from a peer and stores a copy. A batch with no new hashes is not verified.
   * Returns false if the batch is malformed or its signature is invalid.
   */
  add(batch: HashBatch): boolean {
    const { first, hashes, signature } = batch;
    const count = hashes.byteLength / hashBytes;
    if (count < 1 || !Number.isInteger(count) || first + count > this.#blob.pieces) return false;
    if (!this.#lacks(first, count)) return true;
    const { digest, bytes } = this.#blob;
    if (!this.#verifier.hashes({ digest, bytes, first, hashes }, signature)) return false;
    this.store({ first, hashes: hashes.slice(), signature: signature.slice() });
    return true;
  }

  /** Stores a batch without verifying it, such as one that this node signed. */
  store(batch: HashBatch): void {
    const count = batch.hashes.byteLength / hashBytes;
    this.all.push(batch);
    for (let piece = batch.first; piece < batch.first + count; piece++) {
      this.#batches[piece] ??= batch;
    }
  }

  #lacks(first: PieceIndex, count: number): boolean {
    for (let piece = first; piece < first + count; piece++) {
      if (this.#batches[piece] === undefined) return true;
    }
    return false;
  }
}
