// An open cached blob: which pieces are stored, and which were left by an earlier process and are
// still unchecked. This is a hot path.
//
// Crash safety: a piece is recorded with its mark after its bytes are written, so a killed process
// loses only the pieces in flight. A power failure may keep a record but lose the bytes, so each
// recovered piece is checked before its first read.

import { assert, IoError, type Log } from "@sampan/env";
import { type Digest, pieceCount, pieceIndexAt, pieceRange } from "@sampan/oci/model";
import { type PieceIndex, PieceSet } from "../core/index.ts";
import { isFileId } from "../wire/file-id.ts";
import type { Space } from "./backend.ts";
import { DigestCheck } from "./digest-check.ts";
import { checksumMark, isHash, isMarkOf, markBytes } from "./piece-mark.ts";

export class StoredBlob {
  readonly digest: Digest;
  readonly bytes: number;
  readonly have: PieceSet;
  proved: boolean;
  readonly #log: Log;
  readonly #space: Space;
  /** The marks of the pieces in `have`. */
  readonly #marks: Uint8Array;
  /** Pieces from an earlier process that have not been checked yet. */
  readonly #unchecked: PieceSet;
  readonly #writes = new Map<PieceIndex, Promise<void>>();
  readonly #digestCheck: DigestCheck | null;
  #working = 0;
  #closed = false;
  /** True after a digest mismatch. Further reads then fail. */
  #wrong = false;
  #onIdle: (() => void) | null = null;

  constructor(log: Log, space: Space, blob: { readonly digest: Digest; readonly bytes: number }) {
    this.digest = blob.digest;
    this.bytes = blob.bytes;
    this.#log = log;
    this.#space = space;
    this.have = new PieceSet(pieceCount(blob.bytes));
    this.#marks = new Uint8Array(markBytes * this.have.length);
    for (const [piece, mark] of space.found) {
      if (this.have.add(piece)) this.#marks.set(mark, piece * markBytes);
    }
    this.#unchecked = this.have.copy();
    this.proved = space.foundProved && this.have.isFull;
    this.#digestCheck = isFileId(blob.digest) ? null : this.#newDigestCheck();
  }

  read(start: number, end: number, into?: Uint8Array): Promise<Uint8Array> {
    assert(0 <= start && start <= end && end <= this.bytes, "the range must be within the blob");
    return this.#work(async () => {
      const buffer = into?.subarray(0, end - start) ?? Buffer.allocUnsafe(end - start);
      assert(buffer.byteLength === end - start, "the buffer must fit the range");
      await this.#readChecked(buffer, start);
      return buffer;
    });
  }

  hash(piece: PieceIndex): Uint8Array | null {
    const mark = this.#mark(piece);
    return mark !== null && isHash(mark) ? mark : null;
  }

  write(piece: PieceIndex, content: Uint8Array, hash: Uint8Array | null): Promise<void> {
    const { start, end } = pieceRange(this.bytes, piece);
    assert(content.byteLength === end - start, `piece ${piece} must have ${end - start} bytes`);
    assert(hash === null || hash.byteLength === markBytes, "a piece hash must be a SHA-256");
    const isNews = hash !== null && this.hash(piece) === null;
    if (this.have.has(piece) && !isNews) return Promise.resolve();
    const inFlight = this.#writes.get(piece);
    if (inFlight !== undefined) return inFlight;
    const write = this.#work(async () => {
      const mark = hash ?? checksumMark(content);
      await this.#space.write(content, start);
      await this.#space.recordPiece(piece, mark);
      this.#marks.set(mark, piece * markBytes);
      this.have.add(piece);
    }).finally(() => this.#writes.delete(piece));
    this.#writes.set(piece, write);
    return write;
  }

  /** Returns whether the content matches the digest. */
  prove(): Promise<boolean> {
    return this.#work(async () => {
      if (this.proved) return true;
      this.#refuseWrong();
      if (!this.have.isFull) throw this.#missing(this.have.firstMissing());
      // A file has no digest. Its pieces were checked against their signed hashes.
      this.#wrong = this.#digestCheck !== null && !(await this.#digestCheck.verdict());
      if (this.#wrong) return false;
      if (!this.proved) await this.#space.recordVerified();
      this.proved = true;
      return true;
    });
  }

  /** Waits for operations in flight, then closes the blob. */
  async close(): Promise<void> {
    if (this.#working > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    this.#closed = true;
    await this.#space.close();
  }

  async #work<T>(body: () => Promise<T>): Promise<T> {
    if (this.#closed) throw new IoError("forgotten", `${this.digest} is closed`);
    this.#working += 1;
    try {
      return await body();
    } finally {
      this.#working -= 1;
      if (this.#working === 0 && this.#onIdle !== null) {
        // Mark it closed now, before the digest check reads another slice.
        this.#closed = true;
        this.#onIdle();
      }
    }
  }

  #refuseWrong(): void {
    if (this.#wrong)
      throw new IoError("forgotten", `digest mismatch in cached blob ${this.digest}`);
  }

  async #readChecked(into: Uint8Array, position: number): Promise<void> {
    this.#refuseWrong();
    const end = position + into.byteLength;
    for (let at = position; at < end; ) {
      const piece = pieceIndexAt(this.bytes, at);
      await this.#check(piece);
      at = pieceRange(this.bytes, piece).end;
    }
    await this.#space.read(into, position);
  }

  async #check(piece: PieceIndex): Promise<void> {
    const mark = this.#mark(piece);
    if (mark === null) throw this.#missing(piece);
    if (!this.#unchecked.has(piece)) return;
    const { start, end } = pieceRange(this.bytes, piece);
    const content = Buffer.allocUnsafe(end - start);
    await this.#space.read(content, start);
    // Another reader may have checked the piece meanwhile, and it may have been replaced.
    if (!this.#unchecked.delete(piece)) return await this.#check(piece);
    if (isMarkOf(mark, content)) return;
    this.have.delete(piece);
    this.proved = false;
    this.#log.warn("a cached piece is corrupt; it will be downloaded again", {
      digest: this.digest,
      piece,
    });
    throw this.#missing(piece);
  }

  #mark(piece: PieceIndex): Uint8Array | null {
    if (!this.have.has(piece)) return null;
    return this.#marks.subarray(piece * markBytes, (piece + 1) * markBytes);
  }

  #missing(piece: PieceIndex): IoError {
    return new IoError("corrupt", `piece ${piece} of ${this.digest} is missing or corrupt`);
  }

  #newDigestCheck(): DigestCheck {
    return new DigestCheck({
      digest: this.digest,
      bytes: this.bytes,
      readyEnd: (position) => {
        if (this.#closed || this.#onIdle !== null || position >= this.bytes) return position;
        const piece = pieceIndexAt(this.bytes, position);
        return this.have.has(piece) ? pieceRange(this.bytes, piece).end : position;
      },
      read: (into, position) => this.#work(() => this.#readChecked(into, position)),
    });
  }
}
