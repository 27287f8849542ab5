// The segments that keys are built from. Each is prefix-free and order-preserving, so keys sort
// field by field and no key is a prefix of another key of the same kind.
//
// A segment is a latin1 string with one character per byte. Concatenating such strings and
// converting the result once is the cheapest way to build a key in V8. Hot path.

import { assert } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";

export type Segment = string & { readonly brand: "Segment" };

const printableAscii = /^[ -~]*$/;

/** UTF-8 text, terminated by a zero byte, which the text must not contain. Sorts by code point. */
export function textSegment(text: string): Segment {
  // Names and tags are always printable ASCII. Other text is encoded as UTF-8.
  if (printableAscii.test(text)) return `${text}\0` as Segment;
  assert(!text.includes("\0"), "a text in a key holds a zero byte");
  return `${Buffer.from(text, "utf8").toString("latin1")}\0` as Segment;
}

// The first byte fixes the length of what follows, which makes the segment prefix-free.
const sha256Byte = "\x01";
const sha512Byte = "\x02";
const hexOffset = "sha256:".length;

/** A push or a deletion builds dozens of keys from a few digests. A full cache starts again. */
const digestSegments = new Map<Digest, Segment>();
const digestSegmentsMax = 256;

/** One byte for the algorithm, then the 32 or 64 bytes of the hash. */
export function digestSegment(digest: Digest): Segment {
  let segment = digestSegments.get(digest);
  if (segment !== undefined) return segment;
  const algorithm = digest.startsWith("sha256:") ? sha256Byte : sha512Byte;
  segment = (algorithm + Buffer.from(digest.slice(hexOffset), "hex").toString("latin1")) as Segment;
  if (digestSegments.size === digestSegmentsMax) digestSegments.clear();
  digestSegments.set(digest, segment);
  return segment;
}

/** Eight bytes, most significant first. */
export function u64Segment(value: bigint): Segment {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(value);
  return bytes.toString("latin1") as Segment;
}

const u64Max = 2n ** 64n - 1n;

/** An integer up to 2^53 - 1, in descending order. */
export function fallingSegment(value: number): Segment {
  return u64Segment(u64Max - BigInt(value));
}

/** Four bytes, most significant first. */
export function u32Segment(value: number): Segment {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes.toString("latin1") as Segment;
}

/** One byte. */
export function u8Segment(value: number): Segment {
  return String.fromCharCode(value) as Segment;
}

/** Reads a key's segments in order. A malformed key fails an assertion. */
export class KeyReader {
  readonly #key: Buffer;
  #offset: number;

  constructor(key: Uint8Array, prefixBytes: number) {
    this.#key = Buffer.from(key.buffer, key.byteOffset, key.byteLength);
    this.#offset = prefixBytes;
  }

  text(): string {
    const end = this.#key.indexOf(0, this.#offset);
    assert(end !== -1, "a key ends inside a text");
    const text = this.#key.toString("utf8", this.#offset, end);
    this.#offset = end + 1;
    return text;
  }

  digest(): Digest {
    const algorithm = this.u8();
    assert(algorithm === 1 || algorithm === 2, "a key holds an unknown digest algorithm");
    const end = this.#offset + (algorithm === 1 ? 32 : 64);
    assert(end <= this.#key.length, "a key ends inside a digest");
    const hex = this.#key.toString("hex", this.#offset, end);
    this.#offset = end;
    return `${algorithm === 1 ? "sha256" : "sha512"}:${hex}` as Digest;
  }

  u8(): number {
    const value = this.#key[this.#offset];
    assert(value !== undefined, "a key ends early");
    this.#offset += 1;
    return value;
  }

  u32(): number {
    const value = this.#key.readUInt32BE(this.#offset);
    this.#offset += 4;
    return value;
  }

  u64(): bigint {
    const value = this.#key.readBigUInt64BE(this.#offset);
    this.#offset += 8;
    return value;
  }

  /** Returns the remaining bytes as a latin1 string, for a key that ends without a terminator. */
  rest(): string {
    const rest = this.#key.toString("latin1", this.#offset);
    this.#offset = this.#key.length;
    return rest;
  }

  /** Reads a `fallingSegment`. */
  falling(): number {
    return Number(u64Max - this.u64());
  }
}
