// Where a pushed manifest comes from, if not from an ordinary client, and what it carries from there.

import type { Digest } from "@sampan/oci/model";
import type { TagRecord } from "./manifest-records.ts";

export type PushOrigin = Replication | Copy | Conversion | Restore | Rebuild;

/** Another registry or an import. The caller checks both times against `tagVersionAheadMsMax`. */
interface Replication {
  readonly type: "replication";
  readonly tagVersion?: number | undefined;
  readonly pushedMs: number;
  /** If true, `pushedMs` may move a stored time back, which can make retention delete the artifact. */
  readonly mayBackdate: boolean;
  /** If true and the repository lacks the manifest, the push reports it as missing content. */
  readonly ifStored?: boolean;
  /** Returns true if the stored tag is a later push, whatever its version. */
  readonly losesTo?: (stored: TagRecord) => boolean;
}

/** Another repository. The push fails if the content is gone. */
interface Copy {
  readonly type: "copy";
}

interface Conversion {
  readonly type: "conversion";
  /** Attaches the manifest as the eStargz copy of this original (lazy-copies.ts), without tags. */
  readonly convertedFrom: Digest;
}

/** The recycle bin. The push fails if the content is gone. */
interface Restore {
  readonly type: "restore";
  readonly pushedMs: number;
  /** In the order of the push's tags. */
  readonly tagPushedMs: readonly number[];
  readonly wasScanned: boolean;
  /** When the repository had the manifest. */
  readonly presence: readonly number[];
  /** By how much it may exceed the quota, because the restore deletes as much afterwards. */
  readonly overdraftBytes: number | undefined;
  readonly convertedFrom: Digest | undefined;
}

/** The journal of the blob store. The push was accepted once, so no quota refuses it. */
interface Rebuild {
  readonly type: "rebuild";
  readonly pushedMs: number;
  /** In the order of the push's tags. */
  readonly tags: readonly Pick<TagRecord, "pushedMs" | "tagVersion" | "isReplicated">[];
  /** If true, the push causes no event. */
  readonly isSilent: boolean;
  readonly convertedFrom: Digest | undefined;
}

export interface WithOrigin {
  readonly origin?: PushOrigin | undefined;
}

export function convertedFromOf({ origin }: WithOrigin): Digest | undefined {
  return origin && "convertedFrom" in origin ? origin.convertedFrom : undefined;
}

export function originalPushMsOf({ origin }: WithOrigin): number | undefined {
  return origin && "pushedMs" in origin ? origin.pushedMs : undefined;
}

export function overdraftBytesOf({ origin }: WithOrigin): number {
  if (origin?.type === "rebuild") return Number.POSITIVE_INFINITY;
  return origin?.type === "restore" ? (origin.overdraftBytes ?? 0) : 0;
}

export interface CarriedTag {
  readonly tagVersion?: number | undefined;
  readonly pushedMs?: number | undefined;
  readonly isReplicated?: boolean | undefined;
}

/** Returns what the push's tag at `index` keeps from the origin. `stored` is its present record. */
export function carriedTagOf(
  { origin }: WithOrigin,
  index: number,
  stored: TagRecord | null,
): CarriedTag {
  if (origin?.type === "rebuild") return origin.tags[index] ?? {};
  if (origin?.type === "restore") return { pushedMs: origin.tagPushedMs[index] };
  if (origin?.type !== "replication") return {};
  // The limit also holds for a tag that moves, which could otherwise be moved away and back.
  const earliestMs = origin.mayBackdate ? 0 : (stored?.pushedMs ?? 0);
  const pushedMs = Math.max(origin.pushedMs, earliestMs);
  return { tagVersion: origin.tagVersion, pushedMs, isReplicated: true };
}
