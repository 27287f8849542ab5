// hot path
// gRPC's messages on an HTTP/2 stream (grpc/doc/PROTOCOL-HTTP2.md):
//
//   message   compressed (u8) | length (u32, big-endian) | bytes

import type { Readable, Writable } from "node:stream";
import { promisify } from "node:util";
import { gunzip, inflate } from "node:zlib";
import { errorCode } from "@sampan/env";
import type { Message } from "../proto/codec.ts";
import { recycleBuffers } from "../proto/spare-buffers.ts";
import { WireWriter } from "../proto/writer.ts";
import { CallRefused, FieldRefused } from "./handlers.ts";
import type { LargeRequests } from "./large-requests.ts";

/** Clients do not limit what they send. This limit stops a bad length from exhausting memory. */
export const messageBytesMax = 256 * 2 ** 20;
/** While the handler is not waiting for a request, the stream is paused at this many unread bytes. */
const unreadBytesMax = 64 * 1024;
/** The same for a handler that takes several messages at once. It also limits how much that is. */
const severalBytesMax = 2 ** 20;
/** A client may send this much ahead anyway, so it is no use to make a shorter message wait. */
const largeBytesMin = 2 ** 20;
const prefixBytes = 5;

const decompressors = new Map([
  ["gzip", promisify(gunzip)],
  ["deflate", promisify(inflate)],
]);
export const acceptedEncodings = ["identity", ...decompressors.keys()].join(",");

/** Encodes an uncompressed message with its prefix. See `WireWriter` for `parts` and `spent`. */
export function encodeFramed(
  message: Message<unknown>,
  value: object,
  parts?: Uint8Array[],
  spent?: Buffer[],
): Buffer {
  const writer = new WireWriter(parts, spent);
  message.write(writer, value);
  writer.uint32BigEndian(writer.length);
  writer.varint32(0);
  return writer.finish();
}

/** Returns false if the receiver must read before more is written. Long values are not copied. */
export function writeFramed(stream: Writable, message: Message<unknown>, value: object): boolean {
  const parts: Uint8Array[] = [];
  const spent: Buffer[] = [];
  let part: Uint8Array = encodeFramed(message, value, parts, spent);
  for (; parts.length > 0; part = parts.pop() as Uint8Array) stream.write(part);
  if (spent.length === 0) return stream.write(part);
  // An HTTP/2 stream calls back once the socket has the bytes. After a failure, it may still read them.
  return stream.write(part, (error) => {
    if (error == null && !stream.destroyed) recycleBuffers(spent);
  });
}

type Step = IteratorResult<unknown, undefined>;

export interface Intake {
  /** Without it, no message waits for memory. */
  readonly large?: LargeRequests;
  /** A stream's message holds its memory until the next one is asked for, and any other until `close`. */
  readonly streams: boolean;
}

