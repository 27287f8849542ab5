// Converts keys and values to and from command-line text. A key is hexadecimal, or text in which
// `\x00` is a byte and `\\` is a backslash. Values are not escaped, so that they can be piped.

import { isUtf8 } from "node:buffer";
import type { KeyRange } from "@sampan/kv/client";
import { CommandFailure } from "../failure.ts";
import { printable } from "../output.ts";

/** The inverse of `showBytes`. */
export function parseBytes(text: string, { hex = false }: { readonly hex?: boolean }): Buffer {
  if (hex) {
    if (/^([0-9a-f]{2})*$/i.test(text)) return Buffer.from(text, "hex");
    throw new CommandFailure(`invalid hexadecimal ${text}: expected two digits for each byte`, 2);
  }
  // Latin-1 has one character for each byte.
  const unescaped = Buffer.from(text)
    .toString("latin1")
    .replace(/\\(?:\\|x([0-9a-f]{2})?)/gi, (sequence, digits?: string) => {
      if (digits !== undefined) return String.fromCharCode(Number.parseInt(digits, 16));
      if (sequence === "\\\\") return "\\";
      const expected = "\\x must be followed by two hexadecimal digits";
      throw new CommandFailure(`invalid key ${text}: ${expected}`, 2);
    });
  return Buffer.from(unescaped, "latin1");
}

/** Rejects the empty key, which stores do not allow and an unset shell variable produces. */
export function parseKey(text: string, format: { readonly hex?: boolean }): Buffer {
  if (text === "") throw new CommandFailure("the key is empty", 2);
  return parseBytes(text, format);
}

export interface RangeOptions {
  readonly start?: string;
  readonly end?: string;
  readonly hex?: boolean;
}

export function parseRange(prefix: string | undefined, options: RangeOptions): KeyRange {
  const { end, start } = options;
  if (prefix === undefined) {
    return {
      ...(start === undefined ? {} : { start: parseBytes(start, options) }),
      ...(end === undefined ? {} : { end: parseBytes(end, options) }),
    };
  }
  if (start === undefined && end === undefined) return { prefix: parseBytes(prefix, options) };
  throw new CommandFailure("PREFIX cannot be used with --start or --end", 2);
}

/** Takes the text literally; binary values need `hex`. */
export function parseValue(text: string, { hex = false }: { readonly hex?: boolean }): Buffer {
  return hex ? parseBytes(text, { hex }) : Buffer.from(text);
}

/** The inverse of `parseValue`. Returns null if the bytes are not valid UTF-8 and `hex` is off. */
export function valueText(
  value: Uint8Array,
  { hex = false }: { readonly hex?: boolean },
): string | null {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  if (hex) return bytes.toString("hex");
  return isUtf8(bytes) ? bytes.toString("utf8") : null;
}

/** Returns the field of a value in JSON output: `value`, or `hex` if it is not text. */
export function valueJson(value: Uint8Array, format: { readonly hex?: boolean }): object {
  const text = valueText(value, format);
  return text === null ? { hex: valueText(value, { hex: true }) } : { value: text };
}

export function showBytes(bytes: Uint8Array, format: { readonly hex?: boolean }): string {
  const out = Buffer.allocUnsafe(shownBytesMax(bytes, format));
  return out.toString("utf8", 0, writeShown(bytes, out, 0, format));
}

export function shownBytesMax(bytes: Uint8Array, format: { readonly hex?: boolean }): number {
  return bytes.length * (format.hex === true ? 2 : 4);
}

/**
 * Writes the text of `showBytes` as UTF-8, and returns the offset after it. `out` must have room for
 * `shownBytesMax`. Values are large, so this is a hot path.
 */
export function writeShown(
  shown: Uint8Array,
  out: Buffer,
  offset: number,
  { hex = false }: { readonly hex?: boolean },
): number {
  const bytes = Buffer.from(shown.buffer, shown.byteOffset, shown.length);
  if (hex) return offset + out.write(bytes.toString("hex"), offset, "latin1");
  const view = new DataView(out.buffer, out.byteOffset, out.length);
  const { length } = bytes;
  let filled = offset;
  for (let at = 0; at < length;) {
    const byte = bytes[at] ?? 0;
    const next = at + 1 < length ? (bytes[at + 1] ?? 0) : 0;
    // One test of both bytes seldom holds in binary data, so the processor predicts it.
    if ((((byte << 8) | next) & 0xc0c0) === 0xc080) {
      const end = at + sequenceLength(bytes, at);
      if (end > at && isPrintable(bytes, at, end)) {
        while (at < end) out[filled++] = bytes[at++] ?? 0;
        continue;
      }
    }
    view.setUint32(filled, formWords[byte] ?? 0, true);
    filled += formLengths[byte] ?? 0;
    at++;
  }
  return filled;
}

/** How each byte is shown if it is no part of a multibyte character. */
const forms = Array.from({ length: 256 }, (_, byte) => {
  if (byte < 0x20 || byte > 0x7e) return `\\x${byte.toString(16).padStart(2, "0")}`;
  return byte === 0x5c ? "\\\\" : String.fromCharCode(byte);
});
const formWords = Uint32Array.from(forms, (form) => Buffer.from(form.padEnd(4)).readUInt32LE());
const formLengths = Uint8Array.from(forms, (form) => form.length);

/** By code point: 1 if it is printable, -1 if it is not, and 0 until it first occurs. */
const printables = new Int8Array(0x110000);

function isPrintable(bytes: Buffer, start: number, end: number): boolean {
  let code = (bytes[start] ?? 0) & (0x7f >> (end - start));
  for (let at = start + 1; at < end; at++) code = (code << 6) | ((bytes[at] ?? 0) & 0x3f);
  if (printables[code] === 0) {
    const letter = String.fromCodePoint(code);
    printables[code] = printable(letter) === letter ? 1 : -1;
  }
  return printables[code] === 1;
}

/** Returns the length of the multibyte character at `at`, or 0 if there is none (RFC 3629, section 4). */
function sequenceLength(bytes: Buffer, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0xc2 || first > 0xf4) return 0;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (at + length > bytes.length) return 0;
  // The second byte rules out overlong forms, surrogates and code points above U+10FFFF.
  const second = bytes[at + 1] ?? 0;
  if (second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80)) return 0;
  if (second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf)) return 0;
  for (let next = at + 2; next < at + length; next++) if ((bytes[next] ?? 0) >> 6 !== 2) return 0;
  return length;
}
