// String functions that depend on the character set: letter case, and conversion from and to bytes.

import { SqlError } from "../../context.ts";
import type { CharacterTable } from "../../types/character-table.ts";
import type { FieldType } from "../../types/field-type.ts";
import { decodeGbk, encodeGbkCharacter } from "../../types/gbk.ts";
import { gbkLowerCase, gbkUpperCase } from "../../types/gbk-tables.generated.ts";
import { isWrite } from "../../types/statement.ts";
import { lowerCase, upperCase } from "../../types/unicode-tables.generated.ts";
import { encodeUtf8, isAscii, mapCharacters, toValidUtf8 } from "../../types/utf8.ts";
import type { Bytes } from "../../types/value.ts";
import { unary } from "../build.ts";
import type { Call, FunctionTable, SqlFunction } from "../call.ts";
import { hexOf } from "./basic.ts";

interface Charset {
  readonly upper: CharacterTable;
  readonly lower: CharacterTable;
  /** Returns the text as TiDB stores it, or undefined if the bytes are not valid in the character set. */
  decode(bytes: Bytes): Bytes | undefined;
  /** Throws `SqlError` for a character that the character set lacks. */
  encode(text: Bytes): Bytes;
}

function utf8Of(codePoint: number): Bytes {
  return encodeUtf8(String.fromCodePoint(codePoint));
}

function invalidText(name: string, text: Bytes): never {
  throw new SqlError(1300, `Invalid ${name} character string: '${hexOf(text.slice(0, 32))}'`);
}

/** A character set whose text TiDB stores as it is. */
function unconverted(name: string, isValid: (bytes: Bytes) => boolean): [string, Charset] {
  const decode = (bytes: Bytes): Bytes | undefined => (isValid(bytes) ? bytes : undefined);
  const encode = (text: Bytes): Bytes => decode(text) ?? invalidText(name, text);
  return [name, { upper: upperCase, lower: lowerCase, decode, encode }];
}

function isUtf8(bytes: Bytes): boolean {
  return toValidUtf8(bytes) === bytes;
}

const gbk: Charset = {
  upper: gbkUpperCase,
  lower: gbkLowerCase,
  decode: decodeGbk,
  encode: (text) =>
    mapCharacters(
      text,
      (codePoint) => encodeGbkCharacter(codePoint) ?? invalidText("gbk", utf8Of(codePoint)),
    ),
};

const charsets = new Map([
  unconverted("utf8mb4", isUtf8),
  unconverted("utf8", isUtf8),
  unconverted("ascii", isAscii),
  unconverted("latin1", () => true),
  unconverted("binary", () => true),
  unconverted("", () => true),
  ["gbk", gbk],
]);

function charsetOf(type: FieldType): Charset {
  const charset = charsets.get(type.charset);
  if (charset === undefined) throw new SqlError(1115, `Unknown character set: '${type.charset}'`);
  return charset;
}

/** JavaScript's own mappings differ from TiDB's outside ASCII, and between versions of Node. */
function changeCase(direction: "upper" | "lower"): SqlFunction {
  return unary("string", "string", (call) => {
    const table = charsetOf(call.arg(0).type)[direction];
    return (text) => {
      if (isAscii(text)) return direction === "upper" ? text.toUpperCase() : text.toLowerCase();
      return mapCharacters(text, (codePoint) => table(codePoint) || utf8Of(codePoint));
    };
  });
}

/**
 * Invalid bytes are an error, except in a CAST. There TiDB gives NULL in a strict mode, which is its
 * default, and otherwise keeps them. A write that may not be strict fails, so that it stores no such NULL.
 */
function cannotConvert(bytes: Bytes, { context, type, caller }: Call): null {
  const start = bytes.slice(0, 6).replace(/[\x80-\xff]/g, (byte) => `\\x${hexOf(byte)}`);
  const shown = bytes.length > 6 ? `${start}...` : start;
  const message = `Cannot convert string '${shown}' from binary to ${type.charset}`;
  if (caller !== "CastStringAsString" || (isWrite(context) && context.has("truncateAsWarning")))
    throw new SqlError(3854, message);
  context.warn(3854, message);
  return null;
}

export const charsetFunctions: FunctionTable = {
  Upper: unary("string", "string", () => (bytes) => bytes),
  Lower: unary("string", "string", () => (bytes) => bytes),
  UpperUTF8: changeCase("upper"),
  LowerUTF8: changeCase("lower"),
  ToBinary: unary("string", "string", (call) => charsetOf(call.arg(0).type).encode),
  FromBinary: unary("string", "string", (call) => {
    const { decode } = charsetOf(call.type);
    return (bytes) => decode(bytes) ?? cannotConvert(bytes, call);
  }),
};
