// Tracks which stored pieces may be shared, and their signed hashes. An agent withholds a piece
// from the source until a signed hash or the whole digest confirms it.

import { IoError } from "@sampan/env";
import { pieceCount } from "@sampan/oci/model";
import { type PieceIndex, PieceSet } from "../core/index.ts";
import type { Signer, Verifier } from "../identity/identity.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import { hashesMax } from "../wire/codec.ts";
import { type HashBatch, hashBytes, SignedHashes } from "./signed-hashes.ts";

export class PieceVerifier {
  readonly #held: HeldBlob;
  readonly #signer: Signer | null;
  readonly #newSigned: () => SignedHashes;
  #signed: SignedHashes;
  /** Pieces that are stored but may not be shared yet. */
  readonly #withheld: PieceSet;

  constructor(
    held: HeldBlob,
    shared: boolean,
    keys: { verifier: Verifier; signer: Signer | null },
  ) {
    const { digest, bytes } = held;
    this.#held = held;
    this.#signer = keys.signer;
    this.#newSigned = () =>
      new SignedHashes({ digest, bytes, pieces: pieceCount(bytes) }, keys.verifier);
    this.#signed = this.#newSigned();
    this.#withheld = new PieceSet(held.have.length);
    if (!shared) this.#withholdAll();
  }

  /** The array grows, until `distrust` replaces it. */
  get batches(): readonly HashBatch[] {
    return this.#signed.all;
  }

  /** Drops the signed hashes, and withholds the stored pieces until new ones confirm them. */
  distrust(): void {
    this.#signed = this.#newSigned();
    this.#withholdAll();
  }

  #withholdAll(): void {
    // A piece stored without a hash came from a supernode and was never withheld.
    for (const piece of this.#held.have)
      if (this.#held.hash(piece) !== null) this.#withheld.add(piece);
  }

  mayShare(piece: PieceIndex): boolean {
    return this.#held.have.has(piece) && !this.#withheld.has(piece);
  }

  /** Returns the pieces that may be shared now. */
  shareable(): PieceSet {
    const pieces = this.#held.have.copy();
    for (const piece of this.#withheld) pieces.delete(piece);
    return pieces;
  }

  /** Stored pieces that are waiting for a signed hash. */
  get withheld(): PieceSet {
    return this.#withheld;
  }

  withhold(piece: PieceIndex): void {
    this.#withheld.add(piece);
  }

  release(piece: PieceIndex): void {
    this.#withheld.delete(piece);
  }

  /** Releases and returns all withheld pieces, after the digest is verified. */
  releaseAll(): readonly PieceIndex[] {
    const free = [...this.#withheld];
    for (const piece of free) this.#withheld.delete(piece);
    return free;
  }

  /** Releases and returns the pieces that signed hashes confirm. Returns null on a mismatch. */
  confirmed(): readonly PieceIndex[] | null {
    const free: PieceIndex[] = [];
    for (const piece of this.#withheld) {
      const hash = this.#held.hash(piece);
      const matches = hash === null ? null : this.#signed.matches(piece, hash);
      if (matches === false) return null;
      if (matches === true) free.push(piece);
    }
    for (const piece of free) this.#withheld.delete(piece);
    return free;
  }

  /** Returns true if the piece's signed hash has arrived. */
  hasHash(piece: PieceIndex): boolean {
    return this.#signed.batch(piece) !== null;
  }

  /** Returns null if the signed hash has not arrived. */
  matches(piece: PieceIndex, hash: Uint8Array): boolean | null {
    return this.#signed.matches(piece, hash);
  }

  /** Returns true if the piece may be shared. Throws IoError `corrupt` if its signed hash differs. */
  checkSource(piece: PieceIndex, hash: Uint8Array): boolean {
    const matches = this.#signer !== null || this.matches(piece, hash);
    if (matches !== false) return matches === true;
    throw new IoError("corrupt", `piece ${piece} from upstream does not match its signed hash`);
  }

  /** Returns false if the batch is forged. */
  add(batch: HashBatch): boolean {
    return this.#signed.add(batch);
  }

  /**
   * Returns the signed batch that covers a piece, or null. A supernode signs on first use and
   * includes the unsigned hashes on both sides, so the order of requests does not matter.
   */
  batch(piece: PieceIndex): HashBatch | null {
    return this.#signed.currentBatch(piece, this.#signer) ?? this.#sign(piece);
  }

  #unsignedHash(piece: PieceIndex): Uint8Array | null {
    return this.mayShare(piece) && !this.hasHash(piece) ? this.#held.hash(piece) : null;
  }

  #sign(wanted: PieceIndex): HashBatch | null {
    if (this.#signer === null || this.#unsignedHash(wanted) === null) return null;
    // Batches end at multiples of the limit, so that a long list needs as few as possible.
    const firstMin = wanted - (wanted % hashesMax);
    let first = wanted;
    while (first > firstMin && this.#unsignedHash(first - 1) !== null) first--;
    const run: Uint8Array[] = [];
    for (let piece = first; piece < firstMin + hashesMax; piece++) {
      const hash = this.#unsignedHash(piece);
      if (hash === null) break;
      run.push(hash);
    }
    const hashes = new Uint8Array(run.length * hashBytes);
    run.forEach((hash, index) => {
      hashes.set(hash, index * hashBytes);
    });
    const { digest, bytes } = this.#held;
    const signature = this.#signer.hashes({ digest, bytes, first, hashes });
    const batch = { first, hashes, signature };
    this.#signed.store(batch);
    return batch;
  }
}
