// Each membership has two equal records, one under the project and one under the user or group.

import type { Key } from "@sampan/kv/txn";
import {
  fields,
  idSequences,
  json,
  lastNumber,
  oneOf,
  type ProjectName,
  project,
  type Repair,
  reservedIdMax,
  roleIds,
  type Table,
  table,
  u32,
} from "../../base/index.ts";

export interface MembershipId {
  readonly project: ProjectName;
  readonly kind: "user" | "group";
  /** The ID of the user or group. */
  readonly id: number;
}

export interface MemberRecord {
  readonly role: number;
  readonly repositories?: readonly string[];
  readonly memberId?: number;
  readonly createdMs: number;
  readonly updatedMs: number;
}

const kind = oneOf({ user: 1, group: 2 });

const value = json<MemberRecord>(2);

const name = (of: MembershipId) => `the ${of.kind} ${of.id} as a member of project ${of.project}`;

export const memberRecords: Table<MembershipId, MemberRecord> = table({
  prefix: "SM",
  key: fields({ project, kind, id: u32 }),
  value,
  name,
  repair: (repair, id) => copyFrom(memberProjects, repair, id),
});

export const memberProjects: Table<MembershipId, MemberRecord> = table({
  prefix: "SN",
  key: fields({ kind, id: u32, project }),
  value,
  name,
  repair: (repair, id) => copyFrom(memberRecords, repair, id),
});

export function membershipKeys(id: MembershipId): readonly [Key, Key] {
  return [memberRecords.key(id), memberProjects.key(id)];
}

/** If both records are damaged, the member gets the least role, for a repository that does not exist. */
async function copyFrom(
  twins: Table<MembershipId, MemberRecord>,
  { transaction, nowMs }: Repair,
  member: MembershipId,
): Promise<MemberRecord | null> {
  const twin = await twins.withFallback("unreadable").get(transaction, member);
  if (twin !== "unreadable") return twin;
  // After an import, a user's own ID could be that of another member.
  const needsId = member.kind === "user" && (await lastNumber(transaction, idSequences.member)) > 0;
  const least = {
    role: roleIds.limitedGuest,
    repositories: ["damaged-record"],
    createdMs: nowMs,
    updatedMs: nowMs,
    ...(needsId && { memberId: reservedIdMax + member.id }),
  };
  twins.put(transaction, member, least);
  return least;
}
