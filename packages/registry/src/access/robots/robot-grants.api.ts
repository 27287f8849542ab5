// Parses the permissions requested for a robot, and checks that the caller has each of them.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  type ApiRobotPermission,
  findProject,
  inheritedLimit,
  isLimited,
  limitablePermissions,
  missingForRobot,
  type Project,
  type ProjectPermission,
  parseProjectName,
  parseRepositoryLimit,
  projectCatalogue,
  type RobotGrant,
  type SystemPermission,
  systemCatalogue,
} from "../../base/index.ts";
import { failed } from "../api/failure.ts";
import type { ApiReply } from "../api/route.ts";
import { actorOf, type Identity } from "../auth/auth.ts";
import { isAdmin, subjectIn } from "../auth/permissions/permissions.ts";
import type { Robot } from "./robots.store.ts";

export interface Wanted {
  readonly identity: Identity;
  readonly permissions: readonly ApiRobotPermission[];
  /** The robot's project, or null for a system robot. */
  readonly project: Pick<Project, "id"> | null;
  /** The grants that an update replaces. */
  readonly before?: readonly RobotGrant[];
}

export async function readGrants(
  reader: Reader,
  { identity, permissions, project, before = [] }: Wanted,
): Promise<Result<RobotGrant[], ApiReply>> {
  const grants: RobotGrant[] = [];
  for (const permission of permissions) {
    const grant = await readGrant(reader, identity, permission, before);
    if (!grant.ok) return grant;
    if (grants.push(grant.value) > 1 && project !== null) break;
  }
  const isOwn = (grant: RobotGrant) => grant.kind === "project" && grant.project === project?.id;
  if (project === null || (grants.length === 1 && grants.every(isOwn))) return ok(grants);
  return err(failed("bad-request", "a project robot can have permissions only in its own project"));
}

async function readGrant(
  reader: Reader,
  identity: Identity,
  { kind, namespace, access, repositories }: ApiRobotPermission,
  before: readonly RobotGrant[],
): Promise<Result<RobotGrant, ApiReply>> {
  const permissions = [...new Set(access.map(({ resource, action }) => `${resource}:${action}`))];
  const catalogue: ReadonlySet<string> = kind === "system" ? systemCatalogue : projectCatalogue;
  const unknown = permissions.find((permission) => !catalogue.has(permission));
  if (unknown !== undefined) {
    const message = `${unknown} is not a ${kind} permission; see /api/v2.0/permissions`;
    return err(failed("bad-request", message));
  }
  if (kind === "system") {
    const grant = { kind, permissions: permissions as SystemPermission[] };
    if (repositories?.length)
      return err(failed("bad-request", "a system permission cannot be limited to repositories"));
    if (namespace !== "/")
      return err(failed("bad-request", "the namespace of a system permission must be /"));
    const missing = missingForRobot(await subjectIn(reader, identity, null), grant);
    return missing === null ? ok(grant) : err(notOwn(identity, missing, namespace));
  }
  const project = await findNamespace(reader, namespace);
  if (project === "unknown") return err(unknownProject(identity, namespace));
  const whole = {
    kind,
    project: project?.id ?? "*",
    permissions: permissions as ProjectPermission[],
  } as const;
  const parsed = repositories && parseRepositoryLimit(repositories, project?.name);
  if (parsed?.ok === false) return err(failed("bad-request", parsed.error));
  const limit = parsed?.value ?? inheritedLimit(before, whole);
  if (limit === null) {
    const remedy = "give repositories in each permission, or [] for all";
    return err(
      failed("bad-request", `the robot has several repository limits in ${namespace}; ${remedy}`),
    );
  }
  const grant = limit.length === 0 ? whole : { ...whole, repositories: limit };
  const missing = missingForRobot(await subjectIn(reader, identity, project?.name ?? null), {
    ...grant,
    project,
  });
  if (missing === null) return ok(grant);
  return err(
    notOwn(identity, missing, `${namespace} for ${limit.join(", ") || "all repositories"}`),
  );
}

/** Returns a 403 reply if the caller would gain a permission by logging in as the robot. */
export async function denyRobotTakeover(
  reader: Reader,
  identity: Identity,
  robot: Robot,
): Promise<ApiReply | null> {
  // Only administrators can update a system robot.
  if (robot.project === null) return null;
  const project = { ...robot.project, public: false };
  const subject = await subjectIn(reader, identity, project.name);
  for (const grant of robot.grants) {
    const missing = missingForRobot(
      subject,
      grant.kind === "system" ? grant : { ...grant, project },
    );
    if (missing === null) continue;
    const cause = `it has the permission ${missing} where ${actorOf(identity)} does not`;
    return failed("forbidden", `cannot change robot ${robot.name}: ${cause}`);
  }
  return null;
}

/** Returns a warning for each permission that a limit switches off. */
export function limitWarnings(grants: readonly RobotGrant[]): string[] {
  const given = new Set(
    grants.filter(isLimited).flatMap((grant) => grant.permissions as ProjectPermission[]),
  );
  return [...given]
    .filter((permission) => !limitablePermissions.has(permission))
    .map((permission) => `${permission}: it concerns the whole project, but the robot is limited`);
}

/** Returns null for `*`, which means all projects. */
async function findNamespace(reader: Reader, text: string): Promise<Project | null | "unknown"> {
  if (text === "*") return null;
  const name = parseProjectName(text);
  return (name === null ? null : await findProject(reader, name)) ?? "unknown";
}

function notOwn(identity: Identity, permission: string, namespace: string): ApiReply {
  const message = `${actorOf(identity)} lacks the permission ${permission} in ${namespace}`;
  return failed("forbidden", `${message}, so cannot grant it to a robot`);
}

/** Only an administrator learns that the project does not exist. */
function unknownProject(identity: Identity, name: string): ApiReply {
  if (isAdmin(identity)) return failed("not-found", `project ${name} not found`);
  return failed("forbidden", `you have no permissions in project ${name}`);
}
