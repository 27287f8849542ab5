// How many bytes the unfinished uploads of a project with a limit may hold.
//
// They cannot be charged to the quota itself. The digest is unknown until an upload ends, and the blob
// may turn out to be free: another client pushes the same layer, or the upload repairs a damaged blob.
// Unfinished uploads therefore share a separate allowance, which is derived from the limit.

import type { Result } from "@sampan/env";
import type { QuotaExcess, Usage } from "./quota.core.ts";

/**
 * The allowance as a multiple of the limit, so that an interrupted upload and its retry both fit.
 */
const allowanceFactor = 2;
/** Unfinished uploads with content in one project. Further uploads must retry later. */
export const grantsMax = 1_024;
/** A stream of unknown length is granted this share of the limit in advance, to need few grants. */
const advanceShare = 1 / 256;

export interface GrantRequest {
  /** The size of the upload, including the bytes that are about to be received. */
  readonly neededBytes: number;
  /** The request's body has no declared length, so more bytes may follow. */
  readonly isOpenEnded: boolean;
}

export type GrantRefusal =
  /** The upload alone is larger than any blob that the project can hold. */
  | ({ readonly code: "quota-exceeded" } & QuotaExcess)
  /** Other uploads hold the allowance. */
  | { readonly code: "allowance-used" };

/** Returns the size that the upload may grow to. `others` are the grants of the other uploads. */
export function decideGrant(
  { hardBytes, usedBytes }: Pick<Usage, "hardBytes" | "usedBytes">,
  others: readonly number[],
  { neededBytes, isOpenEnded }: GrantRequest,
): Result<number, GrantRefusal> {
  // If the limit was lowered below the usage, the existing blobs must remain repairable.
  const largestBytes = Math.max(hardBytes, usedBytes);
  if (neededBytes > largestBytes) {
    const excess = { addedBytes: neededBytes, usedBytes, hardBytes };
    return { ok: false, error: { code: "quota-exceeded", ...excess } };
  }
  const freeBytes = others.reduce((free, bytes) => free - bytes, largestBytes * allowanceFactor);
  if (neededBytes > freeBytes || others.length >= grantsMax) {
    return { ok: false, error: { code: "allowance-used" } };
  }
  const advanceBytes = isOpenEnded ? Math.ceil(neededBytes / 4 + largestBytes * advanceShare) : 0;
  return { ok: true, value: Math.min(neededBytes + advanceBytes, largestBytes, freeBytes) };
}
