// The records of custom roles. role-changes.store.ts writes them.

import type { Reader } from "@sampan/kv/txn";
import {
  customRolesMax,
  ignoreUnreadable,
  isSequenceNumber,
  json,
  type MemberRole,
  type ProjectPermission,
  table,
  u32,
} from "../../base/index.ts";

export interface CustomRole {
  readonly id: number;
  readonly name: string;
  readonly description: string;
  readonly permissions: readonly ProjectPermission[];
}

export const roleRecords = table({
  prefix: ["roles", 1],
  key: u32,
  value: json<CustomRole>(),
  name: "the role",
  // Members keep the role, so an administrator can give it its permissions again.
  repair: (_, id): CustomRole => ({ id, name: `damaged-${id}`, description: "", permissions: [] }),
});

export async function findCustomRole(reader: Reader, id: number): Promise<CustomRole | null> {
  return isSequenceNumber(id) ? roleRecords.get(reader, id) : null;
}

/** Returns the readable roles, ordered by name. */
export async function listCustomRoles(reader: Reader): Promise<CustomRole[]> {
  // A damaged role does not count towards the limit, so there may be more.
  const options = { limit: 2 * customRolesMax };
  const rows = await roleRecords.readable.scan(reader, roleRecords.range(), options);
  return rows.map(({ value }) => value).sort((a, b) => (a.name < b.name ? -1 : 1));
}

export async function findRoleName(reader: Reader, role: MemberRole): Promise<string> {
  if (typeof role === "string") return role;
  return (await findCustomRole(reader, role).catch(ignoreUnreadable))?.name ?? String(role);
}
