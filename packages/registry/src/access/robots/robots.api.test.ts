// Robots over HTTP, as Harbor's clients and Terraform manage them.

import assert from "node:assert/strict";
import { decodeJwt } from "jose";
import { type Api, check, codeOf } from "../api/testing/api-world.ts";
import { createAuth } from "../auth/auth.ts";
import { basic } from "../auth/testing/auth-world.ts";

const robots = "/api/v2.0/robots";
const pull = { resource: "repository", action: "pull" };
const push = { resource: "repository", action: "push" };

const inTeam = (...access: object[]) => [{ kind: "project", namespace: "team", access }];
const ofTeam = (name: string, ...access: object[]) => ({
  name,
  level: "project",
  duration: 30,
  permissions: inTeam(...access),
});
const ofSystem = (name: string, permissions: object[]) => ({
  name,
  level: "system",
  duration: -1,
  permissions,
});

async function make({ call }: Api, body: object, given: object = {}) {
  const created = await call(`POST ${robots}`, { ...given, body });
  assert.equal(created.status, 201, created.text);
  return created.json;
}

check("a robot of a project is made, listed, changed and deleted", async (api) => {
  const { call } = api;
  const { id, name, secret, expires_at: end } = await make(api, ofTeam("ci", push, pull));
  assert.equal(name, "robot$team+ci");
  assert.match(secret, /^\w{24}$/);
  assert.ok(Math.abs(end - Date.now() / 1000 - 30 * 86_400) < 60);
  const listed = await call(`GET ${robots}?q=Level=project,ProjectID=2`);
  assert.equal(listed.headers.get("x-total-count"), "1");
  const [robot] = listed.json;
  assert.deepEqual([robot.level, robot.editable, robot.disable], ["project", true, false]);
  assert.deepEqual(robot.permissions, inTeam(push, pull));
  assert.deepEqual([robot.creator_type, robot.creator_ref, robot.secret], ["local", 1, undefined]);
  // harbor-cli encodes the value once more than the rest of the query.
  const byName = "Level%253Dproject%252CProjectID%253D2%252Cname%3Dteam%252Bci";
  assert.equal((await call(`GET ${robots}?q=${byName}`)).json.length, 1);
  assert.deepEqual((await call(`GET ${robots}`)).json, [], "those of the system");

  const change = { ...robot, disable: true, duration: -1, permissions: inTeam(pull) };
  assert.equal((await call(`PUT ${robots}/${id}`, { body: change })).status, 200);
  const changed = (await call(`GET ${robots}/${id}`)).json;
  assert.deepEqual([changed.disable, changed.expires_at], [true, -1]);
  assert.deepEqual(changed.permissions, inTeam(pull));
  const renamed = { ...robot, name: "robot$team+other" };
  assert.equal(codeOf(await call(`PUT ${robots}/${id}`, { body: renamed })), "400 BAD_REQUEST");
  assert.equal((await call(`DELETE ${robots}/${id}`)).status, 200);
  assert.equal(codeOf(await call(`GET ${robots}/${id}`)), "404 NOT_FOUND");
});

