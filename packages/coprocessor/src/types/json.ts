// TiDB's binary JSON format: reading, building and comparing. Numbers are little-endian.
//
//   array    count:4 size:4 (type:1 offset:4)* value*
//   object   count:4 size:4 (keyOffset:4 keyLength:2)* (type:1 offset:4)* key* value*, sorted by key
//   string   length:varint bytes
//   opaque   mysqlType:1 length:varint bytes
//
// Offsets count from the start of their container. A literal stands in place of its offset.

import { SqlError } from "../context.ts";
import { compareBytes } from "./collation.ts";
import { mysqlTypes } from "./field-type.ts";
import { compareNumbers } from "./int.ts";
import { type Bytes, type Int, type Json, toInt } from "./value.ts";

export const jsonTypes = {
  object: 0x01,
  array: 0x03,
  literal: 0x04,
  int: 0x09,
  uint: 0x0a,
  double: 0x0b,
  string: 0x0c,
  opaque: 0x0d,
  date: 0x0e,
  datetime: 0x0f,
  timestamp: 0x10,
  duration: 0x11,
} as const;

export type JsonMember = readonly [key: Bytes, value: Json];

/** The most containers around a value in a document that is parsed or modified. */
export const jsonDepthMax = 100;
/** TiDB does not check the depth after every function, so a stored document can be deeper. */
const readDepthMax = 1000;
const keyBytesMax = 0xffff;

const headerSize = 8;
const keyEntrySize = 6;
const valueEntrySize = 5;

export const jsonNull: Json = { typeCode: jsonTypes.literal, bytes: Buffer.of(0) };
export const jsonTrue: Json = { typeCode: jsonTypes.literal, bytes: Buffer.of(1) };
export const jsonFalse: Json = { typeCode: jsonTypes.literal, bytes: Buffer.of(2) };

function malformed(): SqlError {
  return new SqlError(3142, "The JSON binary value contains invalid data.");
}

function jsonTooDeep(): SqlError {
  return new SqlError(3157, "The JSON document exceeds the maximum depth.");
}

/** Returns the next depth of a recursion over a document. Throws `SqlError` at the limit. */
export function deeper(depth: number): number {
  if (depth >= readDepthMax) throw jsonTooDeep();
  return depth + 1;
}

/**
 * Returns the length of the value at `offset`, which is just after its type code. Throws `SqlError` if
 * the type is unknown or the value is cut short.
 */
export function jsonLength(typeCode: number, buffer: Buffer, offset: number): number {
  const length = declaredLength(typeCode, buffer, offset);
  if (offset + length > buffer.length) throw malformed();
  return length;
}

function declaredLength(typeCode: number, buffer: Buffer, offset: number): number {
  switch (typeCode) {
    case jsonTypes.object:
    case jsonTypes.array: {
      if (offset + headerSize > buffer.length) throw malformed();
      const size = buffer.readUInt32LE(offset + 4);
      if (size < entriesEnd(typeCode, buffer.readUInt32LE(offset))) throw malformed();
      return size;
    }
    case jsonTypes.literal:
      return 1;
    case jsonTypes.int:
    case jsonTypes.uint:
    case jsonTypes.double:
    case jsonTypes.date:
    case jsonTypes.datetime:
    case jsonTypes.timestamp:
      return 8;
    case jsonTypes.duration:
      return 12;
    case jsonTypes.string:
      return prefixedLength(buffer, offset);
    case jsonTypes.opaque:
      return 1 + prefixedLength(buffer, offset + 1);
    default:
      throw malformed();
  }
}

/** Returns the length of a varint and of the bytes that it counts. */
function prefixedLength(buffer: Buffer, offset: number): number {
  let length = 0;
  for (let index = 0; index < 5; index++) {
    const byte = buffer[offset + index] ?? 0x80;
    length += (byte & 0x7f) * 128 ** index;
    if (byte < 0x80) return index + 1 + length;
  }
  throw malformed();
}

