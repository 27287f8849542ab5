// A response that runs to the end of its file and serves several reads in turn. An origin checks a
// signature only when a request arrives, so an open response outlives its URL.

import { type Clock, IoError, type Timer } from "@sampan/env";
import type { FileRange } from "./file-source.ts";

export interface OpenResponseOptions {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The part of the file that `chunks` holds. */
  readonly range: FileRange;
  /** The response is closed after this long without a read. */
  readonly idleMs: number;
  /** Aborts the request. */
  readonly onClose: () => void;
}

/** A read within this many bytes of a file's start leaves them for the next read. */
export const peekBytesMax = 4 * 1024;

export class OpenResponse {
  /** The offset at which the latest read ends. */
  claimedEnd: number | null;
  readonly #clock: Clock;
  readonly #options: OpenResponseOptions;
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** Chunks from `#position` on that have arrived already. */
  readonly #unread: Uint8Array[] = [];
  /** Lowest offset first. */
  readonly #waiting: { readonly start: number; readonly wake: () => void }[] = [];
  #position: number;
  /** The offset at which the current read ends. */
  #activeEnd = 0;
  /** Null during a read. */
  #idle: Timer | null = null;
  #isRetired = false;
  #isClosed = false;

  constructor(clock: Clock, options: OpenResponseOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#chunks = options.chunks[Symbol.asyncIterator]();
    this.#position = options.range.start;
    this.claimedEnd = options.range.start;
    this.#release();
  }

  /** The offset at which a read can begin at once, or null if the response is in use. */
  get idleAt(): number | null {
    return this.#idle === null ? null : this.#position;
  }

  /** Waits for the earlier reads. Returns null if the response has ended or passed the range. */
  async read(range: FileRange, signal: AbortSignal): Promise<AsyncIterable<Uint8Array> | null> {
    signal.throwIfAborted();
    if (this.#isClosed || range.start < Math.max(this.#position, this.#activeEnd)) return null;
    this.claimedEnd = range.end;
    const close = (): void => this.close();
    signal.addEventListener("abort", close, { once: true });
    const release = (): void => {
      signal.removeEventListener("abort", close);
      this.#release();
    };
    if (this.#idle === null) {
      await new Promise<void>((wake) => {
        this.#waiting.push({ start: range.start, wake });
        this.#waiting.sort((a, b) => a.start - b.start);
      });
    }
    this.#idle?.cancel();
    this.#idle = null;
    this.#activeEnd = range.end ?? Number.POSITIVE_INFINITY;
    if (!this.#isClosed && range.start >= this.#position) return this.#stream(range, release);
    release();
    return null;
  }

  /** Closes the response as soon as no read uses it. */
  retire(): void {
    this.#isRetired = true;
    if (this.#idle !== null) this.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#idle?.cancel();
    this.#idle = null;
    this.#options.onClose();
    this.#chunks.return?.().catch(() => undefined);
    for (const { wake } of this.#waiting.splice(0)) wake();
  }

  async *#stream({ start, end }: FileRange, release: () => void): AsyncGenerator<Uint8Array> {
    const fileEnd = this.#options.range.end;
    const isPeek = end !== null && end !== fileEnd && end <= peekBytesMax;
    const peeked: Uint8Array[] = [];
    const before = this.#position;
    try {
      while (this.#position !== end) {
        const chunk: Uint8Array | undefined =
          this.#unread.shift() ?? (await this.#chunks.next()).value;
        if (chunk === undefined) {
          if (end === null && !this.#isClosed) return;
          throw new IoError("interrupted", `the response ended at byte ${this.#position}`);
        }
        const at = this.#position;
        const part = end === null ? chunk : chunk.subarray(0, end - at);
        if (part.length < chunk.length) this.#unread.unshift(chunk.subarray(part.length));
        // The reader may free the chunk.
        if (isPeek) peeked.push(Buffer.from(part));
        this.#position += part.length;
        if (this.#position > start) yield part.subarray(Math.max(start - at, 0));
      }
    } finally {
      // A connection is reused only if its response was read to the end.
      if (this.#position === fileEnd) await this.#chunks.next().catch(() => undefined);
      if (this.#position !== end || end === fileEnd) this.close();
      else if (isPeek) {
        this.#unread.unshift(...peeked);
        this.#position = before;
      }
      release();
    }
  }

  #release(): void {
    this.#activeEnd = 0;
    const next = this.#waiting.shift();
    if (next !== undefined) next.wake();
    else if (this.#isRetired || this.#isClosed) this.close();
    else this.#idle = this.#clock.timer(this.#options.idleMs, () => this.close());
  }
}
