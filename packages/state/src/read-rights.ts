// Asks the server what a caller who is not a system administrator may do.

import { permissionsOfRole, publicPermissions } from "@sampan/registry/checks";
import { type ApiPermission, type ApiProject, visibilityOf } from "@sampan/registry/schema";
import { type Api, mapConcurrently, send, trySend } from "./api.ts";
import { subjectOf } from "./entries.ts";
import type { Rights } from "./kinds/kind.ts";
import { projectRobot } from "./kinds/robots.ts";
import type { Needs } from "./read-needs.ts";

interface Question {
  readonly isRobot: boolean;
  /** The projects that the caller sees. */
  readonly projects: readonly ApiProject[];
  /** The projects of the document that will be planned. */
  readonly named: readonly string[];
  readonly needs: Needs;
  readonly requestsMax: number;
}

/** The reader of the document adds to `unread` what the server refuses to show. */
export async function readRights(
  api: Api,
  { isRobot, projects, named, needs, requestsMax }: Question,
): Promise<Rights & { readonly unread: Set<string> }> {
  const unread = new Set<string>();
  const foreign = new Set<string>();
  const readHeld = async (stored: ApiProject) => {
    const { project_id, name, metadata } = stored;
    const isNeeded = needs.rights(stored, isRobot);
    const all = isNeeded ? await permissionsIn(api, `/project/${project_id}`) : [];
    const whole = new Set(all.filter((each) => !each.repositories).map(nameOf));
    // A caller with a repository limit gets a list that lacks the robots beyond that limit.
    if (!whole.has("robot:list")) unread.add(subjectOf(projectRobot, [name]));
    if (
      visibilityOf(metadata) !== "private" &&
      all.every((each) => (publicPermissions as ReadonlySet<string>).has(nameOf(each)))
    )
      foreign.add(name);
    return [name, whole] as const;
  };
  const byProject = new Map(await mapConcurrently(projects, readHeld, requestsMax));
  const unseen = named.filter((name) => !byProject.has(name));
  const hidden = await mapConcurrently(unseen, async (name) => {
    const { status } = await trySend(api, "HEAD /projects", { query: { project_name: name } });
    return status === 404 ? [] : [name];
  });
  const inAll = isRobot ? await permissionsIn(api, "/project/*") : [];
  return {
    isRobot,
    system: new Set((await permissionsIn(api, "/system")).map(nameOf)),
    projects: byProject,
    // A user administers the projects that it creates.
    inNewProject: isRobot
      ? new Set(inAll.filter((each) => !each.repositories).map(nameOf))
      : permissionsOfRole("projectAdmin"),
    foreign,
    hidden: new Set(hidden.flat()),
    unread,
  };
}

const nameOf = ({ resource, action }: ApiPermission) => `${resource}:${action}`;

async function permissionsIn(api: Api, scope: string): Promise<ApiPermission[]> {
  const query = { relative: true, scope };
  return (await send(api, "GET /users/current/permissions", { query })) ?? [];
}
