// The events that only report use or background work. Losing one changes no content and no rule, so it
// needs no decision. A logout is not among them, because its loss revives the session.

import type { OutboxEvent } from "../../base/index.ts";

export function isRoutine(event: OutboxEvent): boolean {
  switch (event.type) {
    case "artifact.pulled":
    case "user.logged-in":
    case "user.login-failed":
    case "quota.exceeded":
    case "scan.finished":
    case "replication.finished":
    case "retention.finished":
      return true;
    case "managed":
      return event.operation === "fail" || (event.finding ?? event.expiry) !== undefined;
    default:
      return false;
  }
}
