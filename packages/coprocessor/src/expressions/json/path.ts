// JSON paths, such as `$.a[last - 1]`: parsing one, and finding the values that it selects.

import { SqlError } from "../../context.ts";
import {
  childAt,
  childCount,
  childrenOf,
  deeper,
  isJsonContainer,
  jsonTypes,
  memberOf,
} from "../../types/json.ts";
import { isValidJson, quotedEnd, unquote } from "../../types/json-text.ts";
import type { Bytes, Json } from "../../types/value.ts";

/** A negative index counts from the end, so -1 is `last`. */
export type Leg =
  | { readonly kind: "member"; readonly key: Bytes }
  | { readonly kind: "element"; readonly index: number }
  | { readonly kind: "range"; readonly from: number; readonly to: number }
  | { readonly kind: "allMembers" | "allElements" | "descendants" };

export type JsonPath = readonly Leg[];

const indexMax = 2 ** 32 - 1;
const spaces = /[\t-\r \x85\xa0]*/y;
const identifier = /^[A-Za-z_$\x80-\xff][\w$\x80-\xff]*$/;

/** Throws `SqlError`. */
export function parsePath(text: Bytes): JsonPath {
  let offset = 0;

  function fail(position = offset): never {
    const message = `Invalid JSON path expression. The error is around character position ${position}.`;
    throw new SqlError(3143, message);
  }

  function take(pattern: RegExp): string {
    pattern.lastIndex = offset;
    const taken = pattern.exec(text)?.[0] ?? "";
    offset += taken.length;
    return taken;
  }

  function expect(character: string): void {
    if (offset >= text.length || text[offset++] !== character) fail();
  }

  function parseMember(): Leg {
    if (take(/\*/y)) return { kind: "allMembers" };
    const start = offset;
    const isQuoted = text[start] === '"';
    if (isQuoted) offset = quotedEnd(text, start);
    if (offset < 0) fail(text.length);
    const quoted = isQuoted ? text.slice(start, offset) : `"${take(/[^\t-\r \x85\xa0.[*]*/y)}"`;
    const key = isValidJson(quoted) ? unquote(quoted) : fail();
    return isQuoted || identifier.test(key) ? { kind: "member", key } : fail();
  }

  function parseIndex(): number {
    const start = offset;
    const isFromEnd = take(/last(?=.)/sy) !== "";
    if (isFromEnd) {
      take(spaces);
      if (!take(/-/y)) return -1;
      take(spaces);
    }
    const digits = take(/\d+/y);
    if (digits === "" || offset === text.length || Number(digits) > indexMax) fail(start);
    return isFromEnd ? -1 - Number(digits) : Number(digits);
  }

  function parseElements(): Leg {
    if (take(/\*/y)) return { kind: "allElements" };
    const from = parseIndex();
    if (!take(spaces) || !take(/to(?=.)/sy) || !take(spaces))
      return { kind: "element", index: from };
    const to = parseIndex();
    return from < 0 === to < 0 && from > to ? fail() : { kind: "range", from, to };
  }

  function parseLeg(): Leg {
    const mark = take(/[.[*]/y) || fail();
    if (mark === "*") {
      expect("*");
      return offset === text.length || text[offset] === "*" ? fail() : { kind: "descendants" };
    }
    take(spaces);
    if (mark === ".") return parseMember();
    const leg = parseElements();
    take(spaces);
    expect("]");
    return leg;
  }

  take(spaces);
  if (!take(/\$/y)) fail(1);
  const legs: Leg[] = [];
  for (take(spaces); offset < text.length; take(spaces)) legs.push(parseLeg());
  return legs.at(-1)?.kind === "descendants" ? fail() : legs;
}

export function selectsMany(path: JsonPath): boolean {
  return path.some(({ kind }) => kind !== "member" && kind !== "element");
}

/** Returns the path. Throws `SqlError` if it could select more than one value. */
export function requireSingle(path: JsonPath): JsonPath {
  if (!selectsMany(path)) return path;
  const message =
    "In this situation, path expressions may not contain the * and ** tokens or an array range.";
  throw new SqlError(3149, message);
}

/** Returns each selected value once. The values share the document's bytes, whose offsets identify them. */
export function select(document: Json, path: JsonPath): Json[] {
  let values = [document];
  for (const leg of path) {
    const [only] = values;
    if (only === undefined) break;
    if (leg.kind === "descendants") values = descendantsOf(values);
    else if (values.length === 1) values = follow(only, leg);
    else values = distinct(values.flatMap((value) => follow(value, leg)));
  }
  return values;
}

function distinct(values: readonly Json[]): Json[] {
  return [...new Map(values.map((value) => [value.bytes.byteOffset, value])).values()];
}

function descendantsOf(values: readonly Json[]): Json[] {
  const found = new Map<number, Json>();
  function visit(value: Json, depth: number): void {
    if (found.has(value.bytes.byteOffset)) return;
    found.set(value.bytes.byteOffset, value);
    if (isJsonContainer(value)) for (const child of childrenOf(value)) visit(child, deeper(depth));
  }
  for (const value of values) visit(value, 0);
  return [...found.values()];
}

function follow(value: Json, leg: Leg): Json[] {
  const isArray = value.typeCode === jsonTypes.array;
  const isObject = value.typeCode === jsonTypes.object;
  const resolve = (index: number): number => (index < 0 ? childCount(value) + index : index);
  switch (leg.kind) {
    case "member": {
      if (!isObject) return [];
      // TiDB takes the key "*" for a wildcard even in quotes.
      if (leg.key === "*") return childrenOf(value);
      const member = memberOf(value, leg.key);
      return member === undefined ? [] : [member];
    }
    case "element": {
      // Any other value counts as an array of itself.
      if (!isArray) return leg.index === 0 ? [value] : [];
      const index = resolve(leg.index);
      return index >= 0 && index < childCount(value) ? [childAt(value, index)] : [];
    }
    case "range": {
      if (!isArray) return leg.from === 0 && leg.to >= -1 ? [value] : [];
      const [from, to] = [resolve(leg.from), resolve(leg.to)];
      return from >= 0 && from <= to ? childrenOf(value).slice(from, to + 1) : [];
    }
    default:
      return (leg.kind === "allMembers" ? isObject : isArray) ? childrenOf(value) : [];
  }
}
