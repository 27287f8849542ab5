// Encodes and decodes the entries of a region's Raft log.

import { IoError } from "@sampan/env";
import type { Region } from "../../core/index.ts";
import type { WriteBatch } from "../../engine/engine.ts";
import { RegionEntry } from "../../proto/replicationpb.ts";
import { regionToWire } from "../regions/region-message.ts";

/**
 * Encodes a write. `region` is the version of the region that the proposer checked its keys
 * against.
 */
export function encodeChanges({ epoch }: Region, batch: WriteBatch): Buffer {
  return RegionEntry.encode({ version: BigInt(epoch.version), changes: batch.encoded() });
}

/** Encodes a split. `parts` comes from core's `splitRegion`. */
export function encodeSplit({ epoch }: Region, parts: readonly Region[]): Buffer {
  return RegionEntry.encode({ version: BigInt(epoch.version), parts: parts.map(regionToWire) });
}

export function decodeEntry(bytes: Uint8Array): RegionEntry {
  const entry = RegionEntry.decode(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  if (!entry.ok)
    throw new IoError("corrupt", `cannot decode a region's Raft entry: ${entry.error.text}`);
  return entry.value;
}
