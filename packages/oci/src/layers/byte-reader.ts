// Reads exact numbers of bytes from a stream of chunks.

export class EndOfStreamError extends Error {
  override readonly name = "EndOfStreamError";
}

export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #buffered: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Buffer>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Returns the next bytes without consuming them, and fewer only at the end of the stream. */
  async peek(length: number): Promise<Buffer> {
    while (this.#buffered.length < length) {
      const next = await this.#chunks.next();
      if (next.done) break;
      const isEmpty = this.#buffered.length === 0;
      this.#buffered = isEmpty ? next.value : Buffer.concat([this.#buffered, next.value]);
    }
    return this.#buffered.subarray(0, length);
  }

  /** Throws if the stream ends first. */
  async read(length: number): Promise<Buffer> {
    const bytes = await this.peek(length);
    if (bytes.length < length) throw new EndOfStreamError("unexpected end of file");
    this.#buffered = this.#buffered.subarray(length);
    return bytes;
  }

  /** Returns at least one byte, without copying. Throws if the stream has ended. */
  async readSome(lengthMax: number): Promise<Buffer> {
    await this.peek(1);
    return await this.read(Math.max(Math.min(lengthMax, this.#buffered.length), 1));
  }

  async *rest(): AsyncGenerator<Buffer> {
    while ((await this.peek(1)).length > 0) yield await this.read(this.#buffered.length);
  }

  async skipRest(): Promise<void> {
    this.#buffered = Buffer.alloc(0);
    while (!(await this.#chunks.next()).done);
  }
}
