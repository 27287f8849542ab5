// Checks of the ways in which directories differ: TLS, paging, groups without memberOf, entries without
// a UUID, and what OpenLDAP can imitate of Active Directory.

import { deepEqual, equal, match } from "node:assert/strict";
import type { Check } from "../client.ts";
import {
  crowdSize,
  domain,
  groupDn,
  password,
  personDn,
  windowsDomain,
  windowsGroupDn,
  windowsUsers,
} from "./ldap-entries.ts";
import { addGroup, awaitStatus, expectStatus, type Site, withUnusedServer } from "./ldap-site.ts";

const me = "GET /users/current";
const project = "GET /projects/team-a";

const windowsSettings = {
  ldap_base_dn: windowsDomain,
  ldap_uid: "sAMAccountName",
  ldap_group_base_dn: "",
  ldap_group_attach_parallel: true,
};

export function directoryChecks(site: Site): Check[] {
  const { admin, as, directory } = site;
  const ping = async (settings: object) => (await admin("POST /ldap/ping", settings)).json;
  return [
    {
      name: "explains wrong settings, and sends the stored password to no other server",
      async run() {
        match((await ping({ ldap_search_password: "wrong" })).message, /invalid credentials/);
        match((await ping({ ldap_base_dn: `ou=none,${domain}` })).message, /does not exist/);
        match((await ping({ ldap_filter: "(&(a=b)" })).message, /ldap_filter is not a valid/);
        match((await ping({ ldap_filter: "(sn=none)" })).message, /found no users/);
        equal((await ping({ ldap_url: directory.url })).success, true);
        await withUnusedServer(async (url) =>
          equal((await ping({ ldap_url: url })).success, false),
        );
      },
    },
    {
      name: "signs in over TLS with a private CA, and checks the host name unless told not to",
      async run() {
        await site.configure({ ldap_url: `ldaps://localhost:${directory.tlsPort}` });
        expectStatus(await as("user4")(me), 200);
        const ldap_url = `ldaps://127.0.0.1:${directory.tlsPort}`;
        await site.configure({ ldap_url });
        expectStatus(await as("user5")(me), 503);
        match((await ping({})).message, /certificate is for another host name/);
        await site.configure({ ldap_url, ldap_verify_cert: false });
        expectStatus(await as("user5")(me), 200);
      },
    },
    {
      name: "lists more users than the server returns without paging",
      async run() {
        await site.configure({ ldap_base_dn: `ou=crowd,${domain}` });
        equal(expectStatus(await admin("GET /ldap/users/search"), 200).json.length, crowdSize);
      },
    },
    {
      name: "finds groups by a search if users do not list them",
      async run() {
        await site.configure({ ldap_group_membership_attribute: "none" });
        await addGroup(site, groupDn("unix"), "guest");
        const erin = as("erin");
        expectStatus(await erin(project), 200);
        expectStatus(await erin("GET /configurations"), 403);
        await site.modify(groupDn("admins"), "add", "member", personDn("erin"));
        await awaitStatus(() => erin("GET /configurations"), 200);
      },
    },
    {
      name: "finds nested groups by a search, over StartTLS",
      async run() {
        const member = [personDn("frank"), groupDn("developers")];
        await directory.change((client) =>
          client.add(groupDn("inner"), { objectClass: "groupOfNames", cn: "inner", member }),
        );
        await site.modify(groupDn("developers"), "add", "member", groupDn("inner"));
        const settings = {
          ldap_url: directory.url.replace("127.0.0.1", "localhost"),
          ldap_start_tls: true,
          ldap_group_membership_attribute: "none",
        };
        await site.configure(settings);
        const frank = as("frank");
        expectStatus(await frank(project), 403);
        await site.configure({ ...settings, ldap_nested_groups: true });
        await awaitStatus(() => frank(project), 200);
        expectStatus(await frank("GET /configurations"), 403);
      },
    },
    {
      name: "identifies an entry without a UUID by its DN, and applies ldap_filter to known users",
      async run() {
        await site.configure();
        const olga = as("olga");
        expectStatus(await olga(project), 403);
        await site.modify(groupDn("guests"), "add", "member", `uid=olga,ou=legacy,${domain}`);
        await awaitStatus(() => olga(project), 200);
        await site.configure({ ldap_filter: "(&\n  (objectClass=person)\n  (!(uid=olga))\n)" });
        await awaitStatus(() => olga(me), 401);
      },
    },
    {
      name: "handles Active Directory's binary GUIDs, disabled accounts and referrals",
      run: () =>
        withUnusedServer(async (otherUrl) => {
          const other = `ou=Other,${windowsDomain}`;
          const objectClass = ["referral", "extensibleObject"];
          await directory.change((client) =>
            client.add(other, { objectClass, ou: "Other", ref: `${otherUrl}/${other}` }),
          );
          await site.configure(windowsSettings);
          await addGroup(site, windowsGroupDn, "guest");
          const { json: users } = await admin("GET /ldap/users/search");
          deepEqual(users.map((user: { username: string }) => user.username).sort(), [
            "jane",
            "john",
          ]);
          match((await ping({ ldap_base_dn: other })).message, /referrals are not followed/);
          expectStatus(await as("gone")(me), 401);
          // Nothing shows that this domain is the earlier directory, so it starts without roles.
          expectStatus(await as("jane")("GET /projects/team-a"), 403);
          for (const dn of [windowsGroupDn, groupDn("admins")])
            await site.sampan("group", "adopt", dn);
          await Promise.all(["jane", "john"].map((name) => checkWindowsUser(site, name)));
        }),
    },
  ];
}

/** A recheck must find the moved entry by its GUID to see the new group. */
async function checkWindowsUser(site: Site, name: string): Promise<void> {
  const form = new URLSearchParams({ principal: name, password });
  const login = await fetch(`${site.url}/c/login`, { method: "POST", body: form });
  const cookie = login.headers.getSetCookie().map((line) => line.split(";")[0]);
  const session = async (path: string) => {
    const response = await fetch(`${site.url}/api/v2.0${path}`, {
      headers: { cookie: cookie.join("; ") },
    });
    return { status: response.status, text: await response.text(), json: null };
  };
  // A user who signed in just before the group was adopted joins it at the next recheck.
  await awaitStatus(() => session("/projects/team-a"), 200);
  const moved = `cn=${name} Moved,${windowsUsers}`;
  await site.directory.change((client) =>
    client.modifyDN(`cn=Doe\\2C ${name},${windowsUsers}`, moved),
  );
  await site.modify(groupDn("admins"), "add", "member", moved);
  await awaitStatus(() => session("/configurations"), 200);
  await site.modify(moved, "replace", "userAccountControl", "514");
  await awaitStatus(() => session("/users/current"), 401);
}
