// Renders an event as an entry of Harbor's audit log.

import {
  type ApiEvent,
  auditTermsOf,
  isoTime,
  type LogEvent,
  type LoginFailureReason,
} from "../../base/index.ts";

/** Programs match the description of an entry, so other successes have their details only in `details`. */
const describedTypes = new Set<LogEvent["type"]>([
  "artifact.pushed",
  "managed",
  "user.login-failed",
]);

/** Returns the fields that every reader sees, and that searches match. */
export function apiEvent(event: LogEvent): Omit<ApiEvent, "changes"> {
  const { resource, resourceType, operation } = auditTermsOf(event);
  const details = detailsOf(event);
  const isDescribed = describedTypes.has(event.type) || !hasSucceeded(event);
  const suffix = details && isDescribed ? ` (${details})` : "";
  return {
    id: event.seq,
    username: event.actor,
    resource,
    resource_type: resourceType,
    operation,
    operation_description: `${operation} ${resourceType}: ${resource}${suffix}`,
    operation_result: hasSucceeded(event),
    op_time: isoTime(event.occurredMs),
    ...(details && { details }),
  };
}

function hasSucceeded(event: LogEvent): boolean {
  if ("status" in event) return event.status === "Success";
  if (event.type === "managed") return event.operation !== "fail";
  return event.type !== "user.login-failed" && event.type !== "quota.exceeded";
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

const endings = { Success: "", Stopped: "stopped", Error: "failed" } as const;

function detailsOf(event: LogEvent): string {
  switch (event.type) {
    case "artifact.pushed":
      return event.restored ? "restored" : "";
    case "artifact.deleted":
      return event.isPermanent ? "permanently" : "";
    case "user.password-changed":
      return "password changed";
    case "scan.finished":
      return endings[event.status];
    case "replication.finished":
    case "retention.finished":
      return `${endings[event.status] || "succeeded"} in execution ${event.executionId}`;
    case "managed":
      if (event.expiry) return `expires at ${isoTime(event.expiry.expiresS * 1_000)}`;
      return event.details ?? "";
    case "user.login-failed": {
      const attempts = `${event.attempts} failed attempt${event.attempts === 1 ? "" : "s"}`;
      const source = event.client === "" ? "" : ` from ${event.client}`;
      return `${attempts}${source}: ${reasonTexts[event.reason]}`;
    }
    default:
      return "";
  }
}
