// The age of a write to a tag, which orders pushes at registries whose clocks differ. The protocol is in
// @sampan/oci, remote/tag-versions.ts.

import type { ClockHistory, TrustedTime } from "@sampan/env";
import { isFuture } from "@sampan/env/deadlines";

/** When a tag was written, by this registry's clock. */
export interface WriteStamp {
  /** The write happened no later than this, here or at another registry. */
  readonly latestMs: number;
  /** When a user pushed it here, or 0. */
  readonly ownMs: number;
  /** The time of the clock's last correction before the write, or 0. */
  readonly correctedMs: number;
}

interface Ages {
  readonly ageMsMin?: number | undefined;
  readonly ageMsMax?: number | undefined;
}

interface Write extends Ages {
  readonly tagVersion?: number | undefined;
  readonly pushedMs?: number | undefined;
}

interface StoredTag {
  readonly pushedMs?: number;
  readonly isReplicated?: boolean;
  readonly stamp?: WriteStamp | undefined;
}

const whole = (ms = 0): number => Math.max(Math.floor(ms), 0);

/** Marks a user's write whose age is unknown. */
export const undatedStamp: WriteStamp = { latestMs: 0, ownMs: 0, correctedMs: 0 };

/** True if a user of this registry wrote the tag. `isReplicated` is also set by a raised version. */
export function isOwnWrite({ isReplicated, stamp }: StoredTag): boolean {
  return isReplicated !== true || (stamp !== undefined && stamp.ownMs === stamp.latestMs);
}

/** `ageMs` is the least age of a copy, or null for a user's push. */
export function newStamp({ seenMs, corrections }: ClockHistory, ageMs: number | null): WriteStamp {
  // Never 0, or a copy could pass for an undated write of a user.
  const latestMs = Math.max(whole(seenMs - (ageMs ?? 0)), 1);
  return {
    latestMs,
    ownMs: ageMs === null ? latestMs : 0,
    correctedMs: whole(corrections.at(-1)?.atMs),
  };
}

/** Returns the stamp of a tag that is written again with the same digest. */
export function mergeStamps(old?: WriteStamp, added?: WriteStamp): WriteStamp | undefined {
  if (added === undefined || old?.correctedMs !== added.correctedMs) return added;
  const latestMs = Math.max(old.latestMs, added.latestMs);
  return { ...added, latestMs, ownMs: Math.max(old.ownMs, added.ownMs) };
}

/** Returns the bounds that are known. Only a user's push at this registry has an upper one. */
export function agesOf({ stamp, pushedMs = 0, isReplicated }: StoredTag, time: TrustedTime): Ages {
  const { seenMs, corrections } = time.history();
  const isPlain = isReplicated === false && corrections.length === 0;
  if (stamp === undefined ? !isPlain : stamp.latestMs === 0) return {};
  const { latestMs = pushedMs, ownMs = pushedMs, correctedMs = 0 } = stamp ?? {};
  const last = corrections.at(-1);
  const isCorrectedOnce =
    last !== undefined &&
    last.isSteady !== true &&
    correctedMs === whole(corrections.at(-2)?.atMs) &&
    last.startMs <= latestMs &&
    latestMs <= last.endMs;
  const stepMs = isCorrectedOnce ? last.atMs - last.endMs : 0;
  const areStepsKnown = isCorrectedOnce || correctedMs === whole(last?.atMs);
  const ownAgeMs = Math.ceil(seenMs - ownMs - stepMs);
  const ageMsMax = ownMs > 0 && areStepsKnown && ownAgeMs >= 0 ? ownAgeMs : undefined;
  if (isCorrectedOnce) return { ageMsMin: whole(time.earliestNow() - latestMs - stepMs), ageMsMax };
  const isBelieved = time.believe(latestMs) !== null;
  return { ageMsMin: isBelieved ? whole(time.ageOf(latestMs)) : undefined, ageMsMax };
}

/** True if `own` is surely the later write, and a difference of clocks makes the versions unfit. */
export function winsByAge(own: Write, other: Write): boolean {
  if (own.ageMsMax === undefined || other.ageMsMin === undefined) return false;
  if (own.pushedMs === undefined || other.pushedMs === undefined) return false;
  if (own.ageMsMax >= other.ageMsMin) return false;
  // The other's version may have been raised above that of a third site, whose clock is ahead.
  if (isFuture(other.tagVersion ?? 0, own.pushedMs)) return true;
  const differenceMs = own.pushedMs + own.ageMsMax - other.pushedMs - other.ageMsMin;
  return isFuture(Math.abs(differenceMs), 0);
}
