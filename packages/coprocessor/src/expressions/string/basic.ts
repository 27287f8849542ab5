// String functions that measure, cut, join, compare and hash.

import { createHash } from "node:crypto";
import { collationOf, trimTrailingSpaces } from "../../types/collation.ts";
import type { EvalType } from "../../types/field-type.ts";
import { signedMax, wrapInt } from "../../types/int.ts";
import {
  characterCount,
  characterSize,
  isAscii,
  skipCharacters,
  toValidUtf8,
} from "../../types/utf8.ts";
import type { Bytes, Int, Values } from "../../types/value.ts";
import { unary } from "../build.ts";
import { type Call, type FunctionTable, returning, type SqlFunction } from "../call.ts";
import { countArgument, toSigned } from "./arguments.ts";
import { checkResultSize, exceedsPacket, resultBytesMax } from "./result-size.ts";

/** SPACE returns NULL for more. */
const spacesMax = 16 * 1024 * 1024;

// These two write to a buffer, because an array of a long text's pieces would exhaust the heap.

function reverseCharacters(text: Bytes): Bytes {
  const result = Buffer.alloc(text.length);
  for (let offset = 0, size = 0; offset < text.length; offset += size) {
    size = characterSize(text, offset);
    const start = text.length - offset - size;
    for (let index = 0; index < size; index++)
      result[start + index] = text.charCodeAt(offset + index);
  }
  return result.toString("latin1");
}

function replace(text: Bytes, from: Bytes, to: Bytes): Bytes {
  let count = 0;
  for (let at = text.indexOf(from); at >= 0; at = text.indexOf(from, at + from.length)) count++;
  if (count === 0) return text;
  const size = text.length + count * (to.length - from.length);
  checkResultSize("replace", size);
  const result = Buffer.allocUnsafe(size);
  let read = 0;
  let written = 0;
  for (let at = text.indexOf(from); at >= 0; at = text.indexOf(from, read)) {
    written += result.write(text.slice(read, at) + to, written, "latin1");
    read = at + from.length;
  }
  result.write(text.slice(read), written, "latin1");
  return result.toString("latin1");
}

/** What positions and lengths count. */
interface Unit {
  count(text: Bytes): number;
  slice(text: Bytes, start: number, length: number): Bytes;
}

const bytes: Unit = {
  count: (text) => text.length,
  slice: (text, start, length) => text.slice(start, start + length),
};

const characters: Unit = {
  count: characterCount,
  slice(text, start, length) {
    if (isAscii(text)) return text.slice(start, start + length);
    const offset = skipCharacters(text, 0, start);
    return toValidUtf8(text.slice(offset, skipCharacters(text, offset, length)));
  },
};

function substring(unit: Unit, hasLength: boolean): SqlFunction {
  return returning("string", (call) => {
    const textOf = call.arg(0).as("string");
    const positionOf = countArgument(call, 1);
    const lengthOf = hasLength ? call.arg(2).as("int") : (): Int => Number.MAX_SAFE_INTEGER;
    return (row) => {
      const text = textOf(row);
      const position = positionOf(row);
      const given = lengthOf(row);
      if (text === null || position === null || given === null) return null;
      const start = position < 0 ? unit.count(text) + position : position - 1;
      const length = toSigned(given);
      if (start < 0 || length <= 0) return "";
      // In TiDB the end overflows, and then lies before the start.
      if (typeof length === "bigint" && BigInt(start) + length > signedMax) return "";
      return unit.slice(text, start, Number(length));
    };
  });
}

function right(unit: Unit): SqlFunction {
  return returning("string", (call) => {
    const textOf = call.arg(0).as("string");
    const lengthOf = countArgument(call, 1);
    return (row) => {
      const text = textOf(row);
      const length = lengthOf(row);
      if (text === null || length === null) return null;
      return length <= 0 ? "" : unit.slice(text, Math.max(0, unit.count(text) - length), length);
    };
  });
}

function field<Type extends EvalType>(
  type: Type,
  prepare: (call: Call) => (left: Values[Type], right: Values[Type]) => boolean,
): SqlFunction {
  return returning("int", (call) => {
    const wantedOf = call.arg(0).as(type);
    const candidates = call.args.slice(1).map((argument) => argument.as(type));
    const equals = prepare(call);
    return (row) => {
      const wanted = wantedOf(row);
      if (wanted === null) return 0;
      const index = candidates.findIndex((candidateOf) => {
        const candidate = candidateOf(row);
        return candidate !== null && equals(wanted, candidate);
      });
      return index + 1;
    };
  });
}

