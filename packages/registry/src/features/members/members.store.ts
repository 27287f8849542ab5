// Project members and their roles. A member is identified by its user id, so a renamed user retains
// its roles and a new user with an old name has none.
//
// A member is a user or a group. Each membership has two records, one under the project and one under
// the member. Adding a member locks both, so it conflicts with the deletion of either. The functions
// here return the roles that were assigned; roles.store.ts combines a user's own with its groups'.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Entry, Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { idOfRole, type MemberRole, memberRoleOf } from "../../core/rbac.ts";
import { createOutbox } from "../../events/outbox.ts";
import { keyAfter, readKey } from "../../meta/keys.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { isSequenceNumber, lastNumber } from "../../meta/settings.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { reservedNameOf } from "../groups/group.core.ts";
import { groupKey } from "../groups/group-keys.store.ts";
import { findGroupById } from "../groups/group-records.store.ts";
import {
  findReservedId,
  idSequences,
  type NewObject,
  reservedIdMax,
} from "../imported-ids/ids.store.ts";
import { projectKey } from "../projects/project-keys.store.ts";
import { findCustomRole, findRoleName, roleKey } from "../roles/role-records.store.ts";
import { userIdKey, userKey } from "../users/user-keys.store.ts";
import { findUserById } from "../users/users.store.ts";
import {
  allMembersRange,
  groupMembershipKeys,
  groupProjectsRange,
  memberKey,
  memberProjectKey,
  memberProjectsRange,
  membersOfKindRange,
  membersRange,
} from "./member-keys.store.ts";

const memberVersion = 1;
/** A release without limits must refuse a limited member's record, or it would give the whole project. */
const limitedVersion = 2;

/**
 * Per project, because deleting it removes all its members in one transaction, at two keys each.
 */
export const membersMax = 2_000;

