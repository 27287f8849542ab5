// Quota arithmetic: whether a push fits a project's storage limit, and when to warn that the
// project is nearly full. quota-charge.store.ts updates the records.

import type { Result } from "@sampan/env";
import { formatBytes } from "@sampan/env/parse";
import { storageLimitBytesMax } from "../../base/index.ts";

/** Harbor's value for no limit. */
export const unlimitedBytes = -1;

/** Percentage of the limit, the same as in Harbor. */
const warningPercent = 85;

export interface Usage {
  /** Bytes that the project may hold. */
  readonly hardBytes: number;
  /** Bytes of the distinct blobs and manifests that the project's artifacts reference. */
  readonly usedBytes: number;
  /** The warning event was emitted. Reset when the usage falls below `warningPercent`. */
  readonly warned: boolean;
  /** The `quota.exceeded` event was emitted. Reset when space is freed. */
  readonly refused: boolean;
}

export interface QuotaExcess {
  readonly addedBytes: number;
  readonly usedBytes: number;
  readonly hardBytes: number;
}

/**
 * Returns null if the addition fits. Zero bytes always fit, even if the limit is below the usage.
 */
export function excessOf(
  { usedBytes, hardBytes }: Pick<Usage, "usedBytes" | "hardBytes">,
  addedBytes: number,
): QuotaExcess | null {
  const fits = addedBytes === 0 || usedBytes + addedBytes <= hardBytes;
  return fits ? null : { addedBytes, usedBytes, hardBytes };
}

export interface Charged {
  readonly usage: Usage;
  /** True if this charge crossed the warning threshold. */
  readonly warns: boolean;
}

export function charge(usage: Usage, addedBytes: number): Result<Charged, QuotaExcess> {
  const excess = excessOf(usage, addedBytes);
  if (excess !== null) return { ok: false, error: excess };
  const usedBytes = usage.usedBytes + addedBytes;
  const warned = isNearlyFull({ ...usage, usedBytes });
  const warns = warned && !usage.warned;
  return { ok: true, value: { usage: { ...usage, usedBytes, warned }, warns } };
}

/** While a count is in progress, `usedBytes` is an estimate and may be less than `freedBytes`. */
export function refund(usage: Usage, freedBytes: number): Usage {
  if (freedBytes === 0) return usage;
  const usedBytes = Math.max(0, usage.usedBytes - freedBytes);
  const warned = usage.warned && isNearlyFull({ ...usage, usedBytes });
  return { ...usage, usedBytes, warned, refused: false };
}

function isNearlyFull({ usedBytes, hardBytes }: Usage): boolean {
  return usedBytes * 100 >= hardBytes * warningPercent;
}

/** Returns the error message for an invalid limit, or null if it is valid. */
export function storageLimitProblem(bytes: number): string | null {
  if (bytes === unlimitedBytes) return null;
  const isSound = Number.isSafeInteger(bytes) && bytes > 0 && bytes <= storageLimitBytesMax;
  return isSound
    ? null
    : `the storage limit must be 1 to ${storageLimitBytesMax} bytes, or ${unlimitedBytes} for no limit`;
}

/** The error message for a request that exceeds the quota. */
export function describeExcess({ addedBytes, usedBytes, hardBytes }: QuotaExcess): string {
  return (
    `the project's storage quota is exceeded: adding ${formatBytes(addedBytes)} to the ` +
    `current usage of ${formatBytes(usedBytes)} will exceed the configured upper limit ` +
    `of ${formatBytes(hardBytes)}`
  );
}
