// JSON as text: parsing it to the binary format, and showing that as TiDB does.

import { SqlError } from "../context.ts";
import { formatDuration } from "./duration.ts";
import { fitsInt, intFromDigits } from "./int.ts";
import {
  checkJsonDepth,
  childrenOf,
  contentOf,
  deeper,
  type JsonMember,
  jsonArray,
  jsonDouble,
  jsonFalse,
  jsonInt,
  jsonNull,
  jsonObject,
  jsonString,
  jsonTrue,
  jsonTypes,
  membersOf,
  numberOf,
} from "./json.ts";
import { durationOfJson, timeOfJson } from "./json-time.ts";
import { formatTime } from "./time.ts";
import {
  decodeUtf8,
  encodeUtf8,
  mapCharacters,
  replacementCharacter,
  toValidUtf8,
} from "./utf8.ts";
import type { Bytes, Json } from "./value.ts";

/** For TiDB, a text that is nested more deeply is not JSON at all. */
const validDepthMax = 10_000;

export function invalidJsonText(
  reason = "The document root must not be followed by other values.",
): SqlError {
  return new SqlError(3140, `Invalid JSON text: ${reason}`);
}

export function isValidJson(text: Bytes): boolean {
  try {
    JSON.parse(text);
  } catch {
    return false;
  }
  if (text.length <= 2 * validDepthMax) return true;
  const next = tokensOf(text);
  let depth = 0;
  for (let token = next(); token !== "" && depth <= validDepthMax; token = next()) {
    if (token === "[" || token === "{") depth++;
    else if (token === "]" || token === "}") depth--;
  }
  return depth === 0;
}

/** Returns the offset after the quoted string that starts at `start`, or -1 if it is not closed. */
export function quotedEnd(text: Bytes, start: number): number {
  for (let offset = start + 1; offset < text.length; offset++) {
    if (text[offset] === '"') return offset + 1;
    if (text[offset] === "\\") offset++;
  }
  return -1;
}

/** Splits valid JSON into brackets and scalars. The token after the last is empty. */
function tokensOf(text: Bytes): () => Bytes {
  const pattern = /[[\]{}"]|[\w.+-]+/g;
  return () => {
    const match = pattern.exec(text);
    if (match?.[0] !== '"') return match?.[0] ?? "";
    pattern.lastIndex = quotedEnd(text, match.index);
    return text.slice(match.index, pattern.lastIndex);
  };
}

function parseString(token: Bytes): Bytes {
  return token.includes("\\")
    ? encodeUtf8(JSON.parse(decodeUtf8(token)))
    : toValidUtf8(token.slice(1, -1));
}

function parseNumber(token: Bytes): Json {
  if (/^-?\d{1,20}$/.test(token)) {
    const value = intFromDigits(token);
    if (fitsInt(value, false)) return jsonInt(value, false);
    if (fitsInt(value, true)) return jsonInt(value, true);
  }
  const value = Number(token);
  if (!Number.isFinite(value))
    throw invalidJsonText(`the number ${token.slice(0, 64)} is out of range`);
  return jsonDouble(value);
}

const literals = new Map([
  ["null", jsonNull],
  ["true", jsonTrue],
  ["false", jsonFalse],
]);

/** Throws `SqlError`. `JSON.parse` only checks the text, because it would round large integers. */
export function parseJson(text: Bytes): Json {
  if (text === "") throw invalidJsonText("The document is empty");
  if (!isValidJson(text)) throw invalidJsonText();
  const next = tokensOf(text);
  function parseValue(token: Bytes, depth: number): Json {
    if (token === "[") {
      const elements: Json[] = [];
      for (let first = next(); first !== "]"; first = next())
        elements.push(parseValue(first, deeper(depth)));
      return jsonArray(elements);
    }
    if (token === "{") {
      const members: JsonMember[] = [];
      for (let key = next(); key !== "}"; key = next()) {
        members.push([parseString(key), parseValue(next(), deeper(depth))]);
      }
      return jsonObject(members);
    }
    return token.startsWith('"')
      ? jsonString(parseString(token))
      : (literals.get(token) ?? parseNumber(token));
  }
  return checkJsonDepth(parseValue(next(), 0));
}

export function isQuoted(text: Bytes): boolean {
  return text.length >= 2 && text.startsWith('"') && text.endsWith('"');
}

/** Takes a valid JSON string. Unlike parsing, this keeps bytes that are not UTF-8. */
export function unquote(quoted: Bytes): Bytes {
  // A surrogate pair is matched as one.
  const escapes = /\\(?:u[dD][89abAB]..\\u[dD][c-fC-F]..|u....|.)/g;
  return quoted
    .slice(1, -1)
    .replace(escapes, (sequence) => encodeUtf8(JSON.parse(`"${sequence}"`)));
}

const shortEscapes = new Map([
  ["\\", "\\\\"],
  ['"', '\\"'],
  ["\n", "\\n"],
  ["\r", "\\r"],
  ["\t", "\\t"],
]);

function quote(text: Bytes): Bytes {
  if (!/[^ -~]|["\\]/.test(text)) return `"${text}"`;
  const result = mapCharacters(text, (code, offset, size) => {
    const character = text.slice(offset, offset + size);
    const isInvalid = code === replacementCharacter && size === 1;
    const isEscaped = isInvalid || code < 0x20 || code === 0x2028 || code === 0x2029;
    return (
      shortEscapes.get(character) ??
      (isEscaped ? `\\u${code.toString(16).padStart(4, "0")}` : character)
    );
  });
  return `"${result}"`;
}

/** JSON has no text for an infinite number or NaN. As in TiDB, a document with one is empty. */
export function formatJson(json: Json): Bytes {
  const found = { nonFinite: false };
  const text = formatAt(json, 0, found);
  return found.nonFinite ? "" : text;
}

function formatAt(json: Json, depth: number, found: { nonFinite: boolean }): Bytes {
  const time = timeOfJson(json);
  if (time !== undefined) return `"${formatTime(time)}"`;
  const duration = durationOfJson(json);
  if (duration !== undefined) return `"${formatDuration(duration)}"`;
  const formatChild = (child: Json): Bytes => formatAt(child, deeper(depth), found);
  switch (json.typeCode) {
    case jsonTypes.array:
      return `[${childrenOf(json).map(formatChild).join(", ")}]`;
    case jsonTypes.object: {
      const members = membersOf(json).map(([key, value]) => `${quote(key)}: ${formatChild(value)}`);
      return `{${members.join(", ")}}`;
    }
    case jsonTypes.literal:
      return json.bytes[0] === 0 ? "null" : String(json.bytes[0] === 1);
    case jsonTypes.string:
      return quote(contentOf(json));
    case jsonTypes.opaque:
      return `"base64:type${json.bytes[0]}:${Buffer.from(contentOf(json), "latin1").toString("base64")}"`;
    default: {
      const value = numberOf(json);
      found.nonFinite ||= !Number.isFinite(Number(value));
      return Object.is(value, -0) ? "-0" : String(value);
    }
  }
}
