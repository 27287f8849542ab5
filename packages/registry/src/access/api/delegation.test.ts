// Access tokens and robots cannot obtain a credential that lasts longer or has more permissions.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { permissionsOfRole } from "../../base/core/rbac.ts";
import { projectCatalogue, systemCatalogue } from "../../base/core/robot-permissions.ts";
import { projectRecords } from "../../base/settings/projects/tables.store.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { type Api, check, type Given } from "./testing/api-world.ts";

const robots = "/api/v2.0/robots";
const users = "/api/v2.0/users";
const members = "/api/v2.0/projects/team/members";
const newPassword = { new_password: "Another-1-word" };

function grant(namespace: string, permissions: Iterable<string>) {
  const access = [...permissions].map((permission) => {
    const [resource, action] = permission.split(":");
    return { resource, action };
  });
  return { kind: namespace === "/" ? "system" : "project", namespace, access };
}

function teamRobot(name: string, duration?: number) {
  return { name, level: "project", duration, permissions: [grant("team", ["repository:pull"])] };
}

function person(username: string) {
  return { username, email: `${username}@example.com`, realname: "A", password: "Right-2-enter" };
}

/** Returns the login of a new access token of the administrator. */
async function adminToken({ call }: Api, days: number | null): Promise<Given> {
  const body = { name: `token-${days}`, expires_in_days: days };
  const { json } = await call(`POST ${users}/current/tokens`, { body });
  return { authorization: basic("admin", json.secret) };
}

/** Returns the login of a new system robot. */
async function systemRobot({ call }: Api, duration: number, permissions: object[]): Promise<Given> {
  const body = { name: "automation", level: "system", duration, permissions };
  const { json } = await call(`POST ${robots}`, { body });
  return { authorization: basic(json.name, json.secret) };
}

const everything = [grant("/", systemCatalogue), grant("*", projectCatalogue)];

const logins: Readonly<Record<string, (api: Api, days: number | null) => Promise<Given>>> = {
  "an access token": adminToken,
  "a robot": (api, days) => systemRobot(api, days ?? -1, everything),
};

for (const [kind, login] of Object.entries(logins)) {
  check(`${kind} cannot create a robot that outlives it`, async (api) => {
    const caller = await login(api, 10);
    api.pass(60_000);
    const create = (body: object) => api.call(`POST ${robots}`, { ...caller, body });
    for (const duration of [-1, 10, 11]) {
      const refused = await create(teamRobot("long", duration));
      equal(refused.status, 403);
      match(refused.json.errors[0].message, /duration of more than 9 d: .* would outlive/);
    }
    equal((await create(teamRobot("short", 9))).status, 201);
    const { id } = (await create(teamRobot("default"))).json;
    equal((await api.call(`GET ${robots}/${id}`)).json.duration, 9);
    api.pass(9 * 86_400_000);
    equal((await create(teamRobot("last-day"))).status, 403);
  });

  for (const days of [10, null]) {
    const sentence = days === null ? "that never expires can" : "that expires cannot";
    check(`${kind} ${sentence} create lasting robots and administrators`, async (api) => {
      const caller = await login(api, days);
      const ann = await api.addUser("ann", "guest");
      const bob = await api.addUser("bob");
      const owner = await api.addUser("owner", "projectAdmin");
      const requests = [
        [`POST ${robots}`, teamRobot("lasting", -1), 201],
        [`PUT ${users}/${owner.id}/password`, newPassword, 200],
        [`PUT ${members}/${ann.id}`, { role_id: 1 }, 200],
        [`POST ${members}`, { role_id: 1, member_user: { user_id: bob.id } }, 201],
      ] as const;
      for (const [request, body, success] of requests) {
        const { status } = await api.call(request, { ...caller, body });
        equal(status, days === null ? success : 403, request);
      }
      const developer = { ...caller, body: { role_id: 2 } };
      equal((await api.call(`PUT ${members}/${ann.id}`, developer)).status, 200);
    });
  }
}

