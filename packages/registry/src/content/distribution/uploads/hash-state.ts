// The running hash of one stream, in the main thread or a worker. Hot path.

import { createHash, type Hash } from "node:crypto";

export class HashState {
  readonly #algorithm: string;
  readonly #pieceBytes: number;
  #hash: Hash;
  #filledBytes = 0;
  #earlierHex = "";

  /** Each piece of `pieceBytes` gets its own hash. It is Infinity for a digest. */
  constructor(algorithm: string, pieceBytes: number) {
    this.#algorithm = algorithm;
    this.#pieceBytes = pieceBytes;
    this.#hash = createHash(algorithm);
  }

  update(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#filledBytes === this.#pieceBytes) {
        this.#earlierHex += this.#hash.digest("hex");
        this.#hash = createHash(this.#algorithm);
        this.#filledBytes = 0;
      }
      const part = chunk.subarray(at, at + this.#pieceBytes - this.#filledBytes);
      this.#hash.update(part);
      this.#filledBytes += part.length;
      at += part.length;
    }
  }

  /** Returns the concatenated hashes in hex. */
  finish(): string {
    return this.#earlierHex + this.#hash.digest("hex");
  }
}
