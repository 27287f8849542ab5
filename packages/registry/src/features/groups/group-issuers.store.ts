// An OIDC group is known only by its name, which another provider may give to other people. Before
// `oidc_endpoint` changes, the groups that grant anything are therefore tied to the old issuer. They
// count for no user of another issuer until an administrator moves them.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { createOutbox } from "../../events/outbox.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Configuration } from "../configuration/configuration.core.ts";
import { listGroupMemberships } from "../members/members.store.ts";
import { issuerName } from "../oidc/issuer-url.core.ts";
import { keptGroupIds } from "../trash/projects/deleted.store.ts";
import { scanExternalUsers } from "../users/external-users.store.ts";
import { findGroup, findGroupsById, type Group, listGroups } from "./group-records.store.ts";
import { ensureGroups, type GroupActor, groupEvent, putGroup } from "./groups.store.ts";

/** Groups changed per transaction. Each costs three keys. */
const changedTogetherMax = 250;

type Settings = Pick<Configuration, "oidc_endpoint" | "oidc_admin_group">;

export function isOfOtherIssuer(group: Group | null, { oidc_endpoint }: Settings): boolean {
  return group?.issuer !== undefined && group.issuer !== issuerName(oidc_endpoint);
}

/** Takes the groups of other issuers out of what the current issuer reports for a user. */
export async function withoutOtherIssuers(
  reader: Reader,
  reported: { readonly groupIds: readonly number[]; readonly admin: boolean },
  settings: Settings,
): Promise<typeof reported> {
  const [groups, adminGroup] = await Promise.all([
    findGroupsById(reader, reported.groupIds),
    reported.admin
      ? findGroup(reader, { type: "oidc", name: settings.oidc_admin_group, dn: "" })
      : null,
  ]);
  return {
    groupIds: groups.filter((group) => !isOfOtherIssuer(group, settings)).map(({ id }) => id),
    admin: reported.admin && !isOfOtherIssuer(adminGroup, settings),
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
  const issuer = issuerName(before.oidc_endpoint);
  if (issuer === issuerName(after.oidc_endpoint) || !(await hasAccounts(store, issuer)))
    return ok(null);
  // The group filter may have kept the administrators' group from getting a record.
  const admins = await ensureGroups(store, [{ type: "oidc", name: before.oidc_admin_group }], by);
  if (!admins.ok) return admins;
  const kept = await withSnapshot(store, keptGroupIds);
  const ids: number[] = [];
  for (const id of await listIds(store, undefined)) {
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
  const ids = await listIds(store, from);
  const moved = isDryRun ? ok(null) : await setIssuer(store, ids, undefined, by);
  return moved.ok ? ok(ids.length) : moved;
}

async function hasAccounts(store: Store, issuer: string): Promise<boolean> {
  for await (const { external } of scanExternalUsers(store, "oidc")) {
    if (external.issuer === issuer) return true;
  }
  return false;
}

async function listIds(store: Store, issuer: Group["issuer"]): Promise<number[]> {
  const groups = await withSnapshot(store, (reader) =>
    listGroups(reader, (group) => group.type === "oidc" && group.issuer === issuer),
  );
  return groups.map(({ id }) => id);
}

async function setIssuer(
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
