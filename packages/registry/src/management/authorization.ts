// Authorizes management API requests. A denial reveals nothing: an existing private project and a
// missing one get the same response.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { Identity } from "../auth/auth.ts";
import { subjectIn } from "../auth/permissions.ts";
import type { ProjectPermission } from "../core/permission.ts";
import { parseProjectName } from "../core/project-name.ts";
import { mayInProject, mayInSystem } from "../core/rbac.ts";
import { findProject, findProjectById, type Project } from "../features/projects/projects.store.ts";
import { failed, unauthorized } from "./failure.ts";
import type { Access, ApiReply, Context } from "./route.ts";
import { read } from "./route.ts";

export interface Asked {
  readonly identity: Identity;
  /**
   * The path parameter `project` of a project-level route: a name, or an id in digits. A value of
   * type number is always an id.
   */
  readonly project: string | number;
  /** The `X-Is-Resource-Name` header: the parameter is a name even if it consists of digits. */
  readonly isName: boolean;
}

/** Returns the project in the path, or null if the route's access is not project-level. */
export async function authorize(
  context: Context,
  access: Exclude<Access, "open">,
  asked: Asked,
): Promise<Result<Project | null, ApiReply>> {
  if (access === "anyone" || (typeof access === "object" && "ofProject" in access)) return ok(null);
  if (typeof access === "object" && "project" in access) {
    return read(context, (reader) => authorizeInProject(reader, access.project, asked));
  }
  const { identity } = asked;
  if (identity.type !== "user" && identity.type !== "robot") {
    return err(unauthorized("authentication required"));
  }
  if (access === "user") return ok(null);
  const subject =
    identity.type === "user"
      ? { ...identity, role: null }
      : { ...identity, type: "robot" as const };
  if (mayInSystem(subject, access.system)) return ok(null);
  return err(failed("forbidden", `${identity.name} lacks the permission ${access.system}`));
}

async function authorizeInProject(
  reader: Reader,
  permission: ProjectPermission,
  asked: Asked,
): Promise<Result<Project, ApiReply>> {
  const { identity } = asked;
  const project = await findAsked(reader, asked);
  const subject = await subjectIn(reader, identity, project?.name ?? null);
  if (mayInProject(subject, project, permission)) {
    if (project !== null) return ok(project);
    return err(failed("not-found", `project ${asked.project} not found`));
  }
  if (subject.type === "anonymous") return err(unauthorized("authentication required"));
  return err(
    failed("forbidden", `you lack the permission ${permission} in project ${asked.project}`),
  );
}

/** Digits are tried as an id first, as Harbor's clients expect. */
export async function findAsked(
  reader: Reader,
  { project, isName }: Omit<Asked, "identity">,
): Promise<Project | null> {
  if (typeof project === "number") return findProjectById(reader, project);
  const byId =
    !isName && /^\d+$/.test(project) ? await findProjectById(reader, Number(project)) : null;
  const name = parseProjectName(project);
  return byId ?? (name === null ? null : findProject(reader, name));
}
