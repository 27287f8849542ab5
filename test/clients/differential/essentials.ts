// Reduces a response to what two correct stores must agree on.

import { type Fields, isMessage, mapScalars, withoutDefaults } from "./script.ts";

/** These errors have no field of their own, so programs look for the name in the text. */
const errorNames =
  /\b(Committed|InvalidTxnTso|LockTypeNotMatch|PessimisticLock(NotFound|RolledBack)|TxnLockNotFound)\b/;
/** The remaining time of a raw value is rounded up to this. The sequences' TTLs are multiples of it. */
const ttlStepSeconds = 500n;
const measurements = new Set(["durationToLastUpdateMs", "waitTime", "execDetailsV2"]);

export function essentials(response: Fields): Fields {
  const { regionError, ttl } = response;
  if (isMessage(regionError)) {
    const kinds = Object.keys(withoutDefaults({ ...regionError, message: "" }));
    return { regionError: kinds.join("+") || "other" };
  }
  const reduced = mapScalars(response, (value, field) => {
    if (measurements.has(field)) return null;
    if (typeof value !== "string" || value === "") return value;
    return (field === "error" ? null : errorNames.exec(value)?.[0]) ?? "other";
  });
  const rounded = typeof ttl === "bigint" && (ttl + ttlStepSeconds - 1n) / ttlStepSeconds;
  return withoutDefaults({ ...reduced, ttl: rounded && rounded * ttlStepSeconds });
}

/** Names the errors of a reduced response, or returns "ok". */
export function outcomeOf(response: Fields): string {
  const { status, regionError, error, errors = [], kvs, pairs } = response;
  if (status !== undefined) return `status:${status}`;
  if (regionError !== undefined) return `region:${regionError}`;
  // A raw read of several keys has no field for an error, so TiKV puts it in place of the first pair.
  const [first] = [kvs ?? pairs].flat();
  const inPair = isMessage(first) && isMessage(first["error"]) ? first["error"] : {};
  const names = [error ?? ("abort" in inPair ? inPair : []), errors].flat().map((each) => {
    if (!isMessage(each)) return "error";
    const { abort, retryable, ...others } = each;
    return Object.keys(others).join("+") || `abort:${abort ?? retryable}`;
  });
  return [...new Set(names)].join(",") || "ok";
}
