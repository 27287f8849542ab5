// Deliveries, and the rules that decide whether one is retried or given up.

import type { TrustedTime } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { isDueAt, isFuture } from "@sampan/env/deadlines";
import type { WebhookEventType } from "../../base/index.ts";
import type { Format } from "./policy.core.ts";

/** The waiting deliveries of a target that is down. Further events are dropped and counted. */
export const backlogMax = 10_000;
/** The same for a target that works, so that one that is always too slow cannot fill the disk. */
export const burstMax = 250_000;
/** The finished deliveries that are retained for each target. */
export const historyMax = 1_000;
/** A delivery that has waited this long fails without another attempt. */
export const waitMsMax = 7 * 24 * 3_600_000;
/** A delivery fails when the target has rejected it this many times. */
export const rejectionsMax = 5;

/** For a whole attempt. It is well below the time after which another process takes over. */
export const attemptMsMax = 10_000;

const backoff = { firstMs: 1_000, maxMs: 300_000, jitter: 0.5 };
const retryAfterMsMax = 3_600_000;
/** This many failures in a row take at least `waitMsMax`. */
const failuresMax = waitMsMax / (backoff.maxMs * backoff.jitter) + 10;
const logLinesMax = 10;

/** One event for one target. */
export interface Delivery {
  readonly id: number;
  readonly targetId: number;
  /** Counts from 1 in the target's queue. */
  readonly position: number;
  readonly eventType: WebhookEventType;
  readonly trigger: "EVENT" | "MANUAL";
  /** Those of the last attempt, or before that, the target's when the delivery was queued. */
  readonly address: string;
  readonly format: Format;
  readonly status: "Pending" | "Success" | "Error" | "Stopped";
  readonly message: string;
  readonly attempts: number;
  readonly rejections: number;
  /** The last attempts. */
  readonly log: readonly string[];
  readonly createdMs: number;
  /** The same moment by the store's clock, in case the registry's was behind. */
  readonly storedMs?: number;
  readonly updatedMs: number;
}

/** How far the sender has come in a target's queue. */
export interface Progress {
  /** The position of the last finished delivery. */
  readonly done: number;
  /** No attempt is made before this wall-clock time. */
  readonly dueMs: number;
  /** How far away `dueMs` was when it was set. */
  readonly waitMs?: number;
  /** Failed attempts since the last finished delivery. */
  readonly failures: number;
  /** Why the last attempt failed, or empty. */
  readonly error: string;
  /** The last finished delivery was rejected, so a rejection of the next one is final. */
  readonly isRejecting: boolean;
  /** The process that is making an attempt. `run` is new for each attempt. */
  readonly claim: { readonly owner: string; readonly run: number } | null;
}

export const noProgress: Progress = {
  done: 0,
  dueMs: 0,
  failures: 0,
  error: "",
  isRejecting: false,
  claim: null,
};

export function isAttemptDue(
  { dueMs, waitMs = retryAfterMsMax }: Progress,
  nowMs: number,
): boolean {
  return isDueAt(dueMs, waitMs, nowMs);
}

export interface Attempt {
  /** `rejected`: the target works but refuses the request. `unavailable`: it may accept it later. */
  readonly outcome: "success" | "rejected" | "unavailable";
  /** It never contains the response's body. */
  readonly message: string;
  readonly retryAfterMs?: number;
  /** The target asked for fewer requests. */
  readonly isThrottled?: boolean;
}

export function outcomeOf(status: number): Attempt["outcome"] {
  if (status >= 200 && status < 300) return "success";
  return status >= 300 && status < 500 && status !== 408 && status !== 429
    ? "rejected"
    : "unavailable";
}

/** Applies an attempt to the first delivery of a queue. `jitter` is between 0 and 1. */
export function afterAttempt(
  before: { readonly delivery: Delivery; readonly progress: Progress },
  { outcome, message, retryAfterMs = 0 }: Attempt,
  { nowMs, jitter }: { readonly nowMs: number; readonly jitter: number },
): { readonly delivery: Delivery; readonly progress: Progress } {
  const { delivery, progress } = before;
  const attempts = delivery.attempts + 1;
  const rejections = delivery.rejections + (outcome === "rejected" ? 1 : 0);
  const isGivenUp = outcome === "rejected" && (progress.isRejecting || rejections >= rejectionsMax);
  const status = outcome === "success" ? "Success" : isGivenUp ? "Error" : delivery.status;
  const error = outcome === "success" ? "" : message;
  const level = error === "" ? "INFO" : "ERROR";
  const line = `${new Date(nowMs).toISOString()} [${level}] attempt ${attempts}: ${message}`;
  const log = [...delivery.log, line].slice(-logLinesMax);
  const changes = { status, message: error, attempts, rejections, log, updatedMs: nowMs };
  const after = { ...delivery, ...changes };
  if (status !== "Pending") {
    const done = delivery.position;
    return { delivery: after, progress: { ...noProgress, done, error, isRejecting: isGivenUp } };
  }
  const pauseMs = backoffMs(backoff, progress.failures, jitter);
  const waitMs = Math.max(pauseMs, Math.min(retryAfterMs, retryAfterMsMax));
  const dueMs = nowMs + Math.round(waitMs);
  const failures = progress.failures + 1;
  return {
    delivery: after,
    progress: { ...progress, dueMs, waitMs, failures, error, claim: null },
  };
}

export interface Present {
  readonly nowMs: number;
  readonly time: Pick<TrustedTime, "ageOf" | "believe">;
}

/**
 * Returns the delivery as failed if it has waited too long, and otherwise unchanged. `acceptedMs` is when a
 * rate-limited target last accepted a message: waiting for its limit does not count.
 */
export function unlessExpired(
  delivery: Delivery,
  { acceptedMs, failures }: { readonly acceptedMs: number; readonly failures: number },
  { nowMs, time }: Present,
): Delivery {
  const isBelieved = (ms: number) => ms > 0 && time.believe(ms) !== null;
  const { createdMs, storedMs = 0 } = delivery;
  const starts = [isFuture(storedMs, createdMs) ? storedMs : 0, createdMs, acceptedMs].filter(
    isBelieved,
  );
  const isExpired = isBelieved(createdMs)
    ? starts.every((ms) => time.ageOf(ms) >= waitMsMax)
    : failures >= failuresMax;
  if (delivery.status !== "Pending" || !isExpired) return delivery;
  const message = ["not delivered within 7 days", delivery.message].filter(Boolean).join(": ");
  return { ...delivery, status: "Error", message, updatedMs: nowMs };
}
