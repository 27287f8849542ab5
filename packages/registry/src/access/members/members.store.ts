// Project members and their roles. A member is identified by its user id, so a renamed user retains
// its roles and a new user with an old name has none.
//
// A member is a user or a group. Adding one locks it and the project, so it conflicts with the deletion
// of either. The functions here return the roles that were assigned; roles.store.ts combines a user's
// own with its groups'.

import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  findReservedId,
  idOfRole,
  idSequences,
  isSequenceNumber,
  lastNumber,
  type MemberRole,
  memberRoleOf,
  type NewObject,
  oneSnapshot,
  type ProjectName,
  projectRecords,
  readBatch,
  reservedIdMax,
  runTransaction,
  scanRows,
} from "../../base/index.ts";
import { reservedNameOf } from "../groups/group.core.ts";
import { findGroupById, groupRecords } from "../groups/group-records.store.ts";
import { findCustomRole, findRoleName, roleRecords } from "../roles/role-records.store.ts";
import { userIds, userRecords } from "../users/tables.store.ts";
import { findUserById, userNameCharsMax } from "../users/users.store.ts";
import {
  type MemberRecord,
  type MembershipId,
  memberProjects,
  memberRecords,
  membershipKeys,
} from "./tables.store.ts";

/**
 * Per project, because deleting it removes all its members in one transaction, at two keys each.
 */
export const membersMax = 2_000;

export interface Assignment {
  readonly role: MemberRole;
  /** The limit (base/core/repository-limit.ts). Absent for the whole project. */
  readonly repositories?: readonly string[] | undefined;
  /** Absent if the ID follows from that of the user or group (`memberIdOf`). */
  readonly memberId?: number | undefined;
}

export interface Member extends Assignment {
  readonly userId: number;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
}

function memberIn(userId: number, record: MemberRecord): Member {
  return { ...record, userId, role: memberRoleOf(record.role) };
}

export function assignmentIn({ role, repositories, memberId }: MemberRecord): Assignment {
  return {
    role: memberRoleOf(role),
    ...(repositories && { repositories }),
    ...(memberId && { memberId }),
  };
}

/** Returns the members that are users, ordered by id. Both lists omit unreadable records. */
export async function listMembers(reader: Reader, project: ProjectName): Promise<Member[]> {
  const range = memberRecords.range({ project, kind: "user" });
  const rows = await memberRecords.readable.scan(reader, range, { limit: membersMax });
  return rows.map(({ id, value }) => memberIn(id.id, value));
}

/** Returns the members that can have this user name: one at most, or all if its user is unreadable. */
export async function listMembersNamed(
  reader: Reader,
  project: ProjectName,
  name: string,
): Promise<Member[]> {
  // A key cannot have a zero byte.
  if (name.includes("\0") || name.length > userNameCharsMax) return [];
  const user = await userRecords.withFallback("unreadable").get(reader, name);
  if (user === "unreadable") return listMembers(reader, project);
  if (user === null) return [];
  const record = await memberRecords.readable.get(reader, { project, kind: "user", id: user.id });
  return record === null ? [] : [memberIn(user.id, record)];
}

export interface GroupMember extends Assignment {
  readonly groupId: number;
}

/** Returns the members that are groups, ordered by id. */
export async function listGroupMembers(
  reader: Reader,
  project: ProjectName,
): Promise<GroupMember[]> {
  const range = memberRecords.range({ project, kind: "group" });
  const rows = await memberRecords.readable.scan(reader, range, { limit: membersMax });
  return rows.map(({ id, value }) => ({ groupId: id.id, ...assignmentIn(value) }));
}

export interface Membership extends Assignment {
  readonly project: ProjectName;
  /** Set if the member is a group. */
  readonly groupId?: number;
}

/** The most projects that are listed for one user. */
const membershipsMax = 10_000;

/** Returns the projects that the user is a member of, ordered by name. */
export async function listMemberships(
  reader: Reader,
  userId: number,
  limit = membershipsMax,
): Promise<Membership[]> {
  const found: Membership[] = [];
  const range = memberProjects.range({ kind: "user", id: userId });
  const options = { limit: Math.min(limit, membershipsMax) };
  for await (const page of memberProjects.pages(oneSnapshot(reader), range, options)) {
    found.push(...page.map(({ id, value }) => ({ project: id.project, ...assignmentIn(value) })));
    if (found.length >= limit) break;
  }
  return found.slice(0, limit);
}

