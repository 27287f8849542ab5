// Signs in against Samba's Active Directory, with the commands of docs/guides/logins.md. The checks build
// on one another.

import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { Attribute, Change, type Client as LdapClient } from "ldapts";
import type { Bench, Check, Client } from "../client.ts";
import { password } from "./ldap-entries.ts";
import {
  awaitStatus,
  expectStatus,
  type SiteRegistry,
  startSiteRegistry,
  tokenOf,
} from "./ldap-site.ts";
import { type Domain, domainDn, realm, sambaNeeds, startDomain } from "./samba-domain.ts";

export const samba: Client = {
  name: "samba",
  group: "logins",
  needs: sambaNeeds,
  needsRoot: true,
  changesEtc: true,
  onlyWay: "http",
  mayBeMissing: true,
  notInShortRun: true,
  prepare,
};

const me = "GET /users/current";
const project = "GET /projects/team-a";
const administration = "GET /configurations";

const people = `OU=People,${domainDn}`;
const roles = `OU=Roles,${domainDn}`;
const userDn = (name: string) => `CN=Doe\\, ${name},${people}`;
const developers = `CN=Developers,${roles}`;
const admins = `CN=Registry Admins,${roles}`;
const contractors = `CN=Contractors,${roles}`;
/** The teams are outside the bases of users and of groups. */
const web = `CN=Web\\, Büro,OU=Teams,${domainDn}`;
const engineering = `CN=Engineering,OU=Teams,${domainDn}`;
const operations = `CN=Operations,OU=Teams,${domainDn}`;
/** Each signs in for the first time in one check, so that no cached login can hide a failure. */
const newcomers = ["plain", "refused", "hung", "down", "back", "guessed", "secure"];

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const domain = await startDomain(bench);
  await domain.change(addEntries);
  const site = await startSiteRegistry(bench, domain.authority);
  const [first, second] = domain.controllers;
  const set = (name: string, value: string) => site.sampan("config", "set", name, value);
  await set("ldap_url", `ldap://${first.host}, ldap://${second.host}`);
  await set("ldap_start_tls", "true");
  const settings = {
    ldap_search_dn: `sampan@${realm}`,
    ldap_search_password: password,
    ldap_base_dn: people,
    ldap_uid: "sAMAccountName",
    ldap_filter: "(&(objectCategory=person)(objectClass=user))",
    ldap_group_base_dn: roles,
    ldap_group_admin_dn: admins.toLowerCase().replaceAll(",", ", "),
    ldap_timeout: 60,
    auth_mode: "ldap_auth",
  };
  await configure(site, settings);
  return [...groupChecks(site, domain), ...serverChecks(site, domain)];
}

async function configure({ admin }: SiteRegistry, settings: object): Promise<void> {
  expectStatus(await admin("PUT /configurations", settings), 200);
}

async function addEntries(client: LdapClient): Promise<void> {
  for (const name of ["People", "Roles", "Teams"]) {
    await client.add(`OU=${name},${domainDn}`, { objectClass: "organizationalUnit" });
  }
  for (const name of ["sampan", "direct", "nested", "operator", "primary", ...newcomers]) {
    await client.add(userDn(name), [
      new Attribute({ type: "objectClass", values: ["user"] }),
      new Attribute({ type: "sAMAccountName", values: [name] }),
      new Attribute({ type: "userAccountControl", values: ["512"] }),
      new Attribute({ type: "unicodePwd", values: [Buffer.from(`"${password}"`, "utf16le")] }),
    ]);
  }
  const addGroup = (dn: string, ...member: string[]) =>
    client.add(dn, { objectClass: "group", member });
  await addGroup(web, userDn("nested"));
  await addGroup(engineering, web);
  await addGroup(developers, engineering, userDn("direct"));
  // This closes a cycle of three groups.
  await modify(client, web, "add", "member", developers);
  await addGroup(operations, userDn("operator"));
  await addGroup(admins, operations);
  await addGroup(contractors, userDn("primary"));
  // The server then takes the user out of the group's `member`.
  const found = await client.search(contractors, {
    scope: "base",
    attributes: ["primaryGroupToken"],
  });
  const token = String(found.searchEntries[0]?.["primaryGroupToken"]);
  await modify(client, userDn("primary"), "replace", "primaryGroupID", token);
}

function modify(
  client: LdapClient,
  dn: string,
  ...[operation, type, value]: [Change["operation"], string, string]
): Promise<void> {
  const modification = new Attribute({ type, values: [value] });
  return client.modify(dn, new Change({ operation, modification }));
}

