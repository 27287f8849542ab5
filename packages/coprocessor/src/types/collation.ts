// The collations that TiDB supports, by their id in a request.

import { SqlError } from "../context.ts";
import type { FieldType } from "./field-type.ts";
import { gbkChineseWeights } from "./gbk-chinese-tables.generated.ts";
import { gbkCodes } from "./gbk-tables.generated.ts";
import {
  generalWeights,
  unicode400Weights,
  unicode900Weights,
} from "./unicode-tables.generated.ts";
import { characterSize, codePointAt, mapCharacters } from "./utf8.ts";
import type { Bytes } from "./value.ts";

export interface Collation {
  readonly name: string;
  /** Returns -1, 0 or 1. */
  compare(left: Bytes, right: Bytes): number;
  /** Returns the key that an index holds. Keys compare bytewise as their strings do. */
  sortKey(text: Bytes): Bytes;
  /** Present if the sort key is the string itself, with or without its trailing spaces. */
  readonly bytewise?: "unpadded" | "padded";
  /** LIKE takes two characters as equal if this is equal. If it is absent, they must be the same. */
  readonly likeKey?: (codePoint: number) => Bytes | number;
}

export function compareBytes(left: Bytes, right: Bytes): number {
  return left === right ? 0 : left < right ? -1 : 1;
}

export function trimTrailingSpaces(text: Bytes): Bytes {
  let end = text.length;
  while (end > 0 && text.charCodeAt(end - 1) === 0x20) end--;
  return end === text.length ? text : text.slice(0, end);
}

function unpadded(name: string): Collation {
  return {
    name,
    bytewise: "unpadded",
    compare: compareBytes,
    sortKey: (text) => text,
  };
}

function padded(name: string): Collation {
  return {
    name,
    bytewise: "padded",
    compare: (left, right) => compareBytes(trimTrailingSpaces(left), trimTrailingSpaces(right)),
    sortKey: trimTrailingSpaces,
  };
}

type Weigh = (codePoint: number) => Bytes;

/** A collation whose sort key is the weights of the characters, one after another. */
function weighted(name: string, weigh: Weigh, isPadded = true): Collation {
  const trim = isPadded ? trimTrailingSpaces : (text: Bytes): Bytes => text;
  return {
    name,
    compare: (left, right) => (left === right ? 0 : compareWeights(trim(left), trim(right), weigh)),
    sortKey: (text) => mapCharacters(trim(text), weigh),
  };
}

/** Compares the sort keys of two strings, and computes them only up to the first difference. */
function compareWeights(left: Bytes, right: Bytes, weigh: Weigh): number {
  let leftOffset = 0;
  let rightOffset = 0;
  let leftKey = "";
  let rightKey = "";
  for (;;) {
    while (leftKey === "" && leftOffset < left.length) {
      const size = characterSize(left, leftOffset);
      leftKey = weigh(codePointAt(left, leftOffset, size));
      leftOffset += size;
    }
    while (rightKey === "" && rightOffset < right.length) {
      const size = characterSize(right, rightOffset);
      rightKey = weigh(codePointAt(right, rightOffset, size));
      rightOffset += size;
    }
    const shared = Math.min(leftKey.length, rightKey.length);
    if (shared === 0 || leftKey.slice(0, shared) !== rightKey.slice(0, shared)) {
      return compareBytes(leftKey, rightKey);
    }
    leftKey = leftKey.slice(shared);
    rightKey = rightKey.slice(shared);
  }
}

function caseInsensitive(name: string, weigh: Weigh, isPadded = true): Collation {
  return { ...weighted(name, weigh, isPadded), likeKey: weigh };
}

/** The older collations give this weight to every character beyond the Basic Multilingual Plane. */
const supplementaryWeight = "\xff\xfd";

function generalCi(name: string): Collation {
  return caseInsensitive(name, (codePoint) => generalWeights(codePoint) ?? supplementaryWeight);
}

function unicodeCi(name: string): Collation {
  return {
    ...weighted(name, (codePoint) => unicode400Weights(codePoint) ?? supplementaryWeight),
    // In TiDB's LIKE, a supplementary character or one with over four weights matches only itself.
    likeKey(codePoint) {
      const weight = unicode400Weights(codePoint);
      return weight === undefined || weight.length > 8 ? codePoint : weight;
    },
  };
}

/** Beyond the table, the weights are the implicit ones of the Unicode Collation Algorithm, 10.1.3. */
function weigh900(codePoint: number): Bytes {
  return (
    unicode900Weights(codePoint) ??
    String.fromCharCode(
      0xfb,
      0xc0 + (codePoint >> 15),
      0x80 | ((codePoint >> 8) & 0x7f),
      codePoint & 0xff,
    )
  );
}

export const binaryCollation = unpadded("binary");

/** With TiDB's new collations disabled, every collation compares bytes. */
const oldCollation = unpadded("old");

const collations = new Map<number, Collation>([
  [28, caseInsensitive("gbk_chinese_ci", (codePoint) => gbkChineseWeights(codePoint) ?? "?")],
  [33, generalCi("utf8_general_ci")],
  [45, generalCi("utf8mb4_general_ci")],
  [46, padded("utf8mb4_bin")],
  [47, padded("latin1_bin")],
  [63, binaryCollation],
  [65, padded("ascii_bin")],
  [83, padded("utf8_bin")],
  [87, weighted("gbk_bin", (codePoint) => gbkCodes(codePoint) ?? "?")],
  [192, unicodeCi("utf8_unicode_ci")],
  [224, unicodeCi("utf8mb4_unicode_ci")],
  [255, caseInsensitive("utf8mb4_0900_ai_ci", weigh900, false)],
  [309, unpadded("utf8mb4_0900_bin")],
]);

/** Takes the `collate` of a field type. Throws `SqlError` if the collation is not implemented. */
export function collationOf(id: number): Collation {
  if (id >= 0) return oldCollation;
  const collation = collations.get(-id);
  if (collation === undefined) throw new SqlError(1273, `Unsupported collation with id ${-id}`);
  return collation;
}

/** True if the type has the collation `binary`, whether or not new collations are enabled. */
export function hasBinaryCollation(type: Pick<FieldType, "collate">): boolean {
  return Math.abs(type.collate) === 63;
}

/** True if a regular expression ignores case, which it does with the old collations too. */
export function isCaseInsensitive(id: number): boolean {
  return collations.get(Math.abs(id))?.likeKey !== undefined;
}