function entriesEnd(typeCode: number, count: number): number {
  return headerSize + count * (valueEntrySize + (typeCode === jsonTypes.object ? keyEntrySize : 0));
}

/** Reads a type code and the value after it, which takes `1 + bytes.length` bytes. Copies nothing. */
export function decodeJson(buffer: Buffer, offset: number): Json {
  return valueAt(buffer[offset] ?? 0, buffer, offset + 1);
}

function valueAt(typeCode: number, buffer: Buffer, offset: number): Json {
  return {
    typeCode,
    bytes: buffer.subarray(offset, offset + jsonLength(typeCode, buffer, offset)),
  };
}

export function isJsonContainer({ typeCode }: Json): boolean {
  return typeCode === jsonTypes.array || typeCode === jsonTypes.object;
}

export function isJsonNull({ typeCode, bytes }: Json): boolean {
  return typeCode === jsonTypes.literal && bytes[0] === 0;
}

export function childCount(container: Json): number {
  return container.bytes.readUInt32LE(0);
}

/** Returns an element of an array, or the value of an object's member. */
export function childAt(container: Json, index: number): Json {
  const { bytes } = container;
  const count = childCount(container);
  const end = entriesEnd(container.typeCode, count);
  const entry = end - (count - index) * valueEntrySize;
  const typeCode = bytes[entry] ?? 0;
  if (typeCode === jsonTypes.literal) return valueAt(typeCode, bytes, entry + 1);
  const offset = bytes.readUInt32LE(entry + 1);
  if (offset < end) throw malformed();
  return valueAt(typeCode, bytes, offset);
}

/** Returns the elements of an array, or the values of an object. */
export function childrenOf(container: Json): Json[] {
  const children: Json[] = [];
  let size = 0;
  for (let index = 0, count = childCount(container); index < count; index++) {
    const child = childAt(container, index);
    size += child.bytes.length;
    children.push(child);
  }
  // Children that overlap would make a walk over a small document take exponential time.
  if (size > container.bytes.length) throw malformed();
  return children;
}

function keyAt({ bytes }: Json, index: number): Bytes {
  const entry = headerSize + index * keyEntrySize;
  const start = bytes.readUInt32LE(entry);
  const end = start + bytes.readUInt16LE(entry + 4);
  if (end > bytes.length) throw malformed();
  return bytes.toString("latin1", start, end);
}

export function membersOf(object: Json): JsonMember[] {
  let size = 0;
  return childrenOf(object).map((value, index) => {
    const key = keyAt(object, index);
    size += key.length;
    if (size > object.bytes.length) throw malformed();
    return [key, value];
  });
}

export function memberOf(object: Json, key: Bytes): Json | undefined {
  let low = 0;
  let high = childCount(object);
  while (low < high) {
    const middle = (low + high) >>> 1;
    const found = keyAt(object, middle);
    if (found === key) return childAt(object, middle);
    if (found < key) low = middle + 1;
    else high = middle;
  }
  return undefined;
}

/** Returns the content of a string or an opaque value. */
export function contentOf({ typeCode, bytes }: Json): Bytes {
  let offset = typeCode === jsonTypes.opaque ? 1 : 0;
  while ((bytes[offset] ?? 0) >= 0x80) offset++;
  return bytes.toString("latin1", offset + 1);
}

/** Returns the value of a signed or unsigned integer, or of a double. */
export function numberOf({ typeCode, bytes }: Json): Int {
  if (typeCode === jsonTypes.double) return bytes.readDoubleLE(0);
  return toInt(typeCode === jsonTypes.int ? bytes.readBigInt64LE(0) : bytes.readBigUInt64LE(0));
}

export function jsonInt(value: Int, isUnsigned: boolean): Json {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64LE(BigInt.asUintN(64, BigInt(value)));
  return { typeCode: isUnsigned ? jsonTypes.uint : jsonTypes.int, bytes };
}

export function jsonDouble(value: number): Json {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeDoubleLE(value);
  return { typeCode: jsonTypes.double, bytes };
}

