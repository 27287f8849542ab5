// The retry policy: which failures are transient, and exponential backoff with jitter.

import { type Clock, errorCode, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import type { HttpResponse } from "../http-client.ts";
import { parseAnnouncedWait } from "./announced-wait.ts";

/** The default number of retries for one request. */
export const retriesDefault = 5;
/** If Retry-After is longer than this, the failure is returned to the caller instead. */
export const retryWaitMsMax = 60_000;

const backoff = { firstMs: 250, maxMs: 8_000, jitter: 0.5 };

/** Statuses from a registry or proxy that indicate a transient condition. */
const transientStatuses: readonly number[] = [429, 502, 503, 504];

const transientErrnos: readonly string[] = ["ECONNRESET", "EPIPE", "ETIMEDOUT", "EAI_AGAIN"];

/** Returns the wait that the response announces, in Retry-After or a rate limit's headers, or null. */
export function readRetryAfter(clock: Clock, response: HttpResponse): number | null {
  return parseAnnouncedWait(response, clock.now());
}

/** Returns true if a retry may get a different status. */
export function isTransientStatus(status: number): boolean {
  return transientStatuses.includes(status);
}

/**
 * Returns true for a transient network error. A refused connection, an unknown host and an
 * untrusted certificate are not transient, and retrying would only hide the mistake.
 */
export function isBrokenConnection(error: unknown): boolean {
  if (!(error instanceof IoError) || error.code !== "unreachable") return false;
  return transientErrnos.includes(errorCode(error.cause) ?? "");
}

/** If the registry has responded before, this suggests a restart that is worth waiting for. */
export function isRefusedConnection(error: unknown): boolean {
  if (!(error instanceof IoError) || error.code !== "unreachable") return false;
  return errorCode(error.cause) === "ECONNREFUSED";
}

/** Returns true if a transfer should be resumed after this error. */
export function isTransferFault(error: unknown): error is IoError {
  if (!(error instanceof IoError)) return false;
  if (["interrupted", "stalled", "server-error"].includes(error.code)) return true;
  return isBrokenConnection(error) || isRefusedConnection(error);
}

/**
 * Returns the delay after attempt number `attempt` (from 0). It doubles each time. The random
 * `fraction` scales it to between 50% and 100%, so that clients do not retry in step.
 */
export function retryDelayMs(attempt: number, fraction: number): number {
  return Math.round(backoffMs(backoff, attempt, fraction));
}
