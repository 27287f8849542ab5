// Decides which parts of an audit entry a reader sees. Addresses are personal data, and values show
// settings that the permission to list a project's log does not.

import type { Reader } from "@sampan/kv/txn";
import type { Identity } from "../../access/auth/identity.ts";
import { subjectIn } from "../../access/auth/permissions/permissions.ts";
import { reachableProjects } from "../../access/auth/permissions/visible-projects.ts";
import { mayInSystem } from "../../base/core/rbac.ts";
import type { LogEvent } from "../../base/events/event.ts";
import { projectOfEvent } from "../../base/events/event-index.ts";
import type { ApiEvent } from "../../base/schema/index.ts";
import { apiEvent, fullEvent, valuesOf } from "./event.api.ts";

export type ShowEvent = (event: LogEvent) => ApiEvent;

export async function viewFor(reader: Reader, identity: Identity): Promise<ShowEvent> {
  if (mayInSystem(await subjectIn(reader, identity, null), "audit-log:list")) return fullEvent;
  const projects = await reachableProjects(reader, identity, ["project:update"]);
  const managed = new Set<string | null>(
    projects.filter(({ repositories }) => repositories.all).map(({ name }) => name),
  );
  return (event) => ({
    ...apiEvent(event),
    ...(managed.has(projectOfEvent(event)) && valuesOf(event)),
  });
}
