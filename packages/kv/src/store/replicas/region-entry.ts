// Encodes and decodes the entries of a region's Raft log.

import { IoError } from "@sampan/env";
import type { Region } from "../../core/index.ts";
import type { WriteBatch } from "../../engine/engine.ts";
import { RegionEntry } from "../../proto/replicationpb.ts";
import { regionFromWire, regionToWire } from "../regions/region-message.ts";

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

/** The source applies `freeze` and `rollback`, and the target `commit` and `abort`. */
export interface MergeStep {
  readonly type: "freeze" | "commit" | "abort" | "rollback";
  /** The other region of the merge. A rollback needs none. */
  readonly other: Region | null;
}

/** The positions are stored in Raft logs and must never change. */
const mergeSteps = [null, "freeze", "commit", "abort", "rollback"] as const;

/** Encodes a step that has an effect only while the region has exactly this epoch. */
export function encodeMergeStep({ epoch }: Region, { other, type }: MergeStep): Buffer {
  return RegionEntry.encode({
    version: BigInt(epoch.version),
    confVersion: BigInt(epoch.confVersion),
    mergeStep: mergeSteps.indexOf(type),
    other: other === null ? null : regionToWire(other),
  });
}

export function mergeStepOf({ mergeStep, other }: RegionEntry): MergeStep {
  const type = mergeSteps[mergeStep];
  if (type == null) throw new IoError("corrupt", `unknown region merge step ${mergeStep}`);
  return { type, other: other === null ? null : regionFromWire(other) };
}

export function decodeEntry(bytes: Uint8Array): RegionEntry {
  const entry = RegionEntry.decode(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  if (!entry.ok)
    throw new IoError("corrupt", `cannot decode a region's Raft entry: ${entry.error.text}`);
  return entry.value;
}
