// Spaces the requests to one chat URL. All targets with that URL share its state, and take turns.

import { isFuture } from "@sampan/env/deadlines";
import type { RateLimit } from "./chat.core.ts";
import { attemptMsMax } from "./delivery.core.ts";

/** Times are on the wall clock. */
export interface Pace {
  /** The times of the latest requests, as many as the limit's windows count. */
  readonly sentMs: readonly number[];
  /** The end of the gap after the last response, or of the backoff after a failure. */
  readonly openMs: number;
  /** A request is in flight until then, unless its result is recorded earlier. */
  readonly busyUntilMs: number;
  readonly acceptedMs: number;
  /** The targets that wait, in the order of their arrival. */
  readonly line: readonly number[];
}

export const noPace: Pace = { sentMs: [], openMs: 0, busyUntilMs: 0, acceptedMs: 0, line: [] };

/** Further targets wait behind the line without joining it. */
const lineMax = 1_000;

/** Starts a request and returns a null `dueMs`, or puts the target in line until `dueMs`. */
export function askToSend(
  stored: Pace,
  { gapMs, windows }: RateLimit,
  { targetId, nowMs }: { readonly targetId: number; readonly nowMs: number },
): { readonly pace: Pace; readonly dueMs: number | null } {
  // The times of a clock that was ahead would close the URL until then.
  const pace = stored.sentMs.some((ms) => isFuture(ms, nowMs)) ? noPace : stored;
  const { sentMs, line } = pace;
  const isInLine = line.includes(targetId);
  const ahead = isInLine ? line.indexOf(targetId) : line.length;
  const openMs = Math.max(
    pace.busyUntilMs > nowMs ? nowMs + gapMs : pace.openMs,
    ...windows.map(({ spanMs, requestsMax }) => (sentMs.at(-requestsMax) ?? -spanMs) + spanMs),
  );
  // Each target in line has one gap to take its turn, so one that was disabled or deleted is passed.
  const dueMs = openMs + ahead * gapMs;
  if (dueMs > nowMs) {
    const joins = !isInLine && line.length < lineMax;
    return { pace: joins ? { ...pace, line: [...line, targetId] } : pace, dueMs };
  }
  const countedMax = Math.max(1, ...windows.map(({ requestsMax }) => requestsMax));
  const started = {
    ...pace,
    sentMs: [...sentMs, nowMs].slice(-countedMax),
    busyUntilMs: nowMs + attemptMsMax + gapMs,
    line: line.slice(ahead + 1),
  };
  return { pace: started, dueMs: null };
}

/** The request may have arrived at any time before its response, so the limits count from the response. */
export function afterResponse(
  pace: Pace,
  { gapMs }: RateLimit,
  result: { readonly nowMs: number; readonly isAccepted: boolean; readonly holdUntilMs: number },
): Pace {
  const { nowMs, isAccepted, holdUntilMs } = result;
  return {
    ...pace,
    sentMs: [...pace.sentMs.slice(0, -1), nowMs],
    openMs: Math.max(nowMs + gapMs, holdUntilMs),
    busyUntilMs: 0,
    acceptedMs: isAccepted ? nowMs : pace.acceptedMs,
  };
}
