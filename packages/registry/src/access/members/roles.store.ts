// A user's roles in a project: its own and those of its groups, each with its limit.
// Every decision about what a user may see or do reads roles from here.

import type { Reader } from "@sampan/kv/txn";
import {
  ignoreUnreadable,
  type MemberRole,
  type ProjectName,
  type ProjectPermission,
  permissionsOfRole,
  type RoleGrant,
  readBatch,
} from "../../base/index.ts";
import { findCustomRole } from "../roles/role-records.store.ts";
import { type UserRecord, userRecords } from "../users/tables.store.ts";
import type { User } from "../users/users.store.ts";
import {
  type Assignment,
  assignmentIn,
  listGroupMemberships,
  listMemberships,
  type Membership,
} from "./members.store.ts";
import { memberRecords } from "./tables.store.ts";

type UserRef = Pick<User, "id" | "name">;

/** Returns the permissions of a role. An unknown role has none, and a damaged one throws. */
export async function findPermissions(
  reader: Reader,
  role: MemberRole,
): Promise<ReadonlySet<ProjectPermission>> {
  if (typeof role === "string") return permissionsOfRole(role);
  return new Set((await findCustomRole(reader, role))?.permissions);
}

/** Adds the permissions to each assignment, reading each role once. A damaged role throws. */
export async function withPermissions<Assigned extends Assignment>(
  reader: Reader,
  assignments: readonly Assigned[],
  find = findPermissions,
): Promise<(Assigned & RoleGrant)[]> {
  const known = new Map<MemberRole, ReadonlySet<ProjectPermission>>();
  const grants = [];
  for (const assignment of assignments) {
    const permissions = known.get(assignment.role) ?? (await find(reader, assignment.role));
    known.set(assignment.role, permissions);
    grants.push({ ...assignment, permissions });
  }
  return grants;
}

/** A damaged role grants nothing here, which is safe only for the requester's own rights. */
export function withOwnPermissions<Assigned extends Assignment>(
  reader: Reader,
  assignments: readonly Assigned[],
): Promise<(Assigned & RoleGrant)[]> {
  return withPermissions(
    reader,
    assignments,
    async (at, role) =>
      (await findPermissions(at, role).catch(ignoreUnreadable)) ?? new Set<ProjectPermission>(),
  );
}

/** Costs one read for a user without groups, two otherwise, and one for each custom role. Hot path. */
export async function findGrants(
  reader: Reader,
  user: UserRef,
  project: ProjectName,
): Promise<RoleGrant[]> {
  const [own, record] = await readBatch(reader, [
    memberRecords.at({ project, kind: "user", id: user.id }),
    userRecords.at(user.name),
  ]);
  const groups = groupIdsIn(record, user).map((id) => ({ project, kind: "group", id }) as const);
  const members = [own, ...(await memberRecords.getMany(reader, groups))];
  return withOwnPermissions(
    reader,
    members.flatMap((member) => (member === null ? [] : assignmentIn(member))),
  );
}

/** Returns the user's roles in the projects, which must be fewer than `readKeysMax`. */
export async function findRoles(
  reader: Reader,
  user: UserRef,
  projects: readonly ProjectName[],
): Promise<Membership[]> {
  const [record, members] = await readBatch(reader, [
    userRecords.at(user.name),
    projects.map((project) => memberRecords.at({ project, kind: "user", id: user.id })),
  ]);
  const own = projects.flatMap((project, index) => {
    const member = members[index];
    return member ? { project, ...assignmentIn(member) } : [];
  });
  const asked = new Set(projects);
  const ofGroups = await listGroupMemberships(reader, groupIdsIn(record, user));
  return [...own, ...ofGroups.filter(({ project }) => asked.has(project))];
}

/**
 * Returns all roles of the user. A project appears once for each of its memberships. `limit` replaces
 * the default limits on its own roles and on those of its groups.
 */
export async function listRoles(
  reader: Reader,
  user: UserRef,
  limit?: number,
): Promise<Membership[]> {
  const own = await listMemberships(reader, user.id, limit);
  const groupIds = groupIdsIn(await userRecords.get(reader, user.name), user);
  return [...own, ...(await listGroupMemberships(reader, groupIds, limit))];
}

/** The record under the user's name may belong to a new user with the same name. */
function groupIdsIn(user: UserRecord | null, { id }: UserRef): readonly number[] {
  return user?.id === id ? (user.groupIds ?? []) : [];
}
