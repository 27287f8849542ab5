// Decides whether a tag or manifest at the destination is the policy's own copy, which it may delete.

import type { Digest } from "@sampan/oci/model";
import type { Policy } from "../policies/policy.core.ts";
import type { DeletionItem } from "../transfer/item.core.ts";

/** What a push policy knows about one tag or digest at its destination. */
export interface CopyRecord {
  readonly digest: Digest;
  /** The policy's earlier copy. The record is written first, so a failed push leaves that one. */
  readonly previous?: Digest;
  /** The policy pushed it without a version, so the destination gave it a higher one. */
  readonly isForced?: boolean;
  /** A user of a Sampan destination wrote it. A new version or time would otherwise hide that. */
  readonly isForeign?: boolean;
  /** Retention has deleted it at the source without knowing whether the destination uses it. */
  readonly isSpared?: boolean;
  /** The version that the policy gave to a foreign tag to spare it from a deletion. */
  readonly sparedVersion?: number;
  /** Under the digest of an index: the reduced indexes that the policy wrote in its place. */
  readonly reductions?: readonly Digest[];
  /** Under the digest of a reduced index: the source's index. */
  readonly reducedFrom?: Digest;
  /** Under `TAG-esgz`, if that is no tag at the source: the destination's image that it was written for. */
  readonly follows?: Digest;
}

/** The state of a reference. Only a Sampan reports the optional fields. */
export interface Found {
  readonly digest: Digest;
  readonly tagVersion?: number;
  readonly tagOrigin?: "local" | "replicated";
  readonly pushedMs?: number;
  readonly ageMsMin?: number | undefined;
  readonly ageMsMax?: number | undefined;
}

type Owner = Pick<Policy, "hasCopyRecords">;

export function isOwnCopy(record: CopyRecord | null, digest: Digest): boolean {
  return !record?.isForeign && (record?.digest === digest || record?.previous === digest);
}

/**
 * Returns the record to store for a reference that has the same digest on both sides without a push by the
 * policy, or null if there is nothing to store.
 */
export function recordOfPresent(
  policy: Owner,
  record: CopyRecord | null,
  { source, found }: { readonly source: Found; readonly found: Found },
): CopyRecord | null {
  const { digest, tagVersion, pushedMs } = found;
  const isEcho = found.tagOrigin === "local" && pushedMs === source.pushedMs;
  if (record?.digest === digest) {
    // A spared tag that has come back to the source is shared by both sites.
    const isBack = tagVersion !== undefined && record.sparedVersion === source.tagVersion;
    const isBackRaised = isEcho && record.sparedVersion !== undefined;
    return record.isForeign && (isBack || isBackRaised) ? { digest } : null;
  }
  const isSameWrite =
    tagVersion === undefined
      ? pushedMs !== undefined && pushedMs === source.pushedMs
      : tagVersion === source.tagVersion;
  if (isSameWrite || isEcho) return { digest };
  if (found.tagOrigin === "local") return { digest, isForeign: true };
  if (policy.hasCopyRecords !== true) return { digest };
  return pushedMs !== undefined && tagVersion === undefined ? { digest, isForeign: true } : null;
}

/** True if the author of a tag's deletion is known to have seen the write that the destination has. */
export function wasSeen(
  record: CopyRecord | null,
  { seen, version }: DeletionItem,
  found: Found,
): boolean {
  if (seen?.pushesMs.some((ms) => ms === found.pushedMs)) return true;
  // A record shows what this site has seen, which says nothing about an author at another.
  if (!seen?.isRelayed && isOwnCopy(record, found.digest)) return true;
  // Sites whose clocks are behind a tag's version all give their next push the same version.
  const mayBeShared = seen !== undefined && found.tagVersion !== found.pushedMs;
  return found.tagVersion === version - 1 && !mayBeShared;
}

export function mayDelete(
  policy: Owner,
  record: CopyRecord | null,
  { item, found }: { readonly item: DeletionItem; readonly found: Found },
): boolean {
  if (record?.isForeign && record.digest === found.digest) return false;
  if (found.tagOrigin === "local") return wasSeen(record, item, found);
  if (isOwnCopy(record, found.digest)) return true;
  const isSame = found.digest === item.digest;
  if (found.tagVersion === undefined) return isSame && policy.hasCopyRecords !== true;
  // Between Sampan registries the deleted tag may have reached the destination by way of a third site.
  // The destination refuses the deletion if its tag is newer.
  return isSame || item.when === "always";
}
