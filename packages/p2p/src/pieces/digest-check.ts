// Computes a blob's digest from its stored pieces, in order, while or after they arrive.

import { createHash, type Hash } from "node:crypto";
import { IoError } from "@sampan/env";
import {
  type Digest,
  digestAlgorithm,
  digestHex,
  pieceIndexAt,
  pieceRange,
} from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";

/** Bytes hashed per event-loop tick, which takes about a millisecond. */
const sliceBytes = 1024 * 1024;

export interface DigestSource {
  readonly digest: Digest;
  readonly bytes: number;
  has(piece: PieceIndex): boolean;
  /** Reads bytes that are stored and have been checked. */
  read(into: Uint8Array, position: number): Promise<void>;
}

export class DigestCheck {
  readonly #source: DigestSource;
  readonly #hash: Hash;
  #hashedBytes = 0;
  #buffer: Buffer | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  #matches: boolean | null = null;

  constructor(source: DigestSource) {
    this.#source = source;
    this.#hash = createHash(digestAlgorithm(source.digest));
  }

  /** Hashes stored bytes from memory, if they come next. */
  take(content: Uint8Array, position: number): void {
    if (position !== this.#hashedBytes) return;
    this.#hash.update(content);
    this.#hashedBytes += content.byteLength;
  }

  /** Hashes up to the first missing piece. A failed read is repeated by the next call. */
  advance(): void {
    void this.#enqueue();
  }

  /** Returns whether the digest matches. Throws `corrupt` if bytes are missing; a retry resumes. */
  async matches(): Promise<boolean> {
    const { digest, bytes } = this.#source;
    await this.#enqueue();
    if (this.#hashedBytes < bytes) {
      throw new IoError("corrupt", `cannot verify ${digest}: pieces are missing`);
    }
    this.#matches ??= this.#hash.digest("hex") === digestHex(digest);
    return this.#matches;
  }

  #enqueue(): Promise<void> {
    const done = this.#queue.then(() => this.#hashStored());
    this.#queue = done.catch(() => undefined);
    return done;
  }

  async #hashStored(): Promise<void> {
    const { bytes } = this.#source;
    while (this.#hashedBytes < bytes) {
      const start = this.#hashedBytes;
      let end = start;
      const endMax = Math.min(start + sliceBytes, bytes);
      for (
        let piece = pieceIndexAt(bytes, start);
        end < endMax && this.#source.has(piece);
        piece++
      ) {
        end = Math.min(pieceRange(bytes, piece).end, endMax);
      }
      if (end === start) return;
      this.#buffer ??= Buffer.allocUnsafe(Math.min(sliceBytes, bytes));
      const slice = this.#buffer.subarray(0, end - start);
      await this.#source.read(slice, start);
      this.take(slice, start);
    }
    this.#buffer = null;
  }
}