function withLength(content: Bytes): Bytes {
  let prefix = "";
  let rest = content.length;
  for (; rest >= 0x80; rest >>>= 7) prefix += String.fromCharCode((rest & 0x7f) | 0x80);
  return prefix + String.fromCharCode(rest) + content;
}

export function jsonString(content: Bytes): Json {
  return { typeCode: jsonTypes.string, bytes: Buffer.from(withLength(content), "latin1") };
}

export function jsonOpaque(mysqlType: number, content: Bytes): Json {
  const bytes = Buffer.from(String.fromCharCode(mysqlType) + withLength(content), "latin1");
  return { typeCode: jsonTypes.opaque, bytes };
}

export function jsonArray(elements: readonly Json[]): Json {
  return buildContainer(jsonTypes.array, [], elements);
}

/** Of members with the same key, the last one is kept. */
export function jsonObject(members: Iterable<JsonMember>): Json {
  const sorted = [...new Map(members)].sort(([left], [right]) => compareBytes(left, right));
  const keys = sorted.map(([key]) => key);
  if (keys.some((key) => key.length > keyBytesMax)) {
    throw new SqlError(8129, "TiDB does not yet support JSON objects with the key length >= 65536");
  }
  const values = sorted.map(([, value]) => value);
  return buildContainer(jsonTypes.object, keys, values);
}

function buildContainer(typeCode: number, keys: readonly Bytes[], values: readonly Json[]): Json {
  let offset = entriesEnd(typeCode, values.length);
  let size = offset;
  for (const key of keys) size += key.length;
  for (const value of values) size += value.typeCode === jsonTypes.literal ? 0 : value.bytes.length;
  const bytes = Buffer.allocUnsafe(size);
  bytes.writeUInt32LE(values.length, 0);
  let entry = bytes.writeUInt32LE(size, 4);
  for (const key of keys) {
    entry = bytes.writeUInt16LE(key.length, bytes.writeUInt32LE(offset, entry));
    offset += bytes.write(key, offset, "latin1");
  }
  for (const value of values) {
    const isInline = value.typeCode === jsonTypes.literal;
    bytes[entry] = value.typeCode;
    entry = bytes.writeUInt32LE(isInline ? (value.bytes[0] ?? 0) : offset, entry + 1);
    if (!isInline) offset += value.bytes.copy(bytes, offset);
  }
  return { typeCode, bytes };
}

/** Returns the document. Throws `SqlError` if it is nested deeper than `jsonDepthMax`. */
export function checkJsonDepth(json: Json, depth = 0): Json {
  if (depth > jsonDepthMax) throw jsonTooDeep();
  // Each level takes a header and an entry, so a short container cannot be too deep.
  const levelsMax = json.bytes.length / (headerSize + valueEntrySize);
  if (isJsonContainer(json) && depth + levelsMax > jsonDepthMax) {
    for (const child of childrenOf(json)) checkJsonDepth(child, depth + 1);
  }
  return json;
}

/** The names that JSON_TYPE returns, with the order of values of different types. */
const typeRanks = {
  NULL: 0,
  INTEGER: 1,
  "UNSIGNED INTEGER": 1,
  DOUBLE: 1,
  STRING: 2,
  OBJECT: 3,
  ARRAY: 4,
  BOOLEAN: 5,
  DATE: 6,
  TIME: 7,
  DATETIME: 8,
  OPAQUE: 9,
  BIT: 10,
  BLOB: 11,
} as const;

