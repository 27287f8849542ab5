// An OIDC group is known only by its name, which another provider may give to other people. Before
// `oidc_endpoint` changes, the groups that grant anything are therefore tied to the old issuer. They
// count for no user of another issuer until an administrator moves them. The same holds for the DNs of
// LDAP groups, but a URL does not identify a directory, so they are tied when another directory answers.

import { isDeepStrictEqual } from "node:util";
import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  type Configuration,
  createOutbox,
  deletedProjects,
  issuerName,
  keptSettings,
  parseServerUrls,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { type GroupMember, listGroupMemberships, type Member } from "../members/members.store.ts";
import { scanExternalUsers } from "../users/external-users.store.ts";
import {
  type DirectoryIdentity,
  type KnownDirectory,
  mergeDirectories,
  namesOf,
  replacedName,
  type SeenDirectory,
  type Verdict,
} from "./directory-identity.core.ts";
import type { GroupFields, GroupType } from "./group.core.ts";
import {
  findGroup,
  findGroupsById,
  type Group,
  groupRecords,
  knownDirectory,
  listGroups,
} from "./group-records.store.ts";
import { ensureGroups, type GroupActor, groupEvent, putGroup } from "./groups.store.ts";

/** Groups changed per transaction. Each costs three keys. */
const changedTogetherMax = 250;

type Settings = Pick<
  Configuration,
  "oidc_endpoint" | "oidc_admin_group" | "ldap_url" | "ldap_group_admin_dn"
>;

/** Returns the names of the issuer in use. A directory has one for each identifier of its top entries. */
export async function issuersInUse(
  reader: Reader,
  type: GroupType,
  settings: Settings,
): Promise<string[]> {
  return type === "oidc"
    ? [issuerName(settings.oidc_endpoint)]
    : namesOf((await findDirectory(reader)).entries);
}

export function isOfOtherIssuer(group: Group | null, inUse: readonly string[]): boolean {
  return group?.issuer !== undefined && !inUse.includes(group.issuer);
}

export function adminGroupOf(type: GroupType, settings: Settings): GroupFields {
  return type === "oidc"
    ? { type, name: settings.oidc_admin_group, dn: "" }
    : { type, name: "", dn: settings.ldap_group_admin_dn };
}

/** Takes the groups of other issuers out of what the current issuer reports for a user. */
export async function withoutOtherIssuers(
  reader: Reader,
  reported: { readonly groupIds: readonly number[]; readonly admin: boolean },
  settings: Settings,
  { type, directory }: { readonly type: GroupType; readonly directory: DirectoryIdentity },
): Promise<typeof reported> {
  const inUse = type === "ldap" ? namesOf(directory) : await issuersInUse(reader, type, settings);
  const [groups, adminGroup] = await Promise.all([
    findGroupsById(reader, reported.groupIds),
    reported.admin ? findGroup(reader, adminGroupOf(type, settings)) : null,
  ]);
  return {
    groupIds: groups.filter((group) => !isOfOtherIssuer(group, inUse)).map(({ id }) => id),
    admin: reported.admin && !isOfOtherIssuer(adminGroup, inUse),
  };
}

/**
 * Runs before the settings change. If that change then fails, the groups are tied to the issuer in use
 * and still count. An issuer without accounts, such as a mistyped URL, keeps no groups.
 */
export async function tieGroups(
  store: Store,
  { before, after }: { readonly before: Settings; readonly after: Settings },
  by: GroupActor,
): Promise<Result<null, CommitFailure>> {
  if (before.ldap_url !== after.ldap_url) {
    const noted = await noteServers(store, before);
    if (!noted.ok) return noted;
  }
  const issuer = issuerName(before.oidc_endpoint);
  if (issuer === issuerName(after.oidc_endpoint) || !(await hasAccounts(store, issuer)))
    return ok(null);
  return tieTo(store, issuer, adminGroupOf("oidc", before), by);
}

async function findDirectory(reader: Reader): Promise<KnownDirectory> {
  return (await knownDirectory.get(reader, null)) ?? { entries: [] };
}

function serversOf({ ldap_url }: Settings): string[] {
  return (parseServerUrls(ldap_url) ?? []).map(({ href }) => href);
}

/** Records the servers that the accounts came from, if no login has done so yet. */
async function noteServers(store: Store, settings: Settings): Promise<Result<null, CommitFailure>> {
  const servers = serversOf(settings);
  if (servers.length === 0 || (await scanExternalUsers(store, "ldap").next()).done) return ok(null);
  return runTransaction<null, never>(store, async (transaction) => {
    knownDirectory.put(transaction, null, { servers, ...(await findDirectory(transaction)) });
    return ok(null);
  });
}