interface Reader {
  readonly resolve: (step: Step | Promise<Step>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The decoded requests of one call, for one reader. It is not a generator, because that costs several
 * promises for each request. A bad message rejects with `CallRefused`.
 */
export class IncomingMessages implements AsyncIterableIterator<unknown> {
  readonly #stream: Readable;
  readonly #message: Message<unknown>;
  readonly #encoding: string;
  readonly #unreadBytesMax: number;
  readonly #intake: Intake | undefined;
  /** The memory for the current message, if that is large. */
  #room: { isGranted: boolean; readonly leave: () => void } | null = null;
  #leaveExpanded: (() => void) | null = null;
  #chunks: Buffer[] = [];
  /** The number of bytes of the first chunk that have been read. */
  #offset = 0;
  #unreadBytes = 0;
  #state: "open" | "ended" | "closed" = "open";
  #reader: Reader | null = null;

  /** `encoding` is the call's `grpc-encoding` header. */
  constructor(stream: Readable, message: Message<unknown>, encoding: string, intake?: Intake) {
    this.#intake = intake;
    this.#stream = stream;
    this.#message = message;
    this.#encoding = encoding;
    this.#unreadBytesMax = message.decodeSeveral === undefined ? unreadBytesMax : severalBytesMax;
    stream.on("data", (chunk: Buffer) => this.#add(chunk));
    if (message.decodeSeveral !== undefined) this.#takeChunksDirectly();
    stream.on("end", () => {
      if (this.#state === "open") this.#state = "ended";
      this.#serve();
    });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Step> {
    if (this.#intake?.streams === true) this.#leaveRoom();
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject };
      this.#serve();
    });
  }

  /** See `Call.keepRoom`. */
  keepRoom(): (() => void) | null {
    const room = this.#room;
    const leaveExpanded = this.#leaveExpanded;
    if (room === null && leaveExpanded === null) return null;
    this.#room = null;
    this.#leaveExpanded = null;
    return () => {
      room?.leave();
      leaveExpanded?.();
    };
  }

  /** Fails all further reads, and discards what the client still sends. */
  close(): void {
    this.#state = "closed";
    this.#leaveRoom();
    this.#chunks = [];
    this.#serve();
    this.#stream.resume();
  }

  /**
   * client-go often sends each request in its own HTTP/2 frame. For each, a flowing stream would schedule
   * a tick and ask its source for more, although the source goes on until `push` returns false.
   */
  #takeChunksDirectly(): void {
    const stream = this.#stream;
    const push = stream.push.bind(stream);
    // A pause stops HTTP/2's window updates, and only a new read restarts them. This ends the last one.
    stream.on("pause", () => push(Buffer.alloc(0)));
    stream.push = (chunk: Buffer | null) => {
      if (chunk === null || stream.readableFlowing !== true || stream.readableLength > 0)
        return push(chunk);
      this.#add(chunk);
      return true;
    };
  }

  #add(chunk: Buffer): void {
    if (this.#state === "closed") return;
    this.#chunks.push(chunk);
    this.#unreadBytes += chunk.length;
    if (this.#reader !== null) this.#serve();
    if (this.#reader === null && this.#unreadBytes >= this.#unreadBytesMax) this.#stream.pause();
  }

  #serve(): void {
    const reader = this.#reader;
    if (reader === null) return;
    try {
      const step = this.#step();
      if (step === null) {
        if (this.#room?.isGranted === false) this.#stream.pause();
        else if (this.#stream.isPaused()) this.#stream.resume();
        return;
      }
      reader.resolve(step);
    } catch (error) {
      reader.reject(error);
    }
    this.#reader = null;
  }

  /** Returns null if the next message has not arrived in full. */
  #step(): Step | Promise<Step> | null {
    if (this.#state === "closed") throw new Error("the call has ended");
    const length = this.#contiguous(prefixBytes)?.readUInt32BE(this.#offset + 1) ?? 0;
    if (length > largeBytesMin && !this.#hasRoom(length)) return null;
    const chunk = this.#contiguous(prefixBytes + length);
    if (chunk === null) {
      if (this.#state === "open") return null;
      if (this.#unreadBytes === 0) return { done: true, value: undefined };
      throw new CallRefused("invalid-argument", "the last message of the call is cut short");
    }
    const isCompressed = chunk[this.#offset] === 1;
    const { decodeSeveral } = this.#message;
    if (decodeSeveral !== undefined && !isCompressed) {
      const joined = this.#contiguous(Math.min(this.#unreadBytes, severalBytesMax)) ?? chunk;
      return { done: false, value: decodeSeveral(joined, this.#takeSeveral(joined)) };
    }
    const end = this.#offset + prefixBytes + length;
    const bytes = chunk.subarray(end - length, end);
    this.#consume(chunk, end);
    if (!isCompressed || this.#encoding === "identity") return this.#decode(bytes);
    return this.#decompress(bytes).then((plain) => this.#decode(plain));
  }

  /** A message that proves to be large starts again in its turn. */
  async #decompress(bytes: Buffer): Promise<Buffer> {
    const whole = async () => {
      if (this.#state === "closed") throw new Error("the call has ended");
      const plain = await decompress(this.#encoding, bytes, this.#bytesMax);
      if (plain === null) throw tooLarge(this.#bytesMax);
      return plain;
    };
    const large = this.#intake?.large;
    if (large === undefined) return whole();
    const short = await decompress(this.#encoding, bytes, largeBytesMin);
    if (short !== null) return short;
    const { plain, leave } = await large.expand(whole);
    this.#leaveExpanded = leave;
    if (this.#state === "closed") this.#leaveRoom();
    return plain;
  }

  get #bytesMax(): number {
    return Math.min(messageBytesMax, this.#intake?.large?.bytesMax ?? messageBytesMax);
  }

  #hasRoom(length: number): boolean {
    if (length > this.#bytesMax) throw tooLarge(this.#bytesMax);
    const large = this.#intake?.large;
    if (large === undefined) return true;
    this.#room ??= { isGranted: false, leave: large.enter(length, () => this.#readOn()) };
    return this.#room.isGranted;
  }

  #readOn(): void {
    if (this.#room !== null) this.#room.isGranted = true;
    this.#serve();
  }

  #leaveRoom(): void {
    this.keepRoom()?.();
  }

  /** Takes the uncompressed messages that are next in the first chunk, and returns their bounds. */
  #takeSeveral(chunk: Buffer): number[] {
    const bounds: number[] = [];
    const limit = Math.min(chunk.length, this.#offset + severalBytesMax);
    let start = this.#offset;
    while (start + prefixBytes <= limit && chunk[start] !== 1) {
      const end = start + prefixBytes + chunk.readUInt32BE(start + 1);
      if (end > limit && bounds.length > 0) break;
      bounds.push(start + prefixBytes, end);
      start = end;
    }
    this.#consume(chunk, start);
    return bounds;
  }

  /** Marks the first chunk as read up to `end`. */
  #consume(chunk: Buffer, end: number): void {
    this.#unreadBytes -= end - this.#offset;
    this.#offset = end === chunk.length ? 0 : end;
    if (this.#unreadBytes === 0) this.#chunks = [];
    else if (end === chunk.length) this.#chunks.shift();
  }

  /** Returns the first chunk, joined with the others if it has fewer than `count` unread bytes. */
  #contiguous(count: number): Buffer | null {
    const first = this.#chunks[0];
    if (first === undefined || this.#unreadBytes < count) return null;
    if (first.length - this.#offset >= count) return first;
    this.#chunks[0] = first.subarray(this.#offset);
    const joined = Buffer.concat(this.#chunks);
    this.#chunks = [joined];
    this.#offset = 0;
    return joined;
  }

  #decode(bytes: Buffer): Step {
    const decoded = this.#message.decode(bytes);
    if (decoded.ok) return { done: false, value: decoded.value };
    const { code, text } = decoded.error;
    if (code === "unsupported-field") throw new FieldRefused(text);
    throw new CallRefused("invalid-argument", text);
  }
}

/** Returns null if the result is longer than `bytesMax`. */
async function decompress(
  encoding: string,
  bytes: Buffer,
  bytesMax: number,
): Promise<Buffer | null> {
  const decompressor = decompressors.get(encoding);
  if (decompressor === undefined) {
    const reason = `the compression "${encoding}" is not supported: use one of ${acceptedEncodings}`;
    throw new CallRefused("unimplemented", reason);
  }
  try {
    return await decompressor(bytes, { maxOutputLength: bytesMax });
  } catch (error) {
    if (errorCode(error) === "ERR_BUFFER_TOO_LARGE") return null;
    throw new CallRefused("invalid-argument", `the message is not valid ${encoding} data`);
  }
}

function tooLarge(bytesMax: number): CallRefused {
  return new CallRefused("resource-exhausted", `a message is larger than ${bytesMax} bytes`);
}
