// Groups in the store: creation at login, limits, and races with memberships.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { value } from "../../base/meta/testing/meta-world.ts";
import { withAuth } from "../auth/testing/auth-world.ts";
import {
  addMember,
  listGroupMembers,
  listGroupMemberships,
  putMember,
} from "../members/members.store.ts";
import { groupCount, listGroups } from "./group-records.store.ts";
import {
  createGroup,
  deleteGroup,
  ensureGroups,
  groupsMax,
  groupsPerUserMax,
} from "./groups.store.ts";

const by = { actor: "admin", nowMs: 0 };
const team = "team" as ProjectName;
const oidc = (name: string) => ({ type: "oidc", name, dn: "" }) as const;
const ldap = (dn: string) => ({ type: "ldap", dn }) as const;
const namesIn = (store: Store) =>
  withSnapshot(store, async (reader) =>
    (await listGroups(reader, () => true)).map(({ name }) => name),
  );

test("concurrent logins create each group once, and skip invalid ones", () =>
  withAuth(async ({ store }) => {
    const reported = [
      ldap("cn=Dev,dc=x"),
      oidc("dev"),
      oidc("Dev"),
      oidc(""),
      oidc("a\0"),
      ldap("dev"),
    ];
    const logins = await Promise.all([1, 2, 3].map(() => ensureGroups(store, reported, by)));
    for (const ids of logins) deepEqual(value(ids), [1, 2, 3]);
    deepEqual(
      value(await ensureGroups(store, [ldap("CN=dev, DC=X"), ldap("cn=DEV,dc=x")], by)),
      [1],
    );
    deepEqual(await namesIn(store), ["Dev", "dev", "Dev"]);
  }));

test("a user with too many groups keeps those that have roles", () =>
  withAuth(async ({ store }) => {
    const reported = Array.from({ length: groupsPerUserMax + 1 }, (_, index) => oidc(`g${index}`));
    equal(value(await ensureGroups(store, reported, by)).length, groupsPerUserMax);
    const groupId = value(await createGroup(store, oidc(`g${groupsPerUserMax}`), by));
    value(await addMember(store, { project: team, groupId, role: "guest", ...by }));
    const ids = value(await ensureGroups(store, reported, by));
    deepEqual([ids.length, ids.at(-1)], [groupsPerUserMax, groupId]);
  }));

test("at the limit of groups, a login succeeds with the groups that exist", () =>
  withAuth(async ({ store }) => {
    await store.transact(async (transaction) =>
      groupCount.put(transaction, null, { count: groupsMax - 1 }),
    );
    deepEqual(value(await ensureGroups(store, [oidc("a"), oidc("b")], by)), [1]);
    deepEqual(await createGroup(store, oidc("b"), by), {
      ok: false,
      error: { code: "groups-too-many" },
    });
    value(await deleteGroup(store, { id: 1, ...by }));
    equal(value(await createGroup(store, oidc("b"), by)), 2);
  }));

test("memberships are listed and deleted across pages", () =>
  withAuth(async ({ store }) => {
    value(await ensureGroups(store, ["a", "b", "c"].map(oidc), by));
    await store.transact(async (transaction) => {
      for (const [index, count] of [1, 1_100, 2].entries()) {
        for (let n = 0; n < count; n += 1) {
          putMember(
            transaction,
            { project: `p${n}` as ProjectName, groupId: index + 1, role: "guest", ...by },
            0,
          );
        }
      }
    });
    const count = async (...ids: number[]) =>
      (await withSnapshot(store, (reader) => listGroupMemberships(reader, ids))).length;
    deepEqual(
      [await count(3, 1), await count(2), await count(1, 2, 3), await count()],
      [3, 1_100, 1_103, 0],
    );
    value(await deleteGroup(store, { id: 2, ...by }));
    equal(await count(1, 2, 3), 3);
  }));

test("a role that races with the group's deletion does not outlive it", () =>
  withAuth(async ({ store }) => {
    const id = value(await createGroup(store, oidc("a"), by));
    await Promise.all([
      addMember(store, { project: team, groupId: id, role: "guest", ...by }),
      deleteGroup(store, { id, ...by }),
    ]);
    deepEqual(await namesIn(store), []);
    deepEqual(await withSnapshot(store, (reader) => listGroupMembers(reader, team)), []);
  }));