check("an expiring robot can manage ordinary users, but an expiring token cannot", async (api) => {
  const ann = await api.addUser("ann", "maintainer");
  const manage = async (caller: Given) => [
    await api.call(`POST ${users}`, { ...caller, body: person("eve") }),
    await api.call(`PUT ${users}/${ann.id}/password`, { ...caller, body: newPassword }),
  ];
  for (const refused of await manage(await adminToken(api, 10))) {
    equal(refused.status, 403);
    match(refused.json.errors[0].message, /sampan token create NAME --expires never/);
  }
  const robot = await systemRobot(api, 10, everything);
  deepEqual(
    (await manage(robot)).map(({ status }) => status),
    [201, 200],
  );
  const promotion = await api.call(`PUT ${members}/${ann.id}`, { ...robot, body: { role_id: 1 } });
  match(promotion.json.errors[0].message, /sampan robot renew NAME --expires never/);
});

check("an expiring token can only reduce the access of a robot that outlives it", async (api) => {
  const caller = await adminToken(api, 10);
  const { id } = (await api.call(`POST ${robots}`, { body: teamRobot("ci", 100) })).json;
  const path = `${robots}/${id}`;
  const update = async (change: object) => {
    const body = { ...(await api.call(`GET ${path}`)).json, ...change };
    return (await api.call(`PUT ${path}`, { ...caller, body })).status;
  };
  const refresh = async (body: object) =>
    (await api.call(`PATCH ${path}`, { ...caller, body })).status;
  const push = { permissions: [grant("team", ["repository:push"])] };
  deepEqual([await refresh({}), await refresh({ secret: "Chosen-by-1" })], [403, 403]);
  deepEqual([await update({ duration: -1 }), await update({ duration: 101 })], [403, 403]);
  equal(await update(push), 403);
  equal(await update({ description: "old", duration: 50, disable: true }), 200);
  equal(await update({ disable: false }), 403);

  equal(await update({ ...push, duration: 5, disable: false }), 200);
  equal(await refresh({}), 200);
  deepEqual([await update({ duration: 9 }), await update({ duration: 12 })], [200, 403]);
});

check("an expiring token cannot appoint an administrator or open registration", async (api) => {
  const caller = await adminToken(api, 10);
  const ann = await api.addUser("ann");
  const status = async (request: string, body: object) =>
    (await api.call(request, { ...caller, body })).status;
  equal(await status(`PUT ${users}/${ann.id}/sysadmin`, { sysadmin_flag: true }), 403);
  equal(await status(`PUT ${users}/${ann.id}/sysadmin`, { sysadmin_flag: false }), 200);
  const open = { self_registration: true };
  equal(await status("PUT /api/v2.0/configurations", open), 403);
  await api.call("PUT /api/v2.0/configurations", { body: open });
  equal(await status("PUT /api/v2.0/configurations", open), 200, "the value does not change");
});

check("a robot cannot set the password of a user with more permissions", async (api) => {
  const ofGuest = [...permissionsOfRole("guest")].filter((one) => projectCatalogue.has(one));
  const caller = await systemRobot(api, -1, [grant("/", ["user:update"]), grant("team", ofGuest)]);
  const setPassword = async ({ id }: { id: number }) =>
    (await api.call(`PUT ${users}/${id}/password`, { ...caller, body: newPassword })).status;
  const owner = await api.addUser("owner");
  await api.call("POST /api/v2.0/projects", { ...owner, body: { project_name: "other" } });
  equal(await setPassword({ id: 1 }), 403);
  equal(await setPassword(owner), 403);
  equal(await setPassword(await api.addUser("developer", "developer")), 403);
  equal((await api.call(`GET ${users}/current`, owner)).status, 200);
  equal(await setPassword(await api.addUser("guest", "guest")), 200);
  equal(await setPassword(await api.addUser("newcomer")), 200);
  const damaged = projectRecords.key("other" as ProjectName);
  await api.store.transact(async (transaction) => transaction.put(damaged, Buffer.of(1)));
  equal(await setPassword(owner), 403);
});

test("no robot can be given the permission to extend robots or refresh their secrets", () => {
  ok(!projectCatalogue.has("robot:update") && !systemCatalogue.has("robot:update"));
});
