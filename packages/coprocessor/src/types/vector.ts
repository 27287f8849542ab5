// TiDB's VECTOR type. Its encoding is a count and that many floats, all little-endian and 4 bytes wide.

import { SqlError, unknownErrorCode } from "../context.ts";
import { quoteValue } from "./number-text.ts";
import { formatReal } from "./real.ts";
import type { Bytes } from "./value.ts";

const dimensionsMax = 16_383;

/** Returns the length of the encoded vector at `offset`. Throws `SqlError` if it is cut short. */
export function vectorLength(buffer: Buffer, offset: number): number {
  const length = offset + 4 <= buffer.length ? 4 + 4 * buffer.readUInt32LE(offset) : 4;
  if (offset + length > buffer.length)
    throw new SqlError(unknownErrorCode, "malformed vector value");
  return length;
}

export function decodeVector(buffer: Buffer, offset: number): Float32Array {
  const vector = new Float32Array(vectorLength(buffer, offset) / 4 - 1);
  for (let index = 0; index < vector.length; index++) {
    vector[index] = buffer.readFloatLE(offset + 4 + 4 * index);
  }
  return vector;
}

export function encodeVector(vector: Float32Array): Buffer {
  const buffer = Buffer.allocUnsafe(4 + 4 * vector.length);
  let offset = buffer.writeUInt32LE(vector.length);
  for (const element of vector) offset = buffer.writeFloatLE(element, offset);
  return buffer;
}

export function compareVectors(left: Float32Array, right: Float32Array): number {
  const length = Math.min(left.length, right.length);
  for (let index = 0; index < length; index++) {
    const difference = (left[index] ?? 0) - (right[index] ?? 0);
    if (difference !== 0) return Math.sign(difference);
  }
  return Math.sign(left.length - right.length);
}

export function formatVector(vector: Float32Array): Bytes {
  return `[${Array.from(vector, (element) => formatReal(element, true)).join(",")}]`;
}

/** Parses a JSON array of numbers. Throws `SqlError`. */
export function parseVector(text: Bytes): Float32Array {
  let elements: unknown;
  try {
    elements = JSON.parse(text) ?? [];
  } catch {
    elements = undefined;
  }
  if (!Array.isArray(elements) || !elements.every(Number.isFinite)) {
    throw new SqlError(unknownErrorCode, `Invalid vector text: ${quoteValue(text)}`);
  }
  if (elements.length > dimensionsMax) {
    throw new SqlError(
      unknownErrorCode,
      `vector cannot have more than ${dimensionsMax} dimensions`,
    );
  }
  return Float32Array.from(elements);
}