/** The most memberships that are listed for all groups of one user. */
const groupMembershipsMax = 100_000;
const groupPageSize = 1_000;

/**
 * Returns the memberships of the groups, ordered by group and project name. A user may be in hundreds
 * of groups, few of which have roles. So one scan covers many groups, and skips ahead after each page.
 */
export async function listGroupMemberships(
  reader: Reader,
  groupIds: readonly number[],
  limit = groupMembershipsMax,
): Promise<(Membership & GroupMember)[]> {
  const wanted = new Set(groupIds);
  const ids = [...wanted].sort((a, b) => a - b);
  const rangeOf = (id: number, after?: MembershipId) =>
    memberProjects.range({ kind: "group", id }, after);
  const found: (Membership & GroupMember)[] = [];
  if (ids[0] === undefined) return found;
  const { end } = rangeOf(ids.at(-1) ?? 0);
  for (let { start } = rangeOf(ids[0]); found.length < limit;) {
    // The records of other groups are not decoded, because they may be damaged.
    const entries = await reader.scan({ start, end }, { limit: groupPageSize });
    const rows = entries.map(({ key, value }) => ({ ...memberProjects.idOf(key), value }));
    for (const { id: groupId, project, value } of rows.filter(({ id }) => wanted.has(id))) {
      found.push({ groupId, project, ...assignmentIn(memberProjects.decode(value)) });
    }
    const last = rows[groupPageSize - 1];
    const nextId = last && ids.find((id) => id >= last.id);
    if (nextId === undefined) break;
    start = rangeOf(nextId, nextId === last?.id ? last : undefined).start;
  }
  return found.slice(0, limit);
}

/** Returns the first projects in which a member has the role. No index exists, so it reads all members. */
export async function findProjectsWithRole(
  reader: Reader,
  role: MemberRole,
  limit: number,
): Promise<string[]> {
  const projects = new Set<string>();
  const rows = scanRows(reader, memberRecords.readable, memberRecords.range(), membersMax);
  for await (const { id, value } of rows) {
    if (value.role === idOfRole(role)) projects.add(id.project);
    if (projects.size >= limit) break;
  }
  return [...projects].slice(0, limit);
}