export interface DirectoryAnswer {
  readonly entries: DirectoryIdentity;
  judge(known: KnownDirectory, seen: SeenDirectory): Promise<Verdict>;
}

/**
 * Records the directory that has answered, and returns all that is known of it, or null without a verdict.
 * If it replaces another, the groups are tied first, so that the next login completes an interrupted change.
 */
export async function noteDirectory(
  store: Store,
  { entries, judge }: DirectoryAnswer,
  settings: Settings,
  by: GroupActor,
): Promise<Result<DirectoryIdentity | null, CommitFailure>> {
  const known = await withSnapshot(store, findDirectory);
  const seen = { entries, servers: serversOf(settings) };
  const verdict = await judge(known, seen);
  if (verdict === "undecided") return ok(null);
  if (verdict === "other") {
    const tied = await tieTo(store, replacedName(known, seen), adminGroupOf("ldap", settings), by);
    if (!tied.ok) return tied;
  }
  const next = verdict === "same" ? mergeDirectories(known, seen) : { ...seen, sinceMs: by.nowMs };
  if (isDeepStrictEqual(next, known)) return ok(known.entries);
  return runTransaction<DirectoryIdentity | null, never>(store, async (transaction) => {
    // A concurrent login may have recorded another directory, whose accounts must not prove the old one.
    const current = await findDirectory(transaction);
    if (current.sinceMs !== known.sinceMs) return ok(verdict === "other" ? entries : null);
    knownDirectory.put(transaction, null, next);
    return ok(next.entries);
  });
}

async function tieTo(
  store: Store,
  issuer: string,
  adminGroup: GroupFields,
  by: GroupActor,
): Promise<Result<null, CommitFailure>> {
  // The group filter may have kept the administrators' group from getting a record.
  const admins = await ensureGroups(store, [adminGroup], by);
  if (!admins.ok) return admins;
  const kept = await withSnapshot(store, keptGroupIds);
  const ids: number[] = [];
  for (const id of await listIds(store, adminGroup.type, undefined)) {
    const roles = await withSnapshot(store, (reader) => listGroupMemberships(reader, [id], 1));
    if (roles.length > 0 || kept.has(id) || admins.value.includes(id)) ids.push(id);
  }
  return setIssuer(store, ids, issuer, by);
}

/** Gives the groups of an earlier issuer to the one in use, and returns their number. */
export async function moveGroups(
  store: Store,
  { from, isDryRun }: { readonly from: string; readonly isDryRun: boolean },
  by: GroupActor,
): Promise<Result<number, CommitFailure>> {
  const ids = await listIds(store, "oidc", from);
  const moved = isDryRun ? ok(null) : await setIssuer(store, ids, undefined, by);
  return moved.ok ? ok(ids.length) : moved;
}

async function hasAccounts(store: Store, issuer: string): Promise<boolean> {
  for await (const { external } of scanExternalUsers(store, "oidc")) {
    if (external.issuer === issuer) return true;
  }
  return false;
}

async function listIds(store: Store, type: GroupType, issuer: Group["issuer"]): Promise<number[]> {
  // An unreadable group fails the change, because it would not be tied.
  const groups = await withSnapshot(store, (reader) =>
    listGroups(reader, (group) => group.type === type && group.issuer === issuer, groupRecords),
  );
  return groups.map(({ id }) => id);
}

export async function setIssuer(
  store: Store,
  ids: readonly number[],
  issuer: Group["issuer"],
  { actor, nowMs }: GroupActor,
): Promise<Result<null, CommitFailure>> {
  for (let start = 0; start < ids.length; start += changedTogetherMax) {
    const page = ids.slice(start, start + changedTogetherMax);
    const saved = await runTransaction<null, never>(store, async (transaction) => {
      const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
      for (const group of await findGroupsById(transaction, page)) {
        if (group.issuer === issuer) continue;
        putGroup(transaction, { ...group, issuer });
        outbox.add(groupEvent("update", group.name));
      }
      return ok(null);
    });
    if (!saved.ok) return saved;
  }
  return ok(null);
}

/** Returns the IDs of the groups that would get a role back if a deleted project were restored. */
async function keptGroupIds(reader: Reader): Promise<Set<number>> {
  const ids = new Set<number>();
  for await (const { project } of deletedProjects(reader)) {
    const of = { projectId: project.id, part: "members", id: 0 };
    const setting = await keptSettings.readable.get(reader, of);
    const members = (setting?.value ?? []) as readonly (Member | GroupMember)[];
    for (const member of members) if ("groupId" in member) ids.add(member.groupId);
  }
  return ids;
}