check("what cannot be a robot is refused with a word about it", async (api) => {
  const refuse = async (body: object, word: RegExp) => {
    const answer = await api.call(`POST ${robots}`, { body });
    assert.equal(codeOf(answer), "400 BAD_REQUEST");
    assert.match(answer.json.errors[0].message, word);
  };
  await refuse(ofTeam("Ci", pull), /lower-case/);
  await refuse(ofTeam("a+b", pull), /lower-case/);
  await refuse({ ...ofTeam("ci", pull), duration: 0 }, /number of days/);
  await refuse(
    ofTeam("ci", { resource: "repository", action: "*" }),
    /repository:\* is not a project perm/,
  );
  await refuse(ofTeam("ci"), /access/);
  const system = { kind: "system", namespace: "/", access: [{ resource: "user", action: "list" }] };
  await refuse(
    { ...ofTeam("ci", pull), permissions: [...inTeam(pull), system] },
    /only in its own project/,
  );
  await refuse(ofSystem("ci", [{ ...system, namespace: "*" }]), /must be \//);
  await make(api, ofTeam("ci", pull));
  const again = await api.call(`POST ${robots}`, { body: ofTeam("ci", pull) });
  assert.equal(codeOf(again), "409 CONFLICT");
});

check("a caller cannot grant a robot more permissions than it has", async (api) => {
  const head = await api.addUser("head", "projectAdmin");
  const developer = await api.addUser("developer", "developer");
  const status = async (given: object, body: object) =>
    (await api.call(`POST ${robots}`, { ...given, body })).status;
  assert.equal(await status(head, ofTeam("a", push)), 201);
  assert.equal(await status(developer, ofTeam("b", pull)), 403);
  assert.equal(await status(head, ofSystem("c", inTeam(pull))), 403);
  const elsewhere = [{ kind: "project", namespace: "library", access: [push] }];
  assert.equal(await status(head, { ...ofTeam("d"), permissions: elsewhere }), 403);
  const nowhere = [{ kind: "project", namespace: "none", access: [push] }];
  assert.equal(await status(head, { ...ofTeam("e"), permissions: nowhere }), 403);
  assert.equal(await status({}, { ...ofTeam("e"), permissions: nowhere }), 404);
  assert.equal(await status({ authorization: null }, ofTeam("f", pull)), 401);
});

check("what a public project lets everybody do is no robot's to give", async (api) => {
  const access = [{ resource: "robot", action: "create" }];
  const inSystem = [{ kind: "system", namespace: "/", access }];
  const by = login(await make(api, ofSystem("maker", inSystem)));
  const inPublic = [{ kind: "project", namespace: "library", access: [pull] }];
  const made = await api.call(`POST ${robots}`, { ...by, body: ofSystem("made", inPublic) });
  assert.equal(codeOf(made), "403 FORBIDDEN");
});

check("no robot's name keeps a user out, whatever robots' names begin with", async (api) => {
  const { call, addUser } = api;
  const ann = await addUser("ann");
  const change = { robot_name_prefix: "a" };
  assert.equal((await call("PUT /api/v2.0/configurations", { body: change })).status, 200);
  const access = [{ resource: "project", action: "list" }];
  await make(api, ofSystem("nn", [{ kind: "system", namespace: "/", access }]));
  const byEmail = { authorization: basic("ann@example.com", "password of ann") };
  for (const by of [ann, byEmail]) {
    assert.equal((await call("GET /api/v2.0/users/current", by)).json.username, "ann");
  }
});

check("robots log in under the prefix that there is now", async (api) => {
  const { secret } = await make(api, ofTeam("ci", pull));
  const statusOf = async (name: string) =>
    (await api.call("GET /service/token", login({ name, secret }))).status;
  assert.equal(await statusOf("robot$team+ci"), 200);
  await api.call("PUT /api/v2.0/configurations", { body: { robot_name_prefix: "bot-" } });
  assert.deepEqual([await statusOf("bot-team+ci"), await statusOf("robot$team+ci")], [200, 401]);
});

check("what robots can be given is shown to who may make some", async ({ call, addUser }) => {
  const all = (await call("GET /api/v2.0/permissions")).json;
  assert.deepEqual([all.system.length, all.project.length], [75, 70]);
  const own = (await call("GET /api/v2.0/permissions", await addUser("h", "projectAdmin"))).json;
  assert.deepEqual(Object.keys(own), ["project"]);
  const guest = await call("GET /api/v2.0/permissions", await addUser("g", "guest"));
  assert.equal(codeOf(guest), "403 FORBIDDEN");
});

const login = ({ name, secret }: { name: string; secret: string }) => ({
  authorization: basic(name, secret),
});

check("a robot's token goes as far as its rights", async (api) => {
  const granted = async (robot: { name: string; secret: string }, repository: string) => {
    const scope = `scope=repository:${repository}:pull,push,delete`;
    const { json } = await api.call(`GET /service/token?${scope}`, login(robot));
    return decodeJwt<{ access: { actions: string[] }[] }>(json.token).access[0]?.actions;
  };
  const robot = await make(api, ofTeam("ci", push));
  assert.deepEqual(await granted(robot, "team/app"), ["pull", "push"]);
  assert.deepEqual(await granted(robot, "library/app"), ["pull"]);
  assert.deepEqual(await granted(robot, "none/app"), []);
  const seen = (await api.call("GET /api/v2.0/projects", login(robot))).json;
  assert.deepEqual(
    seen.map((project: { name: string }) => project.name),
    ["library", "team"],
  );
});

const twoSecondsMs = 2_000;

check("a robot that is stopped, has ended or has a new secret is out everywhere", async (api) => {
  const { call, env, store, pass } = api;
  const other = createAuth(env, { store }, { mode: "token" });
  const isIn = async (robot: { name: string; secret: string }) => {
    pass(twoSecondsMs);
    const identified = await other.identify({ ...login(robot), clientAddress: null });
    return identified.ok;
  };
  const robot = await make(api, ofTeam("ci", pull));
  const one = `${robots}/${robot.id}`;
  const body = (await call(`GET ${one}`)).json;
  assert.ok(await isIn(robot));
  const { token } = (await call("GET /service/token", login(robot))).json;
  const caller = { authorization: `Bearer ${token}`, clientAddress: null, origin: "" };
  const opens = async () => (await other.check(caller, { type: "version" })).ok;
  assert.ok(await opens());
  await call(`PUT ${one}`, { body: { ...body, disable: true } });
  assert.ok(!(await isIn(robot)));
  assert.ok(!(await opens()), "a token ends with the robot that asked for it");
  await call(`PUT ${one}`, { body });
  pass(wrongCachedMs);
  assert.ok(await isIn(robot));
  const { secret } = (await call(`PATCH ${one}`, { body: {} })).json;
  assert.ok(!(await isIn(robot)));
  assert.ok(await isIn({ ...robot, secret }));
  pass(30 * 86_400_000);
  assert.ok(!(await isIn({ ...robot, secret })));
  const next = await make(api, ofTeam("next", pull));
  assert.ok(await isIn(next));
  await call(`DELETE ${robots}/${next.id}`);
  assert.ok(!(await isIn(next)));
});

check(
  "a robot that is switched on again, or given the secret it tried, is in at once",
  async (api) => {
    const { call } = api;
    const statusOf = async (robot: { name: string; secret: string }) =>
      (await call("GET /service/token", login(robot))).status;
    const robot = await make(api, ofTeam("ci", pull));
    const body = (await call(`GET ${robots}/${robot.id}`)).json;
    await call(`PUT ${robots}/${robot.id}`, { body: { ...body, disable: true } });
    assert.equal(await statusOf(robot), 401);
    await call(`PUT ${robots}/${robot.id}`, { body });
    assert.equal(await statusOf(robot), 200);

    const own = { name: robot.name, secret: "Chosen-by-1" };
    assert.equal(await statusOf(own), 401);
    await call(`PATCH ${robots}/${robot.id}`, { body: { secret: own.secret } });
    assert.equal(await statusOf(own), 200);
  },
);

check("only who has a robot's secret is told that it is disabled or has expired", async (api) => {
  const { call, pass } = api;
  const robot = await make(api, ofTeam("ci", pull));
  const one = `${robots}/${robot.id}`;
  const shown = (await call(`GET ${one}`)).json;
  const heard = async (secret: string) => {
    const given = login({ ...robot, secret });
    const token = await call("GET /service/token", given);
    const managed = await call("GET /api/v2.0/projects", given);
    const caller = { ...given, clientAddress: null, origin: "" };
    const pulled = await api.auth.check(caller, { type: "version" });
    assert.deepEqual([token.status, managed.status, pulled.ok], [401, 401, false]);
    const words = [token, managed].map(({ json }) => json.errors[0].message);
    return [...new Set([...words, pulled.ok ? "" : pulled.error.message])];
  };
  const wrong = ["wrong user name or password"];
  const disabled = /^the robot team\+ci is disabled; .*: sampan robot enable team\+ci$/;
  const expired = /^the robot team\+ci has expired; .*: sampan robot renew team\+ci$/;
  const check = async (secret: string) => {
    await call(`PUT ${one}`, { body: { ...shown, disable: true } });
    const [word = "", ...others] = await heard(secret);
    assert.match(word, disabled);
    assert.deepEqual(others, []);
    assert.deepEqual(await heard("Another-1"), wrong);
    await call(`PUT ${one}`, { body: shown });
    assert.equal((await call("GET /service/token", login({ ...robot, secret }))).status, 200);
  };
  await check(robot.secret);
  await call(`PATCH ${one}`, { body: { secret: "Chosen-by-1" } });
  await check("Chosen-by-1");
  pass(31 * 86_400_000);
  assert.match((await heard("Chosen-by-1")).join(), expired);
  assert.deepEqual(await heard("Another-1"), wrong);
});

/** How long a rejected credential is cached. */
const wrongCachedMs = 10_000;

check("a secret may be chosen, if it is a good one", async (api) => {
  const { id, name, secret } = await make(api, ofTeam("ci", pull));
  const change = (own: string) => api.call(`PATCH ${robots}/${id}`, { body: { secret: own } });
  assert.equal(codeOf(await change("too-simple")), "400 BAD_REQUEST");
  assert.deepEqual((await change("Chosen-by-1")).json, {});
  const status = async (given: string) =>
    (await api.call("GET /api/v2.0/projects/team", login({ name, secret: given }))).status;
  assert.equal(await status("Chosen-by-1"), 403, "known, and may pull alone");
  assert.equal(await status(secret), 401);
  assert.equal(await status("Chosen-by-2"), 401);
});

check("a robot makes robots with no more than it has itself", async (api) => {
  const create = { resource: "robot", action: "create" };
  const maker = await make(api, { ...ofTeam("maker", create, pull), duration: 60 });
  const made = await make(api, ofTeam("made", pull), login(maker));
  const shown = (await api.call(`GET ${robots}/${made.id}`)).json;
  assert.deepEqual([shown.creator_type, shown.creator_ref], ["robot", maker.id]);
  const more = await api.call(`POST ${robots}`, { ...login(maker), body: ofTeam("more", push) });
  assert.equal(codeOf(more), "403 FORBIDDEN");
  assert.match(more.json.errors[0].message, /lacks the permission repository:push in team/);
});

check("a robot cannot add a member with more permissions than it has", async (api) => {
  const add = { resource: "member", action: "create" };
  const robot = await make(api, ofTeam("maker", add, pull));
  await api.addUser("ann");
  const body = { role_id: 1, member_user: { username: "ann" } };
  const members = "/api/v2.0/projects/team/members";
  const refused = await api.call(`POST ${members}`, { ...login(robot), body });
  assert.equal(codeOf(refused), "403 FORBIDDEN");
  assert.match(refused.json.errors[0].message, /cannot grant the role projectAdmin/);
});

check("a robot of all projects learns that one is not there, others do not", async (api) => {
  const read = { resource: "project", action: "read" };
  const everywhere = [{ kind: "project", namespace: "*", access: [read] }];
  const all = await make(api, ofSystem("all", everywhere));
  const one = await make(api, ofTeam("one", read));
  const status = async (robot: { name: string; secret: string }) =>
    (await api.call("GET /api/v2.0/projects/99", login(robot))).status;
  assert.deepEqual([await status(all), await status(one)], [404, 403]);
});

check("names that no robot can have are wrong like any other", async ({ call }) => {
  for (const name of [
    "robot$",
    "robot$a\0",
    "robot$team+",
    "robot$+ci",
    `robot$${"x".repeat(900)}`,
  ]) {
    const answer = await call("GET /api/v2.0/users/current", login({ name, secret: "x" }));
    assert.equal(answer.status, 401, JSON.stringify(name));
  }
});