function groupChecks(site: SiteRegistry, domain: Domain): Check[] {
  const { as, sampan } = site;
  return [
    {
      name: "passes the connection test on both servers with StartTLS, and lists users and groups",
      async run() {
        match(await sampan("ldap", "ping"), /dc1.*found users.*dc2.*found users/);
        match(await sampan("ldap", "users", "direct"), /^direct +Doe, direct/m);
        equal(await sampan("ldap", "groups", "Developers", "-q"), `${developers}\n`);
      },
    },
    {
      name: "gives roles only to direct members by default",
      async run() {
        await sampan("member", "add", "team-a", "--group", developers, "--role", "developer");
        await sampan("member", "add", "team-a", "--group", contractors, "--role", "guest");
        expectStatus(await as("direct")(project), 200);
        for (const name of ["nested", "primary"]) expectStatus(await as(name)(project), 403);
        expectStatus(await as("operator")(administration), 403);
      },
    },
    {
      name: "follows nested groups through a cycle and outside the bases, also for an existing token",
      async run() {
        const token = await tokenOf(site, "nested");
        await sampan("config", "set", "ldap_nested_groups", "true");
        await awaitStatus(() => token(project), 200);
        expectStatus(await token(administration), 403);
        const operator = as("operator");
        await awaitStatus(() => operator(administration), 200);
        expectStatus(await as("primary")(project), 403);
        const { json } = await site.admin("GET /usergroups");
        const names = json.map(({ group_name }: { group_name: string }) => group_name);
        deepEqual(names.sort(), ["Contractors", "Developers", "Registry Admins"]);

        await domain.change((client) => modify(client, engineering, "delete", "member", web));
        await awaitStatus(() => token(project), 403);
      },
    },
    {
      name: "counts the primary group, and the groups that contain Domain Users",
      async run() {
        await sampan("config", "set", "ldap_primary_group", "true");
        const [primary, nested] = [as("primary"), as("nested")];
        await awaitStatus(() => primary(project), 200);
        expectStatus(await nested(project), 403);
        const everyone = `CN=Domain Users,CN=Users,${domainDn}`;
        await domain.change((client) => modify(client, engineering, "add", "member", everyone));
        await awaitStatus(() => nested(project), 200);
        match(await sampan("ldap", "ping"), /\(groups: [12]\)/);
      },
    },
    {
      name: "withdraws those roles when the settings are turned off",
      async run() {
        await configure(site, { ldap_nested_groups: false, ldap_primary_group: false });
        const [operator, primary] = [as("operator"), as("primary")];
        await awaitStatus(() => operator(administration), 403);
        await awaitStatus(() => primary(project), 403);
      },
    },
  ];
}

function serverChecks(site: SiteRegistry, { controllers }: Domain): Check[] {
  const { as, sampan } = site;
  const [first, second] = controllers;
  return [
    {
      name: "explains a server that requires TLS, and a certificate for another name",
      async run() {
        await configure(site, { ldap_start_tls: false });
        expectStatus(await as("plain")(me), 503);
        await rejects(sampan("ldap", "ping"), /requires TLS.*ldap_start_tls/);
        await configure(site, { ldap_start_tls: true });
        expectStatus(await as("plain")(me), 200);
        const byAddress = { ldap_url: "127.0.0.11", ldap_search_password: password };
        const { json } = await site.admin("POST /ldap/ping", byAddress);
        match(json.message, /certificate is for another host name/);
      },
    },
    {
      name: "sends a wrong password to one server only",
      async run() {
        const policy = (client: LdapClient) =>
          modify(client, domainDn, "replace", "lockoutThreshold", "5");
        for (const controller of controllers) await controller.change(policy);
        expectStatus(await as("guessed", "wrong")(me), 401);
        const counts = controllers.map((controller) =>
          controller.change(async (client) => {
            const { searchEntries } = await client.search(userDn("guessed"), { scope: "base" });
            return Number(searchEntries[0]?.["badPwdCount"]);
          }),
        );
        deepEqual((await Promise.all(counts)).sort(), [0, 1]);
      },
    },
    {
      name: "fails over from a server that is down, and reports it in the connection test",
      async run() {
        await first.stop();
        expectStatus(await as("refused")(me), 200);
        match(await sampan("ldap", "ping"), /dc1.*connection refused.*dc2.*found users/);
        await first.start();
      },
    },
    {
      name: "fails over from a server that hangs",
      async run() {
        await configure(site, { ldap_timeout: 10 });
        await second.whileHanging(async () => void expectStatus(await as("hung")(me), 200));
        match(site.registry.logTail(), /dc2.*did not respond.*failing over/);
        await configure(site, { ldap_timeout: 60 });
      },
    },
    {
      name: "is unavailable without any server, and recovers with either",
      async run() {
        for (const controller of controllers) await controller.stop();
        expectStatus(await as("down")(me), 503);
        await second.start();
        expectStatus(await as("back")(me), 200);
      },
    },
    {
      name: "finds nested and primary groups in the global catalog, over ldaps",
      async run() {
        await configure(site, {
          ldap_url: `ldaps://${first.host}:3269\n${second.host}:3269\n`,
          ldap_search_password: password,
          ldap_nested_groups: true,
          ldap_primary_group: true,
        });
        expectStatus(await as("secure")(project), 200);
      },
    },
  ];
}
