// An administrator runs the import, but did not choose the names of the users' projects. Those must not
// become local names, which would take pulls from a mirror of Docker Hub.

import type { ApiProject } from "@sampan/registry/schema";
import type { Document } from "../document/document.ts";
import type { Accounts } from "./accounts/index.ts";

const initialAdminId = 1;

/** An owner who was deleted or could not be read counts as an ordinary user. */
export function withSharedNames(
  document: Document,
  owned: readonly ApiProject[],
  { source, users }: Accounts,
): Document {
  const admins = new Set([
    source + initialAdminId,
    ...users.filter((user) => user.sysadmin_flag).map((user) => user.origin),
  ]);
  const chosen = new Set(
    owned.filter((each) => admins.has(source + each.owner_id)).map(({ name }) => name),
  );
  const projects = document.projects?.map((each) =>
    chosen.has(each.name) || each.proxy_cache !== undefined ? each : { ...each, shared_name: true },
  );
  return { ...document, projects };
}

/** A name is decided when its project is created, so a merge or a later run does not change it. */
export function withExistingNames(document: Document, current: Document): Document {
  const existing = new Set(current.projects?.map(({ name }) => name));
  const projects = document.projects?.map(({ shared_name, ...each }) =>
    shared_name && !existing.has(each.name) ? { ...each, shared_name } : each,
  );
  return { ...document, projects };
}
