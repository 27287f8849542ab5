// Groups over HTTP: their management, and the effect of their roles on a directory's users.

import { deepEqual, equal, match } from "node:assert/strict";
import { isSameDn } from "../../base/core/distinguished-name.ts";
import { type Answer, type Api, check, codeOf } from "../api/testing/api-world.ts";
import { auditEntries } from "../api/testing/audit-entries.ts";
import type { ExternalProfile, LoginProvider } from "../auth/external/login-provider.ts";
import { basic } from "../auth/testing/auth-world.ts";

const base = "/api/v2.0";
const groups = `${base}/usergroups`;
const members = `${base}/projects/team/members`;
const dev = "cn=Dev,ou=groups,dc=example";
const ops = "cn=ops,ou=groups,dc=example";
const otherOps = "cn=ops,ou=partners,dc=example";
const ann = { authorization: basic("ann", "secret") };

/** Selects a directory with three groups and one user, ann, who is in `dev` and `ops`. */
async function useDirectory({ auth, call }: Api): Promise<{ isDown: boolean }> {
  const state = { isDown: false };
  const profile: ExternalProfile = {
    subject: "1",
    name: "ann",
    email: "",
    realName: "Ann",
    admin: false,
    groups: [
      { type: "ldap", dn: "CN=dev, OU=Groups, DC=Example" },
      { type: "ldap", dn: ops },
    ],
  };
  const active = { status: "active", profile } as const;
  const down = { status: "unavailable", reason: "down" } as const;
  const provider: LoginProvider = {
    name: "ldap",
    issuer: () => "directory",
    recheck: async () => active,
    checkPassword: async (_, { name }) => (name === "ann" ? active : { status: "wrong" }),
    async lookUp(_, name) {
      if (state.isDown) return down;
      return name === "ann" ? active : { status: "unknown" };
    },
    async lookUpGroup(_, dn) {
      if (state.isDown) return down;
      const found = [dev, ops, otherOps].find((each) => isSameDn(each, dn));
      return found === undefined ? { status: "unknown" } : { status: "found", name: "" };
    },
  };
  auth.external.register([provider]);
  equal(
    (await call(`PUT ${base}/configurations`, { body: { auth_mode: "ldap_auth" } })).status,
    200,
  );
  return state;
}

function locationOf(answer: Answer): string {
  equal(answer.status, 201, answer.text);
  return answer.headers.get("location") ?? "";
}

function refused(answer: Answer, status: number, message: RegExp): void {
  equal(answer.status, status, answer.text);
  match(answer.json.errors[0].message, message);
}

check("groups are created, found, renamed and deleted", async (api) => {
  const { call, addUser } = api;
  const create = (body: object) => call(`POST ${groups}`, { body });
  const one = locationOf(await create({ group_type: 1, ldap_group_dn: dev }));
  const two = locationOf(
    await create({ group_name: "api-devs", group_type: 3, ldap_group_dn: "" }),
  );
  locationOf(await create({ group_name: "qa", group_type: 3 }));
  const shown = { id: 1, group_name: "Dev", group_type: 1, ldap_group_dn: dev };
  deepEqual((await call(`GET ${one}`)).json, shown);
  const sameDn = "CN=dev, ou=Groups,dc=example";
  refused(
    await create({ group_name: "x", ldap_group_dn: sameDn }),
    409,
    /already exists, with ID 1/,
  );
  deepEqual((await call(`GET ${groups}?ldap_group_dn=${encodeURIComponent(sameDn)}`)).json, [
    shown,
  ]);
  const page = await call(`GET ${groups}?group_name=DEV&page_size=1`);
  deepEqual([page.json, page.headers.get("x-total-count")], [[shown], "2"]);
  deepEqual((await call(`GET ${groups}/search?groupname=dev`, await addUser("bob"))).json, [
    { id: 1, group_name: "Dev", group_type: 1 },
    { id: 2, group_name: "api-devs", group_type: 3 },
  ]);

  refused(await call(`PUT ${two}`, { body: { group_name: "qa" } }), 400, /already exists/);
  refused(
    await call(`PUT ${one}`, { body: { ...shown, ldap_group_dn: ops } }),
    400,
    /cannot change the type or DN/,
  );
  equal((await call(`PUT ${one}`, { body: { ...shown, group_name: "qa" } })).status, 200);
  equal((await call(`GET ${groups}?ldap_group_dn=${dev}`)).json[0].group_name, "qa");
  equal((await call(`PUT ${two}`, { body: { group_name: "web" } })).status, 200);
  locationOf(await create({ group_name: "api-devs", group_type: 3 }));
  equal((await call(`DELETE ${one}`)).status, 200);
  equal(codeOf(await call(`GET ${one}`)), "404 NOT_FOUND");
  equal(codeOf(await call(`DELETE ${groups}/99999999999`)), "404 NOT_FOUND");
  const logged = await auditEntries(api, "resource_type=user-group");
  equal(
    logged.map(({ operation }) => operation).join(" "),
    "create create create update update create delete",
  );

  refused(await create({ group_name: "a", group_type: 2 }), 400, /1 \(LDAP\) or 3/);
  refused(await create({ group_name: "a", group_type: 1 }), 400, /needs ldap_group_dn/);
  refused(await create({ ldap_group_dn: "dev" }), 400, /"dev" is not a DN/);
  refused(await create({ group_type: 3 }), 400, /name is empty/);
  refused(await create({ group_name: "a\0", group_type: 3 }), 400, /control character/);
});

