// Reads the rows of a file of raw keys (backup/raw-backup.ts).

import { IoError } from "@sampan/env";
import {
  type ApiVersion,
  type DataRange,
  decodeVersionKey,
  type Key,
} from "../../../core/index.ts";
import type { SstReader } from "../../../engine/sst-files.ts";
import type { RawEntry } from "../../raw/raw-rows.ts";
import { decodeRawValue } from "../../raw/raw-value.ts";
import { fitsInChunk } from "../stage-rows.ts";

/** Yields the rows within the bounds, in chunks of one Raft entry each. */
export async function* readRawFile(
  file: SstReader,
  apiVersion: ApiVersion,
  { lower, upper }: DataRange,
): AsyncIterable<readonly RawEntry[]> {
  const rows = file.iterate(lower);
  let chunk: RawEntry[] = [];
  let bytes = 0;
  try {
    while ((await rows.next()) && Buffer.compare(rows.key, upper) < 0) {
      const rowBytes = rows.key.length + rows.value.length;
      if (!fitsInChunk(chunk.length, bytes, rowBytes)) {
        yield chunk;
        chunk = [];
        bytes = 0;
      }
      const key = keyOf(apiVersion, Buffer.from(rows.key));
      chunk.push({ key, ...decodeRawValue(apiVersion, Buffer.from(rows.value)) });
      bytes += rowBytes;
    }
  } finally {
    rows.close();
  }
  if (chunk.length > 0) yield chunk;
}

function keyOf(apiVersion: ApiVersion, stored: Buffer): Key {
  if (apiVersion !== "v2") return stored.subarray(1);
  const version = decodeVersionKey(stored);
  if (!version.ok) throw new IoError("corrupt", "it has a malformed key");
  return version.value.key;
}