function hash(algorithm: string): SqlFunction {
  return unary(
    "string",
    "string",
    () => (text) => createHash(algorithm).update(text, "latin1").digest("hex"),
  );
}

export function hexOf(text: Bytes): string {
  return Buffer.from(text, "latin1").toString("hex").toUpperCase();
}

export const basicFunctions: FunctionTable = {
  Length: unary("string", "int", () => bytes.count),
  BitLength: unary("string", "int", () => (text) => text.length * 8),
  CharLength: unary("string", "int", () => bytes.count),
  CharLengthUTF8: unary("string", "int", () => characters.count),
  ASCII: unary("string", "int", () => (text) => (text === "" ? 0 : text.charCodeAt(0))),
  HexStrArg: unary("string", "string", () => hexOf),
  HexIntArg: unary(
    "int",
    "string",
    () => (value) => wrapInt(value, true).toString(16).toUpperCase(),
  ),
  LTrim: unary("string", "string", () => (text) => text.replace(/^ +/, "")),
  RTrim: unary("string", "string", () => trimTrailingSpaces),
  Reverse: unary(
    "string",
    "string",
    () => (text) => Buffer.from(text, "latin1").reverse().toString("latin1"),
  ),
  ReverseUTF8: unary("string", "string", () => (text) => reverseCharacters(toValidUtf8(text))),
  Substring2Args: substring(bytes, false),
  Substring2ArgsUTF8: substring(characters, false),
  Substring3Args: substring(bytes, true),
  Substring3ArgsUTF8: substring(characters, true),
  Right: right(bytes),
  RightUTF8: right(characters),

  Space: unary("int", "string", ({ context }) => (value) => {
    const count = Number(toSigned(value));
    if (count > resultBytesMax) return exceedsPacket(context, "space");
    return count > spacesMax ? null : " ".repeat(Math.max(0, count));
  }),

  Concat: returning("string", ({ args, context }) => {
    const parts = args.map((argument) => argument.as("string"));
    return (row) => {
      let result: Bytes | null = "";
      // The arguments after a NULL are evaluated too, because they may fail.
      for (const partOf of parts) {
        const part = partOf(row);
        if (part === null || result === null) result = null;
        else if (result.length + part.length > resultBytesMax)
          result = exceedsPacket(context, "concat");
        else result += part;
      }
      return result;
    };
  }),

  ConcatWS: returning("string", (call) => {
    const separatorOf = call.arg(0).as("string");
    const parts = call.args.slice(1).map((argument) => argument.as("string"));
    return (row) => {
      const separator = separatorOf(row);
      if (separator === null) return null;
      let result: Bytes | undefined;
      for (const partOf of parts) {
        const part = partOf(row);
        if (part === null) continue;
        result = result === undefined ? part : result + separator + part;
        if (result.length > resultBytesMax) return exceedsPacket(call.context, "concat_ws");
      }
      return result ?? "";
    };
  }),

  Replace: returning("string", (call) => {
    const textOf = call.arg(0).as("string");
    const fromOf = call.arg(1).as("string");
    const toOf = call.arg(2).as("string");
    return (row) => {
      const text = textOf(row);
      const from = fromOf(row);
      const to = toOf(row);
      if (text === null || from === null || to === null) return null;
      return from === "" ? text : replace(text, from, to);
    };
  }),

  Strcmp: returning("int", (call) => {
    const firstOf = call.arg(0).as("string");
    const secondOf = call.arg(1).as("string");
    const { compare } = collationOf(call.type.collate);
    return (row) => {
      const first = firstOf(row);
      const second = secondOf(row);
      return first === null || second === null ? null : compare(first, second);
    };
  }),

  Elt: returning("string", (call) => {
    const indexOf = countArgument(call, 0);
    const choices = call.args.slice(1).map((argument) => argument.as("string"));
    return (row) => choices[(indexOf(row) ?? 0) - 1]?.(row) ?? null;
  }),

  FieldInt: field("int", () => (first, second) => toSigned(first) === toSigned(second)),
  FieldReal: field("real", () => (first, second) => first === second),
  FieldString: field("string", ({ type }) => {
    const { compare } = collationOf(type.collate);
    return (first, second) => compare(first, second) === 0;
  }),

  MD5: hash("md5"),
  SHA1: hash("sha1"),
  UncompressedLength: unary("string", "int", ({ context }) => (payload) => {
    if (payload.length > 4) return Buffer.from(payload.slice(0, 4), "latin1").readUInt32LE();
    if (payload !== "") context.warn(1259, "ZLIB: Input data corrupted");
    return 0;
  }),
  UUID: returning(
    "string",
    ({ context }) =>
      () =>
        context.host.uuid(),
  ),
};
