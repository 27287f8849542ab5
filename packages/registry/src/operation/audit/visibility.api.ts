// Decides which parts of an audit entry a reader sees. Addresses are personal data, and values show
// settings that the permission to list a project's log does not.

import type { Reader } from "@sampan/kv/txn";
import { type Identity, reachableProjects, subjectIn } from "../../access/index.ts";
import { type ApiEvent, type LogEvent, mayInSystem, projectOfEvent } from "../../base/index.ts";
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
