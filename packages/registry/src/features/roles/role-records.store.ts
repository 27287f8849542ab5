// Reads the records of custom roles. Their keys have one kind:
//
//   1 ‖ id:u32   the role

import type { Key, Reader } from "@sampan/kv/txn";
import type { ProjectPermission } from "../../core/permission.ts";
import type { MemberRole } from "../../core/rbac.ts";
import { u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { decodeJson } from "../../meta/record-bytes.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { customRolesMax } from "../../schema/role.ts";

export interface CustomRole {
  readonly id: number;
  readonly name: string;
  readonly description: string;
  readonly permissions: readonly ProjectPermission[];
}

export const roleVersion = 1;
const prefix = featurePrefix("roles", 1);

export const roleKey = (id: number): Key => bytes(prefix + u32Segment(id));

export async function findCustomRole(reader: Reader, id: number): Promise<CustomRole | null> {
  const value = isSequenceNumber(id) ? await reader.get(roleKey(id)) : null;
  return value && decodeJson<CustomRole>(value, roleVersion);
}

/** Ordered by name. */
export async function listCustomRoles(reader: Reader): Promise<CustomRole[]> {
  const entries = await reader.scan(under(prefix), { limit: customRolesMax });
  return entries
    .map(({ value }) => decodeJson<CustomRole>(value, roleVersion))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export async function findRoleName(reader: Reader, role: MemberRole): Promise<string> {
  return typeof role === "string"
    ? role
    : ((await findCustomRole(reader, role))?.name ?? String(role));
}
