// The running hash of one stream, in the main thread or a worker. It is JavaScript for the same reason as
// hash-worker.mjs. Hot path.

import { createHash } from "node:crypto";

export class HashState {
  #algorithm;
  #pieceBytes;
  #hash;
  #filledBytes = 0;
  #earlierHex = "";

  /**
   * @param {string} algorithm
   * @param {number} pieceBytes Each piece of this size gets its own hash. Infinity for a digest.
   */
  constructor(algorithm, pieceBytes) {
    this.#algorithm = algorithm;
    this.#pieceBytes = pieceBytes;
    this.#hash = createHash(algorithm);
  }

  /** @param {Uint8Array} chunk */
  update(chunk) {
    for (let at = 0; at < chunk.length; ) {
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

  /** @returns {string} The concatenated hashes in hex. */
  finish() {
    return this.#earlierHex + this.#hash.digest("hex");
  }
}
