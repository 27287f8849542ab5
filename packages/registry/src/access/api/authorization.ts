// Authorizes management API requests. A denial reveals nothing: an existing private project and a
// missing one get the same response, and so do the repositories outside a limit.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  findProject,
  findProjectById,
  mayInSystem,
  type Project,
  parseProjectName,
  repositoriesFor,
} from "../../base/index.ts";
import type { Identity } from "../auth/auth.ts";
import { subjectIn } from "../auth/permissions/permissions.ts";
import type { ReachableProject } from "../auth/permissions/visible-projects.ts";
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
  /** The full name of the only repository that the request concerns. */
  readonly repository?: string | undefined;
}

/** Returns the project in the path, or null if the route's access is not project-level. */
export async function authorize(
  context: Context,
  access: Exclude<Access, "open">,
  asked: Asked,
): Promise<Result<ReachableProject | null, ApiReply>> {
  if (access === "anyone" || (typeof access === "object" && "ofProject" in access)) return ok(null);
  if (typeof access === "object" && "project" in access) {
    return read(context, (reader) => authorizeInProject(reader, access, asked));
  }
  const { identity } = asked;
  if (identity.type !== "user" && identity.type !== "robot") {
    return err(unauthorized("authentication required"));
  }
  if (access === "user") return ok(null);
  const subject =
    identity.type === "user"
      ? { ...identity, grants: [] }
      : { ...identity, type: "robot" as const };
  if (mayInSystem(subject, access.system)) return ok(null);
  return err(failed("forbidden", `${identity.name} lacks the permission ${access.system}`));
}

async function authorizeInProject(
  reader: Reader,
  { project: permission, filtered }: Extract<Access, { project: unknown }>,
  asked: Asked,
): Promise<Result<ReachableProject, ApiReply>> {
  const { identity, repository } = asked;
  const project = await findAsked(reader, asked);
  const subject = await subjectIn(reader, identity, project?.name ?? null);
  const repositories = repositoriesFor(subject, project, permission);
  const isInLimit =
    repository === undefined ? filtered && !repositories.none : repositories.has(repository);
  if (repositories.all || isInLimit) {
    if (project !== null) return ok({ ...project, repositories });
    return err(failed("not-found", `project ${asked.project} not found`));
  }
  if (subject.type === "anonymous") return err(unauthorized("authentication required"));
  const lack = `you lack the permission ${permission} in project ${asked.project}`;
  const except = repositories.none ? "" : `, except for ${repositories.patterns.join(", ")}`;
  return err(failed("forbidden", lack + except));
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
