// Reads how long a server asks its client to wait. Pure.
//
//   Retry-After          seconds or a date (RFC 9110, section 10.2.3)
//   RateLimit            `"api";r=0;t=55` for each policy (draft-ietf-httpapi-ratelimit-headers), as
//                        Hugging Face sends it, or `limit=5, remaining=0, reset=55` in earlier drafts
//   RateLimit-Reset      seconds, in the first drafts
//   X-RateLimit-Reset    Unix time, as GitHub and Docker Hub send it, or seconds

import type { HttpResponse } from "../http-client.ts";

type Head = Pick<HttpResponse, "status" | "header">;

/** A longer wait is cut to this, which is the window of GitHub's rate limit. */
export const announcedWaitMsMax = 3_600_000;
/** A reset in 0 s has been rounded down. */
const resetMsMin = 1_000;
const headerCharsMax = 8_192;
/** Numbers from these on are Unix times, in seconds and in milliseconds. */
const unixSecondsMin = 1e9;
const unixMsMin = 1e12;

/**
 * Returns the wait in milliseconds, or null if there is none or it is malformed. A point in time is
 * compared with the response's `Date` header, so that clock skew does not matter, or else with `nowMs`.
 */
export function parseAnnouncedWait(response: Head, nowMs = Number.NaN): number | null {
  const dateMs = httpDate(response.header("date") ?? "");
  const sentMs = Number.isNaN(dateMs) ? nowMs : dateMs;
  const stated = toWaitMs(response.header("retry-after") ?? "", sentMs);
  const waitMs = stated ?? untilReset(response, sentMs);
  return waitMs === null ? null : Math.min(waitMs, announcedWaitMsMax);
}

/** Returns the status, but 429 for a 403 that announces a wait, which is how GitHub reports its limits. */
export function effectiveStatus(response: Head): number {
  const isLimited = response.status === 403 && (parseAnnouncedWait(response, 0) ?? 0) > 0;
  return isLimited ? 429 : response.status;
}

/** Servers describe their quotas in every response, so only a quota that is used up means a wait. */
function untilReset(response: Head, sentMs: number): number | null {
  const { status } = response;
  if (![403, 429, 503].includes(status)) return null;
  const waits = quotasOf(response).flatMap(({ remaining, reset }) => {
    const isUsedUp = remaining === null ? status === 429 : Number.parseFloat(remaining) === 0;
    return (isUsedUp ? toWaitMs(reset ?? "", sentMs) : null) ?? [];
  });
  return waits.length === 0 ? null : Math.max(resetMsMin, ...waits);
}

function quotasOf(response: Head): { remaining: string | null; reset: string | null }[] {
  const header = (response.header("ratelimit") ?? "").slice(0, headerCharsMax);
  // The name of a policy may contain any of the separators.
  const list = header.replace(/"(?:[^"\\]|\\.)*"/g, "");
  const parameter = (text: string, name: string): string | null =>
    new RegExp(`(?:^|[;,]) *${name}=([^;, ]*)`).exec(text)?.[1] ?? null;
  return [
    ...list
      .split(",")
      .map((item) => ({ remaining: parameter(item, "r"), reset: parameter(item, "t") })),
    { remaining: parameter(list, "remaining"), reset: parameter(list, "reset") },
    ...["ratelimit", "x-ratelimit"].map((prefix) => ({
      remaining: response.header(`${prefix}-remaining`),
      reset: response.header(`${prefix}-reset`),
    })),
  ];
}

/** Accepts seconds, a Unix time or an HTTP date. */
function toWaitMs(text: string, sentMs: number): number | null {
  const number = /^\d{1,20}(\.\d{1,9})?$/.test(text) ? Number(text) : Number.NaN;
  if (number < unixSecondsMin) return Math.ceil(number * 1000);
  const endMs = Number.isNaN(number) ? httpDate(text) : number * (number < unixMsMin ? 1000 : 1);
  return Number.isNaN(endMs - sentMs) ? null : Math.max(Math.ceil(endMs - sentMs), 0);
}

/** Returns NaN unless the text is an HTTP date. Date.parse alone accepts almost anything. */
function httpDate(text: string): number {
  return /^[A-Z][a-z]{2,8}, .{8,20} GMT$/.test(text) ? Date.parse(text) : Number.NaN;
}