export interface Assignment {
  readonly role: MemberRole;
  /** The limit (core/repository-limit.ts). Absent for the whole project. */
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

interface MemberRecord {
  readonly role: number;
  readonly repositories?: readonly string[];
  readonly memberId?: number;
  readonly createdMs: number;
  readonly updatedMs: number;
}

function decodeMember(userId: number, bytes: Uint8Array): Member {
  const record = decodeJson<MemberRecord>(bytes, limitedVersion);
  return { ...record, userId, role: memberRoleOf(record.role) };
}

/** Decodes either record of a membership. */
export function decodeAssignment(bytes: Uint8Array): Assignment {
  const { role, repositories, memberId } = decodeJson<MemberRecord>(bytes, limitedVersion);
  return {
    role: memberRoleOf(role),
    ...(repositories && { repositories }),
    ...(memberId && { memberId }),
  };
}

export async function findMember(
  reader: Reader,
  project: ProjectName,
  userId: number,
): Promise<Member | null> {
  if (!isSequenceNumber(userId)) return null;
  const value = await reader.get(memberKey(project, userId));
  return value === null ? null : decodeMember(userId, value);
}

/** Reads the user's or group's ID from the key of a member. */
export function idIn(key: Key): number {
  const segments = readKey(key);
  segments.text();
  segments.u8();
  return segments.u32();
}

/** Returns the members that are users, ordered by id. Both lists omit unreadable records. */
export async function listMembers(reader: Reader, project: ProjectName): Promise<Member[]> {
  const entries = await reader.scan(membersOfKindRange(project, "user"), { limit: membersMax });
  return entries.flatMap(
    ({ key, value }) => readable(value, (bytes) => decodeMember(idIn(key), bytes)) ?? [],
  );
}

export interface GroupMember extends Assignment {
  readonly groupId: number;
}

/** Returns the members that are groups, ordered by id. */
export async function listGroupMembers(
  reader: Reader,
  project: ProjectName,
): Promise<GroupMember[]> {
  const entries = await reader.scan(membersOfKindRange(project, "group"), { limit: membersMax });
  return entries.flatMap(({ key, value }) => {
    const assignment = readable(value, decodeAssignment);
    return assignment === null ? [] : { groupId: idIn(key), ...assignment };
  });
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
  const entries: Entry[] = [];
  const options = { limit: Math.min(limit, membershipsMax) };
  for await (const page of scanPages(oneSnapshot(reader), memberProjectsRange(userId), options)) {
    entries.push(...page);
    if (entries.length >= limit) break;
  }
  return entries.slice(0, limit).map(({ key, value }) => {
    const segments = readKey(key);
    segments.u8();
    segments.u32();
    const project = segments.text() as ProjectName;
    return { project, ...decodeAssignment(value) };
  });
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
  const lastId = ids.at(-1) ?? 0;
  const found: (Membership & GroupMember)[] = [];
  let range = ids[0] === undefined ? null : groupProjectsRange(ids[0], lastId);
  while (range !== null && found.length < limit) {
    const entries = await reader.scan(range, { limit: groupPageSize });
    let groupId = 0;
    for (const { key, value } of entries) {
      const segments = readKey(key);
      segments.u8();
      groupId = segments.u32();
      if (!wanted.has(groupId)) continue;
      found.push({ groupId, project: segments.text() as ProjectName, ...decodeAssignment(value) });
    }
    const last = entries[groupPageSize - 1];
    const nextId = ids.find((id) => id >= groupId);
    if (last === undefined || nextId === undefined) break;
    range = groupProjectsRange(nextId, lastId);
    if (nextId === groupId) range = { ...range, start: keyAfter(last.key) };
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
  for await (const page of scanPages(oneSnapshot(reader), allMembersRange(), {
    limit: membersMax,
  })) {
    for (const { key, value } of page) {
      if (readable(value, decodeAssignment)?.role === role) projects.add(readKey(key).text());
    }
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

const roleKeys = ({ role }: Assignment) => (typeof role === "number" ? [roleKey(role)] : []);

/** Returns false if the role does not exist. The lock conflicts with its deletion. */
async function lockRole(transaction: Transaction, { role }: Assignment): Promise<boolean> {
  if (typeof role === "string") return true;
  await transaction.lock([roleKey(role)]);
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
  };
  const value =
    repositories.length === 0
      ? encodeJson(memberVersion, record)
      : encodeJson(limitedVersion, { ...record, repositories });
  for (const key of keysOf(what)) transaction.put(key, value);
}

export function addMember(
  store: Store,
  what: Change,
): Promise<Result<null, MemberFailure | CommitFailure>> {
  return runTransaction<null, MemberFailure>(store, async (transaction, attempt) => {
    if (attempt.isRetry)
      await transaction.lock([projectKey(what.project), ...roleKeys(what)], { hot: true });
    if (!(await lockRole(transaction, what))) return err({ code: "role-unknown" });
    const entity = await findEntity(transaction, what);
    if (entity === null) return err({ code: "userId" in what ? "user-unknown" : "group-unknown" });
    const keys = [projectKey(what.project), keysOf(what)[0]];
    const [project = null, member = null] = await transaction.getMany(keys);
    if (project === null) return err({ code: "project-unknown" });
    if (member !== null && attempt.mayBeDone) return ok(null);
    if (member !== null) return err({ code: "member-exists" });
    const others = await transaction.scan(membersRange(what.project), {
      limit: membersMax,
      keysOnly: true,
    });
    if (others.length === membersMax) return err({ code: "members-too-many" });
    await transaction.lock([projectKey(what.project), ...entity.keys]);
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
      await transaction.lock([keysOf(what)[0], ...roleKeys(what)], { hot: true });
    const value = await readMembership(transaction, what);
    if (value === null) return err({ code: "member-unknown" });
    const {
      role,
      repositories: before = [],
      createdMs,
      memberId,
    } = decodeJson<MemberRecord>(value, limitedVersion);
    const { repositories = before } = what;
    const isSame = role === idOfRole(what.role) && repositories.join(" ") === before.join(" ");
    // The first attempt may have taken the caller's own permission away.
    if (isSame && attempt.mayBeDone) return ok(null);
    const refusal = await guard?.(transaction, decodeAssignment(value));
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
    const value = await readMembership(transaction, what);
    if (value === null) return attempt.mayBeDone ? ok(null) : err({ code: "member-unknown" });
    const refusal = await guard?.(transaction, decodeAssignment(value));
    if (refusal) return err(refusal);
    for (const key of keysOf(what)) transaction.delete(key);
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
  const value = await readMembership(reader, what);
  const entity = value && (await findEntity(reader, what));
  return value && entity && { name: entity.name, dn: entity.dn, ...decodeAssignment(value) };
}

async function readMembership(reader: Reader, what: InProject): Promise<Uint8Array | null> {
  return isSequenceNumber(idOf(what)) ? reader.get(keysOf(what)[0]) : null;
}

/** Returns the name of the user or group, and the keys that its deletion writes. */
async function findEntity(
  reader: Reader,
  what: MemberRef,
): Promise<{ readonly name: string; readonly dn: string; readonly keys: readonly Key[] } | null> {
  if ("userId" in what) {
    const user = await findUserById(reader, what.userId);
    return user && { name: user.name, dn: "", keys: [userIdKey(user.id), userKey(user.name)] };
  }
  const group = await findGroupById(reader, what.groupId);
  return group && { name: group.name, dn: group.dn, keys: [groupKey(group.id)] };
}

/** Added to a group's id to form its member id. It is above every user id, and leaves room in 31 bits. */
const groupMemberIdBase = 1_000_000_000;

export function memberIdOf(member: MemberRef & Pick<Assignment, "memberId">): number {
  return (
    member.memberId ?? ("userId" in member ? member.userId : groupMemberIdBase + member.groupId)
  );
}

/** No index exists, so it reads the project's members. */
export async function findMemberById(
  reader: Reader,
  project: ProjectName,
  id: number,
): Promise<MemberRef | null> {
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

export function keysOf(what: InProject): readonly [Key, Key] {
  return "userId" in what
    ? membershipKeys(what.project, what.userId)
    : groupMembershipKeys(what.project, what.groupId);
}

/** Returns the keys of both records of a user's membership. */
export function membershipKeys(project: ProjectName, userId: number): readonly [Key, Key] {
  return [memberKey(project, userId), memberProjectKey(userId, project)];
}

/** Removes all users and groups from a project that is being deleted. */
export async function removeProjectMembers(
  transaction: Transaction,
  project: ProjectName,
): Promise<void> {
  for (const kind of ["user", "group"] as const) {
    const keysOfMember = kind === "user" ? membershipKeys : groupMembershipKeys;
    const range = membersOfKindRange(project, kind);
    for (const row of await transaction.scan(range, { limit: membersMax, keysOnly: true })) {
      for (const key of keysOfMember(project, idIn(row.key))) transaction.delete(key);
    }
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