export function jsonTypeName(json: Json): keyof typeof typeRanks {
  switch (json.typeCode) {
    case jsonTypes.object:
      return "OBJECT";
    case jsonTypes.array:
      return "ARRAY";
    case jsonTypes.literal:
      return isJsonNull(json) ? "NULL" : "BOOLEAN";
    case jsonTypes.int:
      return "INTEGER";
    case jsonTypes.uint:
      return "UNSIGNED INTEGER";
    case jsonTypes.double:
      return "DOUBLE";
    case jsonTypes.string:
      return "STRING";
    case jsonTypes.date:
      return "DATE";
    case jsonTypes.datetime:
    case jsonTypes.timestamp:
      return "DATETIME";
    case jsonTypes.duration:
      return "TIME";
    default: {
      const tp = json.bytes[0] ?? 0;
      if (tp === mysqlTypes.bit) return "BIT";
      const isString =
        tp === mysqlTypes.varchar || (tp >= mysqlTypes.tinyBlob && tp <= mysqlTypes.string);
      return isString ? "BLOB" : "OPAQUE";
    }
  }
}

/** TiDB takes an integer and a double as equal if they are closer than this. */
const mixedNumberTolerance = 1e-8;

/** Returns -1, 0 or 1. */
export function compareJson(left: Json, right: Json): number {
  return compareAt(left, right, 0);
}

function compareAt(left: Json, right: Json, depth: number): number {
  const byType = compareNumbers(typeRanks[jsonTypeName(left)], typeRanks[jsonTypeName(right)]);
  if (byType !== 0) return byType;
  switch (left.typeCode) {
    case jsonTypes.literal:
      return compareNumbers(right.bytes[0] ?? 0, left.bytes[0] ?? 0);
    case jsonTypes.int:
    case jsonTypes.uint:
    case jsonTypes.double: {
      const isMixed =
        (left.typeCode === jsonTypes.double) !== (right.typeCode === jsonTypes.double);
      if (!isMixed) return compareNumbers(numberOf(left), numberOf(right));
      const difference = Number(numberOf(left)) - Number(numberOf(right));
      return Math.abs(difference) < mixedNumberTolerance ? 0 : Math.sign(difference);
    }
    case jsonTypes.string:
    case jsonTypes.opaque:
      return compareBytes(contentOf(left), contentOf(right));
    case jsonTypes.array:
    case jsonTypes.object:
      return compareContainers(left, right, deeper(depth));
    case jsonTypes.duration:
      return compareNumbers(left.bytes.readBigInt64LE(0), right.bytes.readBigInt64LE(0));
    default:
      // The lowest four bits of a time hold its type and precision.
      return compareNumbers(
        left.bytes.readBigUInt64LE(0) >> 4n,
        right.bytes.readBigUInt64LE(0) >> 4n,
      );
  }
}

function compareContainers(left: Json, right: Json, depth: number): number {
  const isObject = left.typeCode === jsonTypes.object;
  const byCount = compareNumbers(childCount(left), childCount(right));
  if (isObject && byCount !== 0) return byCount;
  for (const [index, child] of childrenOf(left).slice(0, childCount(right)).entries()) {
    const byKey = isObject ? compareBytes(keyAt(left, index), keyAt(right, index)) : 0;
    const result = byKey || compareAt(child, childAt(right, index), depth);
    if (result !== 0) return result;
  }
  return byCount;
}

/** Returns the key by which TiDB groups documents. It is the same for 3 and 3.0. */
export function jsonHashKey(json: Json): Bytes {
  return hashKeyAt(json, 0);
}

function hashKeyAt(json: Json, depth: number): Bytes {
  const { typeCode, bytes } = json;
  if (typeCode === jsonTypes.int || typeCode === jsonTypes.uint) {
    const value = numberOf(json);
    const double = Number(value);
    if (compareNumbers(value, double) === 0) return hashKeyAt(jsonDouble(double), depth);
  }
  const tag = String.fromCharCode(typeCode);
  if (!isJsonContainer(json)) return tag + bytes.toString("latin1");
  const next = deeper(depth);
  const parts =
    typeCode === jsonTypes.array
      ? childrenOf(json).map((element) => hashKeyAt(element, next))
      : membersOf(json).map(([key, value]) => withLength(key) + hashKeyAt(value, next));
  return tag + bytes.toString("latin1", 0, 4) + parts.join("");
}
