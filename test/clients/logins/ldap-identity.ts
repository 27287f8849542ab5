// Checks that an account stays with its entry when the search account's rights change.

import { equal } from "node:assert/strict";
import type { Check } from "../client.ts";
import { groupDn, limitedSearchDns, person, personDn, searchAccount } from "./ldap-entries.ts";
import { awaitStatus, expectStatus, type Site } from "./ldap-site.ts";

const me = "GET /users/current";
const project = "GET /projects/team-a";
const searchDns = [searchAccount.dn, ...limitedSearchDns];

export function identityChecks(site: Site): Check[] {
  const searchAs = (ldap_search_dn: string) => site.configure({ ldap_search_dn });
  async function createAccount(name: string) {
    const { user_id: id } = expectStatus(await site.as(name)(me), 200).json;
    const created = await site.as(name)("POST /users/current/tokens", { name: "ci" });
    return { name, id, token: site.as(name, expectStatus(created, 201).json.secret) };
  }
  const accounts: Awaited<ReturnType<typeof createAccount>>[] = [];

  /** The change of a group shows that the token's account was rechecked. */
  async function expectRecheck({ name, token }: (typeof accounts)[number], isMember: boolean) {
    await site.modify(groupDn("guests"), isMember ? "add" : "delete", "member", personDn(name));
    await awaitStatus(() => token(project), isMember ? 200 : 403);
  }

  return [
    {
      name: "keeps accounts when the search account can read more or fewer identifiers",
      async run() {
        for (const [index, name] of ["ida", "ivo", "ike"].entries()) {
          await searchAs(searchDns[index] ?? "");
          accounts.push(await createAccount(name));
        }
        for (const [round, dn] of searchDns.toReversed().entries()) {
          await searchAs(dn);
          await Promise.all(accounts.map((account) => expectRecheck(account, round % 2 === 0)));
          for (const { name, id } of accounts) equal((await site.as(name)(me)).json?.user_id, id);
        }
      },
    },
    {
      name: "gives nothing to a new entry with an old DN, whatever the search account can read",
      async run() {
        for (const [index, { name, token }] of accounts.entries()) {
          await searchAs(searchDns[index] ?? "");
          const successor = person(name, { nsUniqueId: `new-${name}`, userPassword: "new secret" });
          await site.directory.change(async (client) => {
            await client.del(personDn(name));
            await client.add(personDn(name), successor as Record<string, string>);
          });
          equal((await site.as(name, "new secret")(me)).json?.user_id, undefined);
          await awaitStatus(() => token(me), 401);
        }
      },
    },
  ];
}
