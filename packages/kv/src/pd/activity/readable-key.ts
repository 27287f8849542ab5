// Describes a region's boundary for people.

import { type ApiVersion, type KeyMode, keyCoding } from "../../core/index.ts";
import { decodeBytes } from "../../core/memcomparable.ts";
import type { ReadableKey } from "../../health/activity-replies.ts";

const textCharsMax = 160;
const keyspacePrefixBytes = 4;
const idBytes = 8;

export interface KeyFormat {
  /** Null until a store has told PD. */
  readonly apiVersion: ApiVersion | null;
  readonly mode: KeyMode | null;
}

export function readableKey(regionKey: Buffer, { apiVersion, mode }: KeyFormat): ReadableKey {
  const isEncoded = keyCoding(apiVersion ?? "v1", mode ?? "transactional") === "memcomparable";
  const decoded = isEncoded ? decodeBytes(regionKey, 0) : null;
  if (!decoded?.ok) return { text: escaped(regionKey) };
  const key = decoded.value;
  const hasKeyspace =
    apiVersion === "v2" &&
    key.length >= keyspacePrefixBytes &&
    "rx".includes(key.toString("latin1", 0, 1));
  const own = hasKeyspace ? key.subarray(keyspacePrefixBytes) : key;
  return {
    text: escaped(own),
    ...(hasKeyspace && { keyspace_id: key.readUIntBE(1, keyspacePrefixBytes - 1) }),
    ...(hasKeyspace && key.toString("latin1", 0, 1) === "r" && { raw: true }),
    ...tidbIds(own),
  };
}

/** TiDB's keys are `t`, a table ID, and then `_r` and a handle, or `_i`, an index ID and its values. */
function tidbIds(key: Buffer): Omit<ReadableKey, "text"> {
  // An ID is positive, and its sign bit is flipped.
  if (key.length < 1 + idBytes || key.toString("latin1", 0, 2) !== "t\x80") return {};
  const idAt = (offset: number) => `${key.readBigUInt64BE(offset) - 2n ** 63n}`;
  const offset = 3 + idBytes;
  const kind = key.toString("latin1", 1 + idBytes, offset);
  return {
    table_id: idAt(1),
    // A longer handle is a clustered primary key.
    ...(kind === "_r" && key.length === offset + idBytes && { row_id: idAt(offset) }),
    ...(kind === "_i" && key.length >= offset + idBytes && { index_id: idAt(offset) }),
  };
}

function escaped(key: Buffer): string {
  let text = "";
  for (const byte of key) {
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x5c;
    const next = isPlain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, "0")}`;
    if (text.length + next.length > textCharsMax) return `${text}…`;
    text += next;
  }
  return text;
}
