// PD's route that moves timestamps forward, which a restore uses (PD's pkg/tso/admin.go).

import { physicalMs, type Timestamp } from "../../core/index.ts";
import type { TimestampOracle } from "../../timestamps/timestamp-oracle.ts";
import {
  errorResponse,
  type HttpApiRequest,
  type HttpApiResponse,
  okResponse,
} from "./http-api.ts";

/** PD's default `max-gap-reset-ts`. A jump cannot be undone, so a larger one must be forced. */
const gapMsMax = 24 * 3_600_000;
/** The year 2109. From 2262 on, PD's heartbeat times would overflow their 64 bits of nanoseconds. */
const timestampLimit = 2n ** 60n;

/** Returns null for any other request. */
export async function handleResetTimestamp(
  oracle: TimestampOracle,
  { body = "", method, path }: HttpApiRequest,
): Promise<HttpApiResponse | null> {
  if (method !== "POST" || path !== "/pd/api/v1/admin/reset-ts") return null;
  const { tso, "force-use-larger": isForced = false } = parseFields(body);
  const timestamp = typeof tso === "string" && /^\d{1,19}$/.test(tso) ? BigInt(tso) : null;
  if (timestamp === null || typeof isForced !== "boolean") {
    const example = '{"tso":"463000000000000000","force-use-larger":true}';
    return errorResponse(400, `cannot reset the timestamp: the body must be like ${example}`);
  }
  if (timestamp >= timestampLimit) {
    return errorResponse(400, `cannot reset the timestamp to ${timestamp}: it must be below 2^60`);
  }
  const aheadMs = aheadMsOf(oracle, timestamp);
  if (!isForced && (aheadMs < 0 || aheadMs >= gapMsMax)) {
    const why = "it is in the past or more than 24 hours ahead; set force-use-larger";
    return errorResponse(403, `cannot reset the timestamp to ${timestamp}: ${why}`);
  }
  await oracle.advancePast(timestamp);
  return okResponse("Reset ts successfully.");
}

/** See `RestoreCalls`. BR itself moves the timestamps only past a full backup. */
export async function timestampAfter(
  oracle: TimestampOracle,
  after: Timestamp,
): Promise<Timestamp> {
  if (after > oracle.last && aheadMsOf(oracle, after) < gapMsMax) await oracle.advancePast(after);
  await oracle.catchUp();
  return oracle.next();
}

function aheadMsOf(oracle: TimestampOracle, timestamp: Timestamp): number {
  return physicalMs(timestamp) - Math.max(physicalMs(oracle.last), oracle.wallMs());
}

function parseFields(body: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(body.trim()) ?? {};
  } catch {
    return {};
  }
}
