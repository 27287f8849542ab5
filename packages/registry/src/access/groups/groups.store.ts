// User groups of an LDAP directory or an OIDC provider. The provider decides who is in a group; each
// user's record holds the ids of its groups. Ids are never reused, so the id of a deleted group may
// remain there and grants nothing.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  idSequences,
  lineUpForNumber,
  runTransaction,
  takeId,
  withSnapshot,
} from "../../base/index.ts";
import { listGroupMemberships } from "../members/members.store.ts";
import { membershipKeys } from "../members/tables.store.ts";
import {
  type GroupFields,
  identityOf,
  type ProviderGroup,
  parseGroup,
  reportedGroupsMax,
  reservedNameOf,
} from "./group.core.ts";
import {
  findGroup,
  findGroupById,
  type Group,
  groupCount,
  groupIdentities,
  groupRecords,
  identityDigestOf,
} from "./group-records.store.ts";

const groupSequence = idSequences.group;

/** At this limit, logins create no more groups and `createGroup` fails. */
export const groupsMax = 50_000;
/** The most groups that count for one user. */
export const groupsPerUserMax = 1_000;
/** Groups created per transaction. Each costs three keys. */
const createdTogetherMax = 250;

export interface GroupActor {
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

/**
 * Returns the sorted ids of the groups that a provider reports for a user, and creates the new ones.
 * It writes nothing if all exist. Invalid entries are skipped. Beyond `groupsPerUserMax`, groups that
 * have a role in a project come first.
 */
export async function ensureGroups(
  store: Store,
  reported: readonly ProviderGroup[],
  by: GroupActor,
): Promise<Result<number[], CommitFailure>> {
  const distinct = new Map<string, GroupFields>();
  for (const group of reported.slice(0, reportedGroupsMax)) {
    const fields = parseGroup(group);
    if (fields.ok) distinct.set(identityOf(fields.value), fields.value);
  }
  const groups = [...distinct.values()];
  if (groups.length === 0) return ok([]);
  const { ids, missing } = await withSnapshot(store, async (reader) => {
    const values = await groupIdentities.getMany(reader, groups.map(identityDigestOf));
    const known = values.flatMap((value) => value?.id ?? []);
    const room = Math.min(groupsPerUserMax - known.length, groupsMax - (await countGroups(reader)));
    return {
      ids: known.length > groupsPerUserMax ? await preferMembers(reader, known) : known,
      missing: groups.filter((_, index) => values[index] === null).slice(0, Math.max(room, 0)),
    };
  });
  for (let start = 0; start < missing.length; start += createdTogetherMax) {
    const created = await createMissing(
      store,
      missing.slice(start, start + createdTogetherMax),
      by,
    );
    if (!created.ok) return created;
    ids.push(...created.value);
  }
  return ok(ids.sort((a, b) => a - b));
}

async function preferMembers(reader: Reader, ids: readonly number[]): Promise<number[]> {
  const members = (await listGroupMemberships(reader, ids)).map(({ groupId }) => groupId);
  return [...new Set([...members, ...ids])].slice(0, groupsPerUserMax);
}

function createMissing(
  store: Store,
  groups: readonly GroupFields[],
  by: GroupActor,
): Promise<Result<number[], CommitFailure>> {
  return runTransaction<number[], never>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, groupSequence, attempt);
    const values = await groupIdentities.getMany(transaction, groups.map(identityDigestOf));
    const known = values.flatMap((value) => value?.id ?? []);
    const missing = groups.filter((_, index) => values[index] === null);
    return ok([...known, ...(await addGroups(transaction, missing, by))]);
  });
}

export type GroupFailure =
  | { readonly code: "group-unknown" }
  | { readonly code: "group-exists"; readonly id: number }
  | { readonly code: "groups-too-many" };

