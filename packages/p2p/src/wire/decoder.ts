// Decodes messages from a byte stream that arrives in chunks of any size. Piece data is not copied,
// so a `data` frame that spans several chunks becomes several messages. Other frames are buffered
// only if they span chunks. This is a hot path.

import { assert } from "@sampan/env";
import { bodyBytesMax, dataFieldsBytes, decode, headBytes, typeOf } from "./codec.ts";
import { FrameError } from "./fields.ts";
import { largeDataBytesMax, type Message, type MessageOf, type MessageType } from "./messages.ts";

const nothing = Buffer.alloc(0);

export interface DecoderOptions {
  /** If set, other message types are rejected before their body is read. */
  readonly only?: ReadonlySet<MessageType>;
}

export class Decoder {
  readonly #only: ReadonlySet<MessageType> | null;
  #chunk: Buffer = nothing;
  #at = 0;
  /** The start of a field or frame that continues in the next chunk. */
  #held: Buffer = nothing;
  #heldBytes = 0;
  /** The type of the frame whose header has been read. */
  #type: MessageType | null = null;
  #bodyBytes = 0;
  /** The fields of the current `data` frame. The offset advances with each part. */
  #data: Omit<MessageOf<"data">, "content"> | null = null;

  constructor(options: DecoderOptions = {}) {
    this.#only = options.only ?? null;
  }

  /** Adds a chunk. Call it only after `next` has returned null for the previous one. */
  push(chunk: Buffer): void {
    assert(this.#at === this.#chunk.length, "the previous chunk has not been consumed");
    this.#chunk = chunk;
    this.#at = 0;
  }

  /** Copies the unread bytes, so that the caller can reuse the chunk before calling `next`. */
  keep(): void {
    this.#chunk = Buffer.from(this.#chunk.subarray(this.#at));
    this.#at = 0;
  }

  /** Returns null if more data is needed. After a FrameError, the decoder is unusable. */
  next(): Message | null {
    const message = this.#next();
    // Each of a supernode's idle links would otherwise retain its last chunk.
    if (message === null && this.#at === this.#chunk.length) this.push(nothing);
    return message;
  }

  #next(): Message | null {
    if (this.#type === null && !this.#readHead()) return null;
    if (this.#type === "data") return this.#nextData();
    const body = this.#take(this.#bodyBytes);
    if (body === null || this.#type === null) return null;
    const type = this.#type;
    this.#type = null;
    return decode(type, body);
  }

  #readHead(): boolean {
    const head = this.#take(headBytes);
    if (head === null) return false;
    const type = typeOf(head[headBytes - 1] ?? 0);
    if (this.#only?.has(type) === false)
      throw new FrameError(`${type} message is not allowed here`);
    this.#bodyBytes = head.readUInt32BE(0) - 1;
    const least = type === "data" ? dataFieldsBytes + 1 : 0;
    const most = type === "data" ? dataFieldsBytes + largeDataBytesMax : bodyBytesMax(type);
    if (this.#bodyBytes < least || this.#bodyBytes > most) {
      throw new FrameError(`invalid length for ${type} message: ${this.#bodyBytes} bytes`);
    }
    this.#type = type;
    return true;
  }

  #nextData(): Message | null {
    if (this.#data === null) {
      const fields = this.#take(dataFieldsBytes);
      if (fields === null) return null;
      this.#bodyBytes -= dataFieldsBytes;
      this.#data = {
        type: "data",
        channel: fields.readUInt32BE(0),
        piece: fields.readUInt32BE(4),
        offset: fields.readUInt32BE(8),
      };
    }
    const start = this.#at;
    const end = Math.min(start + this.#bodyBytes, this.#chunk.length);
    if (start === end) return null;
    const { channel, piece, offset } = this.#data;
    this.#at = end;
    this.#bodyBytes -= end - start;
    const over = this.#bodyBytes === 0;
    if (over) this.#type = null;
    this.#data = over ? null : { type: "data", channel, piece, offset: offset + end - start };
    return { type: "data", channel, piece, offset, content: this.#chunk.subarray(start, end) };
  }

  /** Returns the next `count` bytes in one buffer, or null until they have arrived. */
  #take(count: number): Buffer | null {
    const available = this.#chunk.length - this.#at;
    if (this.#heldBytes === 0 && available >= count) {
      this.#at += count;
      return this.#chunk.subarray(this.#at - count, this.#at);
    }
    this.#hold(Math.min(count - this.#heldBytes, available), count);
    if (this.#heldBytes < count) return null;
    const whole = this.#held.subarray(0, count);
    this.#held = nothing;
    this.#heldBytes = 0;
    return whole;
  }

  /** The buffer grows by doubling, so a large declared length alone allocates little. */
  #hold(bytes: number, count: number): void {
    const needed = this.#heldBytes + bytes;
    if (needed > this.#held.length) {
      const room = Math.min(Math.max(needed, this.#held.length * 2), count);
      const grown = Buffer.allocUnsafe(room);
      this.#held.copy(grown, 0, 0, this.#heldBytes);
      this.#held = grown;
    }
    this.#chunk.copy(this.#held, this.#heldBytes, this.#at, this.#at + bytes);
    this.#at += bytes;
    this.#heldBytes = needed;
  }
}
