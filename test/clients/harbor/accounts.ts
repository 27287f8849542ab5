// Imports Harbor in each of its login modes, and logs in to Sampan with the old credentials.

import { equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import {
  clientId,
  clientSecret,
  createVisitor,
  startProvider,
} from "@sampan/registry/oidc/testing";
import type { ApiRobot, ApiRobotCreated, ApiUser } from "@sampan/registry/schema";
import { tryRun } from "../../harness/command.ts";
import type { Check } from "../client.ts";
import { missingNeeds } from "../install.ts";
import * as ldap from "../logins/ldap-entries.ts";
import { createLdapServer, ldapServerNeeds } from "../logins/ldap-server.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { basic, type Login } from "../replication/registry-client.ts";
import { type Sampan, type Server, type Site, startSampan, uniqueName } from "./servers.ts";

interface World extends Site {
  readonly sampan: Sampan;
  /** A private project. */
  readonly project: string;
  /** Returns the command's output. */
  runImport(options?: { readonly database: boolean }): Promise<string>;
  addMember(member: object): Promise<unknown>;
  /** Returns the status of a request that only the project's members may make. */
  statusAt(server: Server, login: Login): Promise<number>;
}

export async function accountChecks(site: Site): Promise<Check[]> {
  const reason = await skipReason(site);
  if (reason !== null) {
    console.log(`skip Harbor (accounts): ${reason}`);
    return [];
  }
  return [
    { name: "keeps passwords and robot secrets", run: () => withWorld(site, localAccounts) },
    { name: "keeps LDAP logins and groups", run: () => withWorld(site, ldapAccounts) },
    { name: "keeps OIDC identities and CLI secrets", run: () => withWorld(site, oidcAccounts) },
  ];
}

async function skipReason({ harbor }: Site): Promise<string | null> {
  if (!harbor.database || !harbor.secretKeyFile) {
    return "HARBOR_DATABASE or HARBOR_SECRET_KEY_FILE is not set";
  }
  if (missingNeeds(ldapServerNeeds).length > 0) {
    return "slapd is missing; run: npm run clients -- logins --install";
  }
  const users = await harbor.api.read<ApiUser[]>("/users");
  return users.length > 0 ? "Harbor has users, so its login mode cannot be changed" : null;
}

async function withWorld(site: Site, body: (world: World) => Promise<void>): Promise<void> {
  const { harbor } = site;
  const project = uniqueName("accounts");
  const sampan = await startSampan(site, project);
  // The command inherits HARBOR_PASSWORD.
  const command = ["import", "harbor", harbor.url, "--username", "admin"];
  const secrets = [`--database=${harbor.database}`, `--secret-key-file=${harbor.secretKeyFile}`];
  const environment = { SAMPAN_URL: sampan.url, SAMPAN_PASSWORD: sampan.login.password };
  await harbor.api.create("/projects", { project_name: project });
  try {
    await body({
      ...site,
      sampan,
      project,
      async runImport({ database } = { database: true }) {
        const args = database ? [...command, ...secrets] : command;
        const result = await tryRun(process.execPath, [sampanProgram(), ...args], { environment });
        const output = result.stdout + result.stderr;
        match(output, /user admin\W+it keeps/);
        return output;
      },
      addMember: (member) =>
        harbor.api.create(`/projects/${project}/members`, { role_id: 2, ...member }),
      async statusAt({ url }, login) {
        const path = `/api/v2.0/projects/${project}/repositories`;
        return (await fetch(url + path, { headers: basic(login) })).status;
      },
    });
  } finally {
    await harbor.api.send("DELETE", `/projects/${project}`);
    for (const { user_id: id } of await harbor.api.read<ApiUser[]>("/users")) {
      await harbor.api.send("DELETE", `/users/${id}`);
    }
    await harbor.api.send("PUT", "/configurations", {
      auth_mode: "db_auth",
      robot_name_prefix: "robot$",
    });
  }
}

async function localAccounts({ harbor, sampan, project, ...world }: World): Promise<void> {
  const password = "Pässword-1";
  const create = ({ api }: Server, username: string, own = password) =>
    api.create("/users", {
      username,
      password: own,
      realname: username,
      email: `${username}@example.com`,
    });
  const ids = new Map<string, number>();
  for (const username of ["ann", "leaver", "taken"]) {
    ids.set(username, await create(harbor, username));
    await world.addMember({ member_user: { username } });
  }
  await create(sampan, "taken", "Sampan-own-1");
  await harbor.api.send("PUT", "/configurations", { robot_name_prefix: "bot_" });
  const access = [{ resource: "repository", action: "list" }];
  const permissions = [{ kind: "project", namespace: project, access }];
  const body = { name: "ci", level: "project", duration: 7, permissions };
  const robot = (await (await harbor.api.send("POST", "/robots", body)).json()) as ApiRobotCreated;
  const status = (username: string, secret = password) =>
    world.statusAt(sampan, { username, password: secret });

  match(await world.runImport(), /user taken\W+a user with this username already exists/);
  equal(await status("ann"), 200);
  equal(await status("leaver"), 200);
  equal(await status("taken"), 401);
  equal(await status("taken", "Sampan-own-1"), 403);
  equal(await status(robot.name, robot.secret), 200);
  const { project_id: id } = await sampan.api.read<{ project_id: number }>(`/projects/${project}`);
  const [imported] = await sampan.api.read<ApiRobot[]>(`/robots?q=Level=project,ProjectID=${id}`);
  equal(imported?.expires_at, robot.expires_at);

  await harbor.api.send("PUT", `/users/${ids.get("ann")}/password`, { new_password: "Second-22" });
  await harbor.api.send("PATCH", `/robots/${robot.id}`, { secret: "Second-22" });
  await harbor.api.send("DELETE", `/users/${ids.get("leaver")}`);
  await world.runImport();
  equal(await status("ann"), 401);
  equal(await status("ann", "Second-22"), 200);
  equal(await status("leaver"), 401);
  equal(await status(robot.name, robot.secret), 401);
  equal(await status(robot.name, "Second-22"), 200);

  await harbor.api.send("PUT", `/robots/${robot.id}`, { ...body, name: robot.name, disable: true });
  await world.runImport();
  equal(await status(robot.name, "Second-22"), 401);
}

async function ldapAccounts({ harbor, sampan, ...world }: World): Promise<void> {
  const directory = await createLdapServer(join(world.folder, "directory"));
  world.atEnd(() => directory.stop());
  await directory.start();
  await harbor.api.send("PUT", "/configurations", {
    auth_mode: "ldap_auth",
    ldap_url: directory.url,
    ldap_search_dn: ldap.searchAccount.dn,
    ldap_search_password: ldap.searchAccount.password,
    ldap_base_dn: ldap.domain,
    ldap_uid: "uid",
    ldap_group_base_dn: `ou=groups,${ldap.domain}`,
    ldap_group_attribute_name: "cn",
    ldap_group_search_filter: "objectClass=groupOfNames",
  });
  for (const username of ["dave", "erin", "nomail"])
    await world.addMember({ member_user: { username } });
  await world.addMember({
    member_group: { group_type: 1, ldap_group_dn: ldap.groupDn("developers") },
  });
  await directory.change((client) => client.del(ldap.personDn("erin")));
  const expectLogins = async (server: Server) => {
    const statuses = { alice: 200, dave: 200, nomail: 200, bob: 403, erin: 401 };
    for (const [username, status] of Object.entries(statuses)) {
      equal(await world.statusAt(server, { username, password: ldap.password }), status, username);
    }
  };
  await expectLogins(harbor);
  match(await world.runImport({ database: false }), /ldap_search_password\W+its secret cannot/);
  for (let run = 0; run < 2; run += 1) {
    match(await world.runImport(), /user erin\W+the LDAP directory has no/);
    await expectLogins(sampan);
  }
}

async function oidcAccounts({ harbor, sampan, ...world }: World): Promise<void> {
  const provider = await startProvider(harbor.url, sampan.url);
  world.atEnd(() => provider.close());
  await harbor.api.send("PUT", "/configurations", {
    auth_mode: "oidc_auth",
    oidc_name: "Staff",
    oidc_endpoint: provider.issuer,
    oidc_client_id: clientId,
    oidc_client_secret: clientSecret,
    oidc_scope: "openid,profile,email,groups,offline_access",
    oidc_extra_redirect_parms: '{"prompt":"consent"}',
    oidc_groups_claim: "groups",
    oidc_auto_onboard: true,
  });
  const signIn = async ({ url }: Server, subject: string) => {
    const visitor = createVisitor(url);
    await visitor.signIn(subject);
    const user = (await (await visitor.send("/api/v2.0/users/current")).json()) as ApiUser;
    const password = user.oidc_user_meta?.secret;
    ok(password, `${subject} has no CLI secret at ${url}`);
    return { id: user.user_id, username: user.username, password };
  };
  const join = (name: string, groups: string[]) => {
    provider.accounts.set(name, { name: `${name} Lee`, email: `${name}@example.com`, groups });
    return signIn(harbor, name);
  };
  const [ann, bob, leaver] = [
    await join("ann", []),
    await join("bob", ["dev"]),
    await join("leaver", ["dev"]),
  ];
  await world.addMember({ member_user: { username: ann.username } });
  await world.addMember({ member_group: { group_type: 3, group_name: "dev" } });
  equal(await world.statusAt(harbor, bob), 200);
  provider.accounts.delete("leaver");

  provider.requests.length = 0;
  await world.runImport();
  ok(!provider.requests.includes("/token"), "the import used a refresh token");
  equal(await world.statusAt(sampan, ann), 200);
  equal(await world.statusAt(sampan, bob), 200);
  equal(await world.statusAt(sampan, leaver), 401);
  equal((await signIn(sampan, "bob")).password, bob.password);

  await harbor.api.send("PUT", `/users/${ann.id}/cli_secret`, { secret: "Second-22" });
  await world.runImport();
  equal(await world.statusAt(sampan, ann), 401);
  equal(await world.statusAt(sampan, { ...ann, password: "Second-22" }), 200);
}
