// Limits on what a caller can hand out. A credential that expires must not be
// exchanged for one that lasts longer: a robot, a password or a new administrator. The exception is
// a robot that was given `user:create` or `user:update`: it can manage users who administer nothing.
// No caller gives a member more than it has; robot-grants.api.ts checks the same for robots.

import type { Reader } from "@sampan/kv/txn";
import {
  type AskedProject,
  findProjects,
  ignoreUnreadable,
  isoTime,
  missingForRole,
  type RoleGrant,
} from "../../base/index.ts";
import { actorOf, type Identity } from "../auth/auth.ts";
import { usesOidcToken } from "../auth/identity.ts";
import { isAdmin, subjectIn } from "../auth/permissions/permissions.ts";
import type { Assignment } from "../members/members.store.ts";
import { findPermissions, listRoles, withPermissions } from "../members/roles.store.ts";
import { expiryOf, type Robot } from "../robots/robots.store.ts";
import { findRoleName } from "../roles/role-records.store.ts";
import type { User } from "../users/users.store.ts";
import { failed } from "./failure.ts";
import type { ApiReply } from "./route.ts";

const dayMs = 24 * 60 * 60_000;

/** Returns when the caller's credential expires, or null if it never does. */
function expiryMsOf(identity: Identity): number | null {
  return identity.type === "user" || identity.type === "robot"
    ? (identity.expiresMs ?? null)
    : null;
}

/**
 * Returns a 403 reply if the caller's credential expires, and null otherwise. `action` is something
 * whose result never expires, such as "enable a user".
 */
export function denyIfExpiring(identity: Identity, action: string): ApiReply | null {
  const expiresMs = expiryMsOf(identity);
  if (expiresMs === null) return null;
  const [credential, remedy] = describeCredential(identity);
  return failed(
    "forbidden",
    `cannot ${action}: the result would outlive this ${credential}, ` +
      `which expires at ${isoTime(expiresMs)}; ${remedy}`,
  );
}

function describeCredential(identity: Identity): readonly [name: string, remedy: string] {
  if (usesOidcToken(identity)) {
    return identity.type === "robot"
      ? ["OIDC token", "log in with the robot's secret, or ask an administrator to do it"]
      : ["ID token", "use the portal, or log in with your CLI secret"];
  }
  if (identity.type === "robot") {
    return [
      "robot",
      "ask an administrator to do it, or to run: sampan robot renew NAME --expires never",
    ];
  }
  return [
    "access token",
    "log in with your password, or use a token from: sampan token create NAME --expires never",
  ];
}

/**
 * Like `denyIfExpiring`, but allows a robot that logged in with its secret. A robot manages users only
 * if it was given that permission by name, whereas an administrator's token has it implicitly.
 */
export function denyIfExpiringToken(identity: Identity, action: string): ApiReply | null {
  const isRobotSecret = identity.type === "robot" && !usesOidcToken(identity);
  return isRobotSecret ? null : denyIfExpiring(identity, action);
}

/** Returns a 403 reply if the robot expires later than the caller's credential, and null otherwise. */
export function denyIfOutlived(
  identity: Identity,
  robot: Pick<Robot, "createdMs" | "durationDays">,
  action: string,
): ApiReply | null {
  const callerExpiresMs = expiryMsOf(identity);
  const robotExpiresS = expiryOf(robot);
  if (callerExpiresMs === null) return null;
  if (robotExpiresS !== null && robotExpiresS * 1000 <= callerExpiresMs) return null;
  const days = durationDaysWithin(identity, robot.createdMs);
  const limit = days >= 1 ? ` with a duration of more than ${days} d` : "";
  return denyIfExpiring(identity, action + limit);
}

/** Returns the longest duration, in whole days, that the caller can give a robot created at that time. */
export function durationDaysWithin(identity: Identity, createdMs: number): number {
  const expiresMs = expiryMsOf(identity) ?? Number.POSITIVE_INFINITY;
  // A robot's duration counts from the start of the second in which it was created.
  return Math.floor((expiresMs - Math.floor(createdMs / 1000) * 1000) / dayMs);
}

/**
 * Returns a 403 reply if the caller would gain permissions by logging in as the user, and null
 * otherwise. A caller that sets a password can log in with it. A project administrator can create
 * lasting robots, so an expiring robot cannot set the password of one.
 */
export async function denyTakeover(
  reader: Reader,
  identity: Identity,
  user: User,
): Promise<ApiReply | null> {
  if (isAdmin(identity)) return null;
  // The message names no project, because the caller may not be allowed to see it.
  const denied = failed(
    "forbidden",
    `cannot set the password of ${user.name}: this user has permissions that ` +
      `${actorOf(identity)} does not have; ask an administrator`,
  );
  if (user.admin || identity.type !== "robot") return denied;
  const subject = await subjectIn(reader, identity, null);
  const memberships = await listRoles(reader, user);
  if (memberships.length > membershipsCheckedMax) return denied;
  const grants = await withPermissions(reader, memberships).catch(ignoreUnreadable);
  // A damaged role may have any permission.
  if (grants === null) return denied;
  const names = new Set(grants.map(({ project }) => project));
  const projects = await findProjects(reader, [...names]);
  // The list omits a project whose record is unreadable.
  if (projects.length < names.size) return denied;
  for (const project of projects) {
    const held = grants.filter((grant) => grant.project === project.name);
    if (held.some((grant) => missingForRole(subject, project, grant) !== null)) return denied;
  }
  return grants.some(administers)
    ? denyIfExpiring(identity, "set the password of a project administrator")
    : null;
}

/** Only an administrator can set the password of a user with more memberships than this. */
const membershipsCheckedMax = 1_000;

/** Returns true if the role can make lasting credentials, itself or through another member. */
export function administers({ permissions }: RoleGrant): boolean {
  return [...permissions].some((permission) => /^(robot|member):(create|update)$/.test(permission));
}

/** Returns a 403 reply if the caller cannot give a member that role and limit, and null otherwise. */
export async function denyAssignment(
  reader: Reader,
  identity: Identity,
  project: AskedProject,
  { role, repositories }: Assignment,
): Promise<ApiReply | null> {
  const limit = repositories?.length ? repositories : undefined;
  const grant = { permissions: await findPermissions(reader, role), repositories: limit };
  const missing = missingForRole(await subjectIn(reader, identity, project.name), project, grant);
  if (missing === null) {
    return administers(grant) ? denyIfExpiring(identity, "appoint a project administrator") : null;
  }
  const where = `in project ${project.name}${limit ? ` for ${limit.join(", ")}` : ""}`;
  const message = `${actorOf(identity)} lacks the permission ${missing} ${where}`;
  return failed(
    "forbidden",
    `cannot grant the role ${await findRoleName(reader, role)}: ${message}`,
  );
}

/** Returns a 403 reply if the member has a permission that the caller lacks, and null otherwise. */
export async function denyMemberChange(
  reader: Reader,
  identity: Identity,
  project: AskedProject,
  { role, repositories }: Assignment,
): Promise<ApiReply | null> {
  // As in Harbor, a robot that demotes or removes people needs no access to the project's content.
  if (identity.type === "robot") return null;
  const grant = { permissions: await findPermissions(reader, role), repositories };
  const missing = missingForRole(await subjectIn(reader, identity, project.name), project, grant);
  if (missing === null) return null;
  const cause = `it has the permission ${missing}, which ${actorOf(identity)} lacks`;
  return failed("forbidden", `cannot change this member of project ${project.name}: ${cause}`);
}