export interface MemberChange extends Assignment {
  readonly project: ProjectName;
  readonly userId: number;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type MemberRef = { readonly userId: number } | { readonly groupId: number };

/** A change to a user's or a group's membership. */
type Change = Omit<MemberChange, "userId"> & MemberRef;
type Removal = Omit<MemberChange, "userId" | keyof Assignment> & MemberRef;

export type MemberFailure =
  | { readonly code: "project-unknown" }
  | { readonly code: "user-unknown" }
  | { readonly code: "group-unknown" }
  | { readonly code: "role-unknown" }
  | { readonly code: "member-exists" }
  /** The project already has `membersMax` members. */
  | { readonly code: "members-too-many" }
  | { readonly code: "member-unknown" };

/** Checks the member's current assignment inside the transaction. Returns a refusal, or null. */
type Guard<Refusal> = (reader: Reader, current: Assignment) => Promise<Refusal | null>;

const roleKeys = ({ role }: Assignment) =>
  typeof role === "number" ? [roleRecords.key(role)] : [];

/** Returns false if the role does not exist. The lock conflicts with its deletion. */
async function lockRole(transaction: Transaction, { role }: Assignment): Promise<boolean> {
  if (typeof role === "string") return true;
  await transaction.lock([roleRecords.key(role)]);
  return (await findCustomRole(transaction, role)) !== null;
}

/** The transaction must have found or created the project. */
export function putMember(transaction: Transaction, what: Change, createdMs: number): void {
  const { repositories = [], memberId, nowMs: updatedMs } = what;
  const record: MemberRecord = {
    role: idOfRole(what.role),
    createdMs,
    updatedMs,
    ...(memberId && { memberId }),
    ...(repositories.length > 0 && { repositories }),
  };
  for (const each of [memberRecords, memberProjects])
    each.put(transaction, membershipOf(what), record);
}

export function addMember(
  store: Store,
  what: Change,
): Promise<Result<null, MemberFailure | CommitFailure>> {
  return runTransaction<null, MemberFailure>(store, async (transaction, attempt) => {
    if (attempt.isRetry)
      await transaction.lock([projectRecords.key(what.project), ...roleKeys(what)], { hot: true });
    if (!(await lockRole(transaction, what))) return err({ code: "role-unknown" });
    const entity = await findEntity(transaction, what);
    if (entity === null) return err({ code: "userId" in what ? "user-unknown" : "group-unknown" });
    const [hasProject, isMember] = await readBatch(transaction, [
      projectRecords.presence(what.project),
      memberRecords.presence(membershipOf(what)),
    ]);
    if (!hasProject) return err({ code: "project-unknown" });
    if (isMember && attempt.mayBeDone) return ok(null);
    if (isMember) return err({ code: "member-exists" });
    const others = await transaction.scan(memberRecords.range({ project: what.project }), {
      limit: membersMax,
      keysOnly: true,
    });
    if (others.length === membersMax) return err({ code: "members-too-many" });
    await transaction.lock([projectRecords.key(what.project), ...entity.keys]);
    const name = "userId" in what ? entity.name : `group:${reservedNameOf(entity)}`;
    const memberId = what.memberId ?? (await newMemberId(transaction, { ...what, name }));
    putMember(transaction, { ...what, memberId }, what.nowMs);
    await addEvent(transaction, what, "create");
    return ok(null);
  });
}

/** Without `repositories` the limit stays unchanged. An empty list removes it. */
export function setMemberRole<Refusal = never>(
  store: Store,
  what: Change,
  guard?: Guard<Refusal>,
): Promise<Result<null, MemberFailure | CommitFailure | Refusal>> {
  return runTransaction<null, MemberFailure | Refusal>(store, async (transaction, attempt) => {
    if (attempt.isRetry)
      await transaction.lock([memberRecords.key(membershipOf(what)), ...roleKeys(what)], {
        hot: true,
      });
    const record = await readMembership(transaction, what);
    if (record === null) return err({ code: "member-unknown" });
    const { role, repositories: before = [], createdMs, memberId } = record;
    const { repositories = before } = what;
    const isSame = role === idOfRole(what.role) && repositories.join(" ") === before.join(" ");
    // The first attempt may have taken the caller's own permission away.
    if (isSame && attempt.mayBeDone) return ok(null);
    const refusal = await guard?.(transaction, assignmentIn(record));
    if (refusal) return err(refusal);
    if (isSame) return ok(null);
    if (!(await lockRole(transaction, what))) return err({ code: "role-unknown" });
    putMember(transaction, { ...what, repositories, memberId }, createdMs);
    await addEvent(transaction, { ...what, repositories }, "update");
    return ok(null);
  });
}

export function removeMember<Refusal = never>(
  store: Store,
  what: Removal,
  guard?: Guard<Refusal>,
): Promise<Result<null, MemberFailure | CommitFailure | Refusal>> {
  return runTransaction<null, MemberFailure | Refusal>(store, async (transaction, attempt) => {
    const record = await readMembership(transaction, what);
    if (record === null) return attempt.mayBeDone ? ok(null) : err({ code: "member-unknown" });
    const refusal = await guard?.(transaction, assignmentIn(record));
    if (refusal) return err(refusal);
    for (const key of membershipKeys(membershipOf(what))) transaction.delete(key);
    await addEvent(transaction, what, "delete");
    return ok(null);
  });
}

export interface NamedMember extends Assignment {
  readonly name: string;
  /** Empty unless the member is an LDAP group. */
  readonly dn: string;
}

type InProject = MemberRef & { readonly project: ProjectName };

/** Returns the name and the assigned role of a user or group, or null if it is not a member. */
export async function findNamedMember(
  reader: Reader,
  what: InProject,
): Promise<NamedMember | null> {
  const record = await readMembership(reader, what);
  const entity = record && (await findEntity(reader, what));
  return record && entity && { name: entity.name, dn: entity.dn, ...assignmentIn(record) };
}

async function readMembership(reader: Reader, what: InProject): Promise<MemberRecord | null> {
  return isSequenceNumber(idOf(what)) ? memberRecords.get(reader, membershipOf(what)) : null;
}

/** Returns the name of the user or group, and the keys that its deletion writes. */
async function findEntity(
  reader: Reader,
  what: MemberRef,
): Promise<{ readonly name: string; readonly dn: string; readonly keys: readonly Key[] } | null> {
  if ("userId" in what) {
    const user = await findUserById(reader, what.userId);
    return (
      user && { name: user.name, dn: "", keys: [userIds.key(user.id), userRecords.key(user.name)] }
    );
  }
  const group = await findGroupById(reader, what.groupId);
  return group && { name: group.name, dn: group.dn, keys: [groupRecords.key(group.id)] };
}

/** Added to a group's id to form its member id. It is above every user id, and leaves room in 31 bits. */
const groupMemberIdBase = 1_000_000_000;

export function memberIdOf(member: MemberRef & Pick<Assignment, "memberId">): number {
  return (
    member.memberId ?? ("userId" in member ? member.userId : groupMemberIdBase + member.groupId)
  );
}

/** An ID that does not follow from the user's or group's has no index, and takes a read of all members. */
export async function findMemberById(
  reader: Reader,
  project: ProjectName,
  id: number,
): Promise<MemberRef | null> {
  const likely = id > groupMemberIdBase ? { groupId: id - groupMemberIdBase } : { userId: id };
  const record = isSequenceNumber(idOf(likely))
    ? await memberRecords.readable.get(reader, membershipOf({ ...likely, project }))
    : null;
  if (record !== null && memberIdOf({ ...likely, ...assignmentIn(record) }) === id) return likely;
  const user = (await listMembers(reader, project)).find((each) => memberIdOf(each) === id);
  if (user !== undefined) return { userId: user.userId };
  const group = (await listGroupMembers(reader, project)).find((each) => memberIdOf(each) === id);
  return group === undefined ? null : { groupId: group.groupId };
}

/**
 * Returns the ID to store for a new member, if any. Harbor numbers the members themselves, so after an
 * import a user's own ID could be that of another member. A member's ID may be used again, because no
 * record refers to it.
 */
export async function newMemberId(
  reader: Reader,
  member: InProject & NewObject,
): Promise<number | undefined> {
  if ((await lastNumber(reader, idSequences.member)) === 0) return undefined;
  const reserved = Number(await findReservedId(reader, "member", member));
  if (reserved > 0 && (await findMemberById(reader, member.project, reserved)) === null)
    return reserved;
  return "userId" in member ? reservedIdMax + member.userId : undefined;
}

export function idOf(member: MemberRef): number {
  return "userId" in member ? member.userId : member.groupId;
}

function membershipOf(what: InProject): MembershipId {
  return { project: what.project, kind: "userId" in what ? "user" : "group", id: idOf(what) };
}

/** Removes all users and groups from a project that is being deleted. */
export async function removeProjectMembers(
  transaction: Transaction,
  project: ProjectName,
): Promise<void> {
  const range = memberRecords.range({ project });
  for (const id of await memberRecords.scanIds(transaction, range, { limit: 2 * membersMax })) {
    for (const key of membershipKeys(id)) transaction.delete(key);
  }
}

async function addEvent(
  transaction: Transaction,
  what: Removal & Partial<Assignment>,
  operation: "create" | "update" | "delete",
): Promise<void> {
  const entityName = (await findEntity(transaction, what))?.name ?? String(idOf(what));
  const name = "userId" in what ? entityName : `group:${entityName}`;
  const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: what.nowMs });
  const limit = what.repositories?.join(" ") || "all repositories";
  const details =
    what.role === undefined ? "" : `${await findRoleName(transaction, what.role)} in ${limit}`;
  outbox.add({
    type: "managed",
    resource: "member",
    project: what.project,
    operation,
    name,
    details,
  });
}
