// A user's effective role in a project: the highest of its own role and the roles of its groups.
// Every decision about what a user may see or do reads roles from here.

import type { Reader } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import type { Role } from "../../core/rbac.ts";
import { userKey } from "../users/user-keys.store.ts";
import { decodeUser, type User } from "../users/users.store.ts";
import { groupMembershipKeys, memberKey } from "./member-keys.store.ts";
import {
  decodeRole,
  listGroupMemberships,
  listMemberships,
  type Membership,
} from "./members.store.ts";

type UserRef = Pick<User, "id" | "name">;

/** Each role has all permissions of the roles below it. */
const ranks: Readonly<Record<Role, number>> = {
  limitedGuest: 1,
  guest: 2,
  developer: 3,
  maintainer: 4,
  projectAdmin: 5,
};

function higherRole(a: Role | null, b: Role | null): Role | null {
  return a === null || (b !== null && ranks[b] > ranks[a]) ? b : a;
}

/** Costs one read for a user without groups, and two otherwise. Hot path. */
export async function findRole(
  reader: Reader,
  user: UserRef,
  project: ProjectName,
): Promise<Role | null> {
  const [own = null, record = null] = await reader.getMany([
    memberKey(project, user.id),
    userKey(user.name),
  ]);
  const keys = groupIdsIn(record, user).map((id) => groupMembershipKeys(project, id)[0]);
  const values = keys.length === 0 ? [own] : [own, ...(await reader.getMany(keys))];
  return values.map((value) => value && decodeRole(value)).reduce(higherRole, null);
}

/** Returns the user's role in each of the projects in which it has one. Fewer than `readKeysMax`. */
export async function findRoles(
  reader: Reader,
  user: UserRef,
  projects: readonly ProjectName[],
): Promise<ReadonlyMap<ProjectName, Role>> {
  const keys = projects.map((project) => memberKey(project, user.id));
  const [record = null, ...values] = await reader.getMany([userKey(user.name), ...keys]);
  const own = projects.flatMap((project, index) => {
    const value = values[index] ?? null;
    const role = value && decodeRole(value);
    return role === null ? [] : { project, role };
  });
  const asked = new Set(projects);
  const ofGroups = await listGroupMemberships(reader, groupIdsIn(record, user));
  return highestRoles([...own, ...ofGroups.filter(({ project }) => asked.has(project))]);
}

/** Returns the projects in which the user has a role, ordered by name. */
export async function listRoles(reader: Reader, user: UserRef): Promise<Membership[]> {
  const own = await listMemberships(reader, user.id);
  const groupIds = groupIdsIn(await reader.get(userKey(user.name)), user);
  if (groupIds.length === 0) return own;
  const roles = highestRoles([...own, ...(await listGroupMemberships(reader, groupIds))]);
  const memberships = [...roles].map(([project, role]) => ({ project, role }));
  return memberships.sort((a, b) => (a.project < b.project ? -1 : 1));
}

function highestRoles(memberships: readonly Membership[]): Map<ProjectName, Role> {
  const roles = new Map<ProjectName, Role>();
  for (const { project, role } of memberships) {
    roles.set(project, higherRole(roles.get(project) ?? null, role) ?? role);
  }
  return roles;
}

/** The record under the user's name may belong to a new user with the same name. */
function groupIdsIn(record: Uint8Array | null, { id }: UserRef): readonly number[] {
  const user = record && decodeUser(record);
  return user?.id === id ? (user.groupIds ?? []) : [];
}