check("a directory's groups and users are added to a project", async (api) => {
  const { call } = api;
  const directory = await useDirectory(api);
  const add = (member_group: object) =>
    call(`POST ${members}`, { body: { role_id: 2, member_group } });
  const member = locationOf(await add({ ldap_group_dn: dev }));
  deepEqual((await call(`GET ${member}`)).json, {
    id: 1_000_000_001,
    project_id: 2,
    entity_id: 1,
    entity_name: "Dev",
    entity_type: "g",
    role_id: 2,
    role_name: "developer",
    sampan_ldap_group_dn: dev,
  });
  for (const again of [{ id: 1 }, { group_name: "dev" }, { group_name: dev.toUpperCase() }]) {
    refused(await add(again), 409, /already a member/);
  }
  equal((await call(`GET ${members}?entityname=${dev.toUpperCase()}`)).json.length, 1);
  equal(codeOf(await call(`GET ${members}/1`)), "404 NOT_FOUND");
  refused(
    await add({ ldap_group_dn: "cn=typo,dc=example" }),
    400,
    /not found in the LDAP directory/,
  );
  refused(await add({ group_name: "ops" }), 400, /no known LDAP group is named ops/);
  refused(await add({ group_name: "ops", group_type: 3 }), 400, /auth_mode is not oidc_auth/);
  refused(await add({ id: 9 }), 400, /group 9 not found/);

  const addAnn = () =>
    call(`POST ${members}`, { body: { role_id: 3, member_user: { username: "ann" } } });
  directory.isDown = true;
  refused(await add({ ldap_group_dn: otherOps }), 503, /directory is unavailable/);
  refused(await addAnn(), 503, /provider is unavailable/);
  directory.isDown = false;
  locationOf(await addAnn());
  locationOf(await add({ ldap_group_dn: otherOps }));
  refused(await add({ group_name: "ops" }), 400, /several LDAP groups/);
  const summary = (await call(`GET ${base}/projects/team/summary`)).json;
  deepEqual([summary.developer_count, summary.guest_count], [2, 1]);
});

