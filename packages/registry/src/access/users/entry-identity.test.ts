// Which directory entry an account belongs to, when the search account's rights change.

import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import test from "node:test";
import { type Api, check } from "../api/testing/api-world.ts";
import { useMemoryProvider } from "../auth/testing/memory-provider.ts";
import { type Account, type EntryIdentity, isEntryOf, subjectsOf } from "./entry-identity.core.ts";

const dn = "uid=ann,dc=example";
const ann = { name: "ann", realName: "Ann A" };

function account(external: Partial<Account["external"]>): Account {
  return { ...ann, createdMs: 100, external: { subject: "", confirmedMs: 200, ...external } };
}

test("the most reliable identifier that the account and the entry share decides", () => {
  const known = account({ entry: { ids: { entryUUID: "01", nsUniqueId: "02" }, dn } });
  const isOwn = (ids: EntryIdentity["ids"], at = dn) => isEntryOf(known, { ids, dn: at }, ann);
  equal(isOwn({ nsUniqueId: "02" }, "uid=moved,dc=example"), true);
  equal(isOwn({ nsUniqueId: "03" }), false);
  equal(isOwn({ entryUUID: "04", nsUniqueId: "02" }), false);
});

test("without a shared identifier, the DN counts unless the entry may be a new one", () => {
  const entry = { ids: { entryUUID: "01" }, dn };
  const [old, young] = [{ createdMs: 50 }, { createdMs: 201 }];
  const cases: [Partial<Account["external"]>, Partial<EntryIdentity>, boolean][] = [
    [{ entry }, {}, true],
    [{ entry }, { dn: "uid=ann,ou=other,dc=example" }, false],
    [{ entry }, young, false],
    [{ entry, removed: true }, {}, false],
    [{ entry, removed: true }, old, true],
    [{ entry: { ...entry, ...old } }, { createdMs: 51 }, false],
    [{ entry: { ...entry, ...old } }, { ...old, dn: "uid=ann,ou=other,dc=example" }, true],
    // Release 0.3.0 stored only the subject.
    [{ subject: "dn:uid=ann, dc=example" }, { ids: { objectGUID: "05" } }, true],
    [{ subject: `dn:${dn}` }, young, false],
    [{ subject: `dn:${dn}`, removed: true }, {}, true],
    [{ subject: `dn:${dn}`, removed: true }, { ids: { objectGUID: "05" } }, false],
    [{ subject: "entryUUID:01" }, { ids: { nsUniqueId: "02" } }, true],
    [{ subject: "entryUUID:01" }, { ids: { nsUniqueId: "02" }, ...young }, false],
  ];
  for (const [external, seen, expected] of cases) {
    const isOwn = isEntryOf(account(external), { ids: {}, dn, ...seen }, ann);
    equal(isOwn, expected, JSON.stringify([external, seen]));
  }
  const namesake = { name: "ann", realName: "Ann B" };
  equal(isEntryOf(account({ subject: "entryUUID:01" }), { ids: {}, dn }, namesake), false);
});

/** Returns the ID of the account, or the message of the refusal. */
async function signIn({ auth }: Api, name: string, entry: EntryIdentity, isOlderRelease = false) {
  const [subject = ""] = subjectsOf(entry);
  const profile = { subject, name, realName: name, email: "", groups: [], admin: false };
  const source = { provider: "ldap", issuer: "first" } as const;
  const result = await auth.external.signInExternal(
    source,
    isOlderRelease ? profile : { ...profile, entry },
  );
  return result.ok ? result.value.user.id : JSON.stringify(result.error);
}

check("a renamed user is found by any identifier that was ever readable", async (api) => {
  await useMemoryProvider(api, "ldap");
  const id = await signIn(api, "ann", { ids: { nsUniqueId: "02" }, dn }, true);
  ok(typeof id === "number");
  const moved = "uid=anna,dc=example";
  deepEqual(
    [
      await signIn(api, "ann", { ids: { entryUUID: "01", nsUniqueId: "02" }, dn }),
      await signIn(api, "anna", { ids: { entryUUID: "01" }, dn: moved }),
      await signIn(api, "anna", { ids: {}, dn: moved }),
    ],
    [id, id, id],
  );
  notEqual(await signIn(api, "amy", { ids: {}, dn }), id);
});

check(
  "a new entry with an old DN gets an account only when the old one is deleted",
  async (api) => {
    await useMemoryProvider(api, "ldap");
    const id = await signIn(api, "ann", { ids: {}, dn, createdMs: 1_000 });
    const successor = () => signIn(api, "ann", { ids: {}, dn, createdMs: 2_000 });
    ok(String(await successor()).includes("belongs to an earlier entry"));
    equal((await api.call(`DELETE /api/v2.0/users/${id}`)).status, 200);
    const next = await successor();
    ok(typeof next === "number" && next !== id);
  },
);
