// Copies a layer into buffers that can be transferred to a worker thread.

import { Readable } from "node:stream";

const messageBytes = 512 * 1024;

export type LayerStream = AsyncIterable<Uint8Array>;
/** A layer as stored: gzip, zstd or plain tar. With a function, it can be read more than once. */
export type LayerSource = LayerStream | (() => LayerStream | Promise<LayerStream>);

export class ChunkSource {
  readonly #source: LayerSource;
  #stream: LayerStream | null = null;
  #chunks: AsyncIterator<Uint8Array> | null = null;
  #pending: Uint8Array = new Uint8Array(0);
  #isClosed = false;

  constructor(source: LayerSource) {
    this.#source = source;
    if (typeof source !== "function") this.#attach(source);
  }

  get canReopen(): boolean {
    return typeof this.#source === "function";
  }

  /** Returns no bytes at the end of the layer. */
  async read(fromStart: boolean): Promise<Uint8Array<ArrayBuffer>> {
    if (fromStart && typeof this.#source === "function") {
      this.#attach(await this.#source());
      if (this.#isClosed) this.close();
    }
    const buffer = Buffer.allocUnsafeSlow(messageBytes);
    let length = 0;
    while (length < messageBytes && this.#chunks !== null) {
      if (this.#pending.length === 0) {
        const next = await this.#chunks.next();
        if (next.done) break;
        this.#pending = next.value;
      }
      const part = this.#pending.subarray(0, messageBytes - length);
      buffer.set(part, length);
      length += part.length;
      this.#pending = this.#pending.subarray(part.length);
    }
    return buffer.subarray(0, length);
  }

  /** Does not wait, because a stalled stream answers only after its pending read. */
  close(): void {
    this.#isClosed = true;
    if (this.#stream instanceof Readable) this.#stream.destroy();
    this.#chunks?.return?.().catch(() => {});
    this.#chunks = null;
  }

  #attach(stream: LayerStream): void {
    // A stream may fail before its first read, which then reports the error.
    if (stream instanceof Readable) stream.on("error", () => {});
    this.#stream = stream;
    this.#chunks = stream[Symbol.asyncIterator]();
  }
}
