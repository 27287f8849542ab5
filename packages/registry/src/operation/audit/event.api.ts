// Renders an event as an entry of Harbor's audit log.

import {
  type ApiEvent,
  auditTermsOf,
  isoTime,
  type LogEvent,
  type LoginFailureReason,
} from "../../base/index.ts";

/** Returns the fields that every reader sees, and that searches match. */
export function apiEvent(event: LogEvent): Omit<ApiEvent, "changes"> {
  const { resource, resourceType, operation } = auditTermsOf(event);
  return {
    id: event.seq,
    username: event.actor,
    resource,
    resource_type: resourceType,
    operation,
    operation_description: `${operation} ${resourceType}: ${resource}${detailsOf(event)}`,
    operation_result: event.type !== "user.login-failed" && operation !== "fail",
    op_time: isoTime(event.occurredMs),
  };
}

export function valuesOf({ changes = [] }: LogEvent): Pick<ApiEvent, "changes"> {
  return changes.length === 0 ? {} : { changes: [...changes] };
}

export function fullEvent(event: LogEvent): ApiEvent {
  const address = event.type === "user.login-failed" ? event.client : event.source?.address;
  const credential = event.source?.credential;
  return {
    ...apiEvent(event),
    ...(address ? { client_address: address } : {}),
    ...(credential ? { credential } : {}),
    ...valuesOf(event),
  };
}

const reasonTexts: Readonly<Record<LoginFailureReason, string>> = {
  wrong: "wrong user name or password",
  "wrong-code": "wrong code of the second factor",
  "no-code": "a password without its second factor",
  disabled: "the account is disabled",
  expired: "the account has expired",
  throttled: "too many logins",
  unlisted: "too many failures to list separately",
};

function detailsOf(event: LogEvent): string {
  if (event.type === "artifact.pushed" && event.restored) return " (restored)";
  if (event.type === "managed" && event.details) return ` (${event.details})`;
  if (event.type === "managed" && event.expiry)
    return ` (expires at ${isoTime(event.expiry.expiresS * 1_000)})`;
  if (event.type !== "user.login-failed") return "";
  const attempts = `${event.attempts} failed attempt${event.attempts === 1 ? "" : "s"}`;
  const source = event.client === "" ? "" : ` from ${event.client}`;
  return ` (${attempts}${source}: ${reasonTexts[event.reason]})`;
}