check("a group's role counts wherever a user's own role does", async (api) => {
  const { call } = api;
  await useDirectory(api);
  const get = (path: string) => call(`GET ${base}${path}`, ann);
  const view = async () => {
    const { token } = (
      await call(
        "GET /service/token?service=harbor-registry&scope=repository:team/app:pull,push",
        ann,
      )
    ).json;
    const { access } = JSON.parse(Buffer.from(token.split(".")[1], "base64url").toString());
    return {
      actions: access[0]?.actions ?? [],
      role: (await get("/projects/team")).json.current_user_role_id,
      listed: (await get("/projects?name=team")).json[0]?.current_user_role_id,
      found: (await get("/search?q=team")).json.project.length,
      counted: (await get("/statistics")).json.private_project_count,
      managesRobots: (await get("/permissions")).status === 200,
    };
  };
  const none = {
    actions: [],
    role: undefined,
    listed: undefined,
    found: 0,
    counted: 0,
    managesRobots: false,
  };
  const asRole = (role: number, actions: string[]) => ({
    actions,
    role,
    listed: role,
    found: 1,
    counted: 1,
    managesRobots: role === 1,
  });
  const add = async (body: object) => locationOf(await call(`POST ${members}`, { body }));
  deepEqual(await view(), none);

  const ofDev = await add({ role_id: 3, member_group: { ldap_group_dn: dev } });
  await add({ role_id: 1, member_group: { ldap_group_dn: otherOps } });
  deepEqual(await view(), asRole(3, ["pull"]));
  const own = await add({ role_id: 2, member_user: { username: "ann" } });
  deepEqual(await view(), asRole(2, ["pull", "push"]));
  const ofOps = await add({ role_id: 4, member_group: { ldap_group_dn: ops } });
  deepEqual(await view(), asRole(4, ["pull", "push"]));

  const access = [{ resource: "repository", action: "push" }];
  const robot = {
    name: "ci",
    level: "project",
    duration: -1,
    permissions: [{ kind: "project", namespace: "team", access }],
  };
  const createRobot = () => call(`POST ${base}/robots`, { ...ann, body: robot });
  equal((await createRobot()).status, 403);
  equal((await call(`PUT ${ofDev}`, { body: { role_id: 1 } })).status, 200);
  deepEqual(await view(), asRole(1, ["pull", "push"]));
  locationOf(await createRobot());
  const logged = await auditEntries(api, "resource_type=member");
  deepEqual([logged.at(-1)?.operation, logged.at(-1)?.resource], ["update", "team/group:dev"]);
  // A project's administrator sees no addresses or credentials.
  deepEqual(
    (await get("/auditlog-exts?q=resource_type=member")).json.toReversed(),
    logged.map(({ client_address: _address, credential: _credential, ...entry }) => entry),
  );

  const { entity_id: devId } = (await call(`GET ${ofDev}`)).json;
  for (const path of [own, ofOps, `${groups}/${devId}`])
    equal((await call(`DELETE ${path}`)).status, 200);
  deepEqual(await view(), none);
});

check("a new project does not inherit the groups of a deleted one", async (api) => {
  const { call } = api;
  await useDirectory(api);
  locationOf(
    await call(`POST ${members}`, { body: { role_id: 1, member_group: { ldap_group_dn: dev } } }),
  );
  equal((await call(`DELETE ${base}/projects/team`, ann)).status, 200);
  locationOf(await call(`POST ${base}/projects`, { body: { project_name: "team" } }));
  equal((await call(`GET ${base}/projects/team`, ann)).status, 403);
  equal((await call(`GET ${base}/statistics`, ann)).json.private_project_count, 0);
});

check("a robot cannot hand over an OIDC group's roles by renaming it", async ({ call }) => {
  const group = locationOf(
    await call(`POST ${groups}`, { body: { group_name: "a", group_type: 3 } }),
  );
  const access = [{ resource: "user-group", action: "update" }];
  const body = {
    name: "sync",
    level: "system",
    duration: -1,
    permissions: [{ kind: "system", namespace: "/", access }],
  };
  const { name, secret } = (await call(`POST ${base}/robots`, { body })).json;
  const rename = (group_name: string) =>
    call(`PUT ${group}`, { authorization: basic(name, secret), body: { group_name } });
  equal((await rename("b")).status, 200);
  locationOf(await call(`POST ${members}`, { body: { role_id: 3, member_group: { id: 1 } } }));
  refused(await rename("c"), 403, /roles would pass to other users/);
  equal((await call(`PUT ${group}`, { body: { group_name: "c" } })).status, 200);
});
