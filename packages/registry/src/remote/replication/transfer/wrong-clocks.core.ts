// Orders the writes to a tag whose version came from a wrong clock.
//
// A version never falls, so one from the future is inherited by every later write of the tag at that site.
// The push time is not inherited, and takes the version's place.

import type { ClockHistory } from "@sampan/env";
import { isFuture, withoutUnconfirmed } from "@sampan/env/deadlines";
import { distributionErrors, tagVersionAheadMsMax } from "@sampan/oci/model";
import type { Found } from "../deletion/ownership.core.ts";

type Write = Omit<Found, "digest">;

/** True if the destination's clock says that the version is in the future. */
export function isVersionRefused(failure: {
  readonly code: string;
  readonly errors?: readonly { readonly code: string }[];
}): boolean {
  const { code } = distributionErrors["tag-version-invalid"];
  return failure.errors?.some((each) => each.code === code) === true;
}

/** Replaces a version in the future. Use it only if the destination agrees, as this clock may be behind. */
export function withPastVersion<Of extends Write>(write: Of, nowMs: number): Of {
  if (!isFuture(write.tagVersion ?? 0, nowMs)) return write;
  const pushedMs = Math.min(write.pushedMs ?? nowMs, nowMs - (write.ageMsMin ?? 0));
  return { ...write, tagVersion: pushedMs, pushedMs };
}

/** True if this site refuses their version and not ours, so that each can keep its own write. */
export function isStalemate(ours: Write, theirs: Write, nowMs: number): boolean {
  const limitMs = nowMs + tagVersionAheadMsMax;
  return (theirs.tagVersion ?? 0) > limitMs && (ours.tagVersion ?? 0) <= limitMs;
}

/** True if our write ends a stalemate. Read theirs last, so that ages too close to order favour ours. */
export function winsStalemate(ours: Write, theirs: Write): boolean {
  // Two copies that have crossed. Theirs is sent here with its push time as the version.
  if (ours.tagOrigin === "replicated" && theirs.tagOrigin === "replicated") {
    return theirs.pushedMs !== undefined && (ours.pushedMs ?? 0) > theirs.pushedMs;
  }
  const theirAgeMs = theirs.ageMsMax ?? theirs.ageMsMin;
  return ours.ageMsMax !== undefined && theirAgeMs !== undefined && ours.ageMsMax <= theirAgeMs;
}

interface Past extends Pick<ClockHistory, "corrections"> {
  readonly policyCreatedMs: number;
}

/** Returns the real time of a user's push under a late clock that has been corrected, or else 0. */
function correctedPushMs({ pushedMs = 0, tagVersion = 0, tagOrigin }: Write, past: Past): number {
  // A clock that went back shows some times twice, so the push must seem to predate what it followed.
  const isLate = isFuture(Math.max(tagVersion, past.policyCreatedMs), pushedMs);
  if (tagOrigin !== "local" || !isLate) return 0;
  // An unconfirmed leap is usually downtime, and must not make an old push replace a newer one.
  const errorsMs = withoutUnconfirmed(past.corrections)
    .filter(({ startMs, endMs, atMs }) => startMs <= pushedMs && pushedMs <= endMs && endMs < atMs)
    .map(({ endMs, atMs }) => atMs - endMs);
  return errorsMs.length === 0 ? 0 : pushedMs + Math.min(...errorsMs);
}

/** True if a write here must replace the destination's, whose version is higher only through a clock. */
export function isLaterWrite(ours: Write, theirs: Write, nowMs: number, past?: Past): boolean {
  if (ours.pushedMs === undefined || theirs.pushedMs === undefined) return false;
  const theirsMs = Math.max(theirs.pushedMs, theirs.tagVersion ?? 0);
  if (past !== undefined && correctedPushMs(ours, past) > theirsMs) return true;
  if (!isFuture(theirs.tagVersion ?? 0, nowMs) || isFuture(ours.pushedMs, nowMs)) return false;
  const theirAgeMs = theirs.ageMsMax ?? theirs.ageMsMin ?? Number.POSITIVE_INFINITY;
  if ((ours.ageMsMax ?? ours.ageMsMin ?? 0) > theirAgeMs) return false;
  if (ours.pushedMs > theirs.pushedMs) return true;
  // A copy may be the echo of a write that the destination's user has replaced since.
  if (ours.tagOrigin !== "local" && theirs.tagOrigin === "local") return false;
  // Their push has happened, so a clock is wrong by at least this much. If that is more than the age of
  // our push, the times say nothing about the order, and the write that arrives last wins.
  const errorMs = theirs.pushedMs - nowMs;
  return isFuture(theirs.pushedMs, nowMs) && errorMs > nowMs - ours.pushedMs;
}