/** Returns the new group's id. */
export function createGroup(
  store: Store,
  group: Omit<Group, "id">,
  by: GroupActor,
): Promise<Result<number, GroupFailure | CommitFailure>> {
  return runTransaction<number, GroupFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, groupSequence, attempt);
    const found = await findGroup(transaction, group);
    if (found !== null) {
      return attempt.mayBeDone ? ok(found.id) : err({ code: "group-exists", id: found.id });
    }
    const [id] = await addGroups(transaction, [group], by);
    return id === undefined ? err({ code: "groups-too-many" }) : ok(id);
  });
}

/** Adds as many of the groups as `groupsMax` allows. The transaction must have found none of them. */
async function addGroups(
  transaction: Transaction,
  groups: readonly GroupFields[],
  { actor, nowMs }: GroupActor,
): Promise<number[]> {
  const count = await countGroups(transaction);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  const ids: number[] = [];
  for (const fields of groups.slice(0, groupsMax - count)) {
    const id = await takeId(transaction, "group", { name: reservedNameOf(fields), actor });
    putGroup(transaction, { id, ...fields });
    outbox.add(groupEvent("create", fields.name));
    ids.push(id);
  }
  if (ids.length > 0) groupCount.put(transaction, null, { count: count + ids.length });
  return ids;
}

/** The name identifies an OIDC group, so the roles pass to the provider's group of the new name. */
export function renameGroup(
  store: Store,
  { id, name, actor, nowMs }: GroupActor & Pick<Group, "id" | "name">,
): Promise<Result<null, GroupFailure | CommitFailure>> {
  return runTransaction<null, GroupFailure>(store, async (transaction) => {
    const group = await findGroupById(transaction, id);
    if (group === null) return err({ code: "group-unknown" });
    if (group.name === name) return ok(null);
    const renamed = { ...group, name, lostIdentity: undefined };
    const other = await findGroup(transaction, renamed);
    if (other !== null && other.id !== id) return err({ code: "group-exists", id: other.id });
    groupIdentities.delete(transaction, identityDigestOf(group));
    putGroup(transaction, renamed);
    createOutbox(transaction, { actor, occurredMs: nowMs }).add(groupEvent("update", name));
    return ok(null);
  });
}

/** Memberships removed per transaction. Each costs two keys. */
const removedTogetherMax = 1_000;

/** Removes the group's roles first, in pages. A crash in between leaves the group with fewer. */
export async function deleteGroup(
  store: Store,
  { id, actor, nowMs }: GroupActor & Pick<Group, "id">,
): Promise<Result<null, GroupFailure | CommitFailure>> {
  for (;;) {
    const isGone = await runTransaction<boolean, GroupFailure>(
      store,
      async (transaction, attempt) => {
        const group = await findGroupById(transaction, id);
        if (group === null) return attempt.mayBeDone ? ok(true) : err({ code: "group-unknown" });
        const memberships = await listGroupMemberships(transaction, [id], removedTogetherMax);
        for (const { project } of memberships) {
          for (const key of membershipKeys({ project, kind: "group", id })) transaction.delete(key);
        }
        if (memberships.length === removedTogetherMax) return ok(false);
        // Adding a member locks the group, so no role can be added concurrently.
        groupRecords.delete(transaction, id);
        groupIdentities.delete(transaction, identityDigestOf(group));
        groupCount.put(transaction, null, { count: (await countGroups(transaction)) - 1 });
        const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
        outbox.add(groupEvent("delete", group.name));
        return ok(true);
      },
    );
    if (!isGone.ok) return isGone;
    if (isGone.value) return ok(null);
  }
}

export function putGroup(transaction: Transaction, group: Group): void {
  groupRecords.put(transaction, group.id, group);
  groupIdentities.put(transaction, identityDigestOf(group), { id: group.id });
}

async function countGroups(reader: Reader): Promise<number> {
  return (await groupCount.get(reader, null))?.count ?? 0;
}

export function groupEvent(operation: "create" | "update" | "delete", name: string) {
  return { type: "managed", resource: "user-group", operation, name, project: null } as const;
}
