// Users over HTTP: the permissions to create, update and delete them, and privilege escalation.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type Answer, type Api, check, codeOf, type Given } from "../api/testing/api-world.ts";
import { basic } from "../auth/testing/auth-world.ts";

const users = "/api/v2.0/users";
const password = "Right-2-enter";

type Call = Api["call"];

function person(username: string, more: object = {}) {
  const email = `${username}@example.com`;
  return { username, email, realname: username, comment: "", password, ...more };
}

async function create(call: Call, username: string): Promise<{ id: number } & Given> {
  const made = await call(`POST ${users}`, { body: person(username) });
  equal(made.status, 201, made.text);
  const id = Number(/\/(\d+)$/.exec(made.headers.get("location") ?? "")?.[1]);
  return { id, authorization: basic(username, password) };
}

const reason = ({ json }: Answer): string => json.errors[0].message;

check("a rejected request does not invalidate cached credentials", async (api) => {
  const { authorization } = await create(api.call, "ann");
  const caller = { authorization: authorization ?? null, clientAddress: null, origin: "" };
  const isKnown = async () => {
    await api.auth.check(caller, { type: "version" });
    equal((await api.call(`POST ${users}`, { authorization: null, body: {} })).status, 401);
    return !(api.auth.check(caller, { type: "version" }) instanceof Promise);
  };
  // Several tries, because the cache entry may also expire on a slow machine.
  const tries = [await isKnown(), await isKnown(), await isKnown(), await isKnown()];
  ok(tries.includes(true));
});

check("a user is made, found, changed and deleted", async ({ call }) => {
  const ann = await create(call, "ann");
  const shown = (await call(`GET ${users}/${ann.id}`)).json;
  deepEqual([shown.username, shown.email, shown.sysadmin_flag], ["ann", "ann@example.com", false]);
  equal((await call(`GET ${users}/current`, ann)).json.user_id, ann.id);
  const profile = { email: "li@example.com", realname: "Ann Li", comment: "on leave" };
  equal((await call(`PUT ${users}/${ann.id}`, { ...ann, body: profile })).status, 200);
  const changed = (await call(`GET ${users}/${ann.id}`)).json;
  deepEqual([changed.email, changed.realname, changed.comment], Object.values(profile));
  const byEmail = { authorization: basic("li@example.com", password) };
  equal((await call(`GET ${users}/current`, byEmail)).json.username, "ann");
  equal((await call(`DELETE ${users}/${ann.id}`)).status, 200);
  equal(codeOf(await call(`GET ${users}/${ann.id}`)), "404 NOT_FOUND");
  equal(codeOf(await call(`GET ${users}/current`, ann)), "401 UNAUTHORIZED");
  equal(codeOf(await call(`DELETE ${users}/${ann.id}`)), "404 NOT_FOUND");
});

check("names and addresses belong to one user", async ({ call }) => {
  const ann = await create(call, "ann");
  const bob = await create(call, "bob");
  const refuse = async (more: object) =>
    equal(codeOf(await call(`POST ${users}`, { body: person("eve", more) })), "409 CONFLICT");
  await refuse({ username: "ann" });
  await refuse({ email: "ANN@example.com" });
  // Users log in by name or email, so this name would receive another user's login attempts.
  await refuse({ username: "ann@example.com" });
  const stolen = { email: "ann@example.com", realname: "Bob" };
  equal(codeOf(await call(`PUT ${users}/${bob.id}`, { ...bob, body: stolen })), "400 BAD_REQUEST");
  const moved = { email: "new@example.com", realname: "Ann" };
  equal((await call(`PUT ${users}/${ann.id}`, { ...ann, body: moved })).status, 200);
  equal((await call(`PUT ${users}/${bob.id}`, { ...bob, body: stolen })).status, 200);
});

check("what cannot be a user is refused with a word about it", async ({ call }) => {
  const refuse = async (more: object, word: RegExp) => {
    const answer = await call(`POST ${users}`, { body: person("ann", more) });
    equal(codeOf(answer), "400 BAD_REQUEST");
    match(reason(answer), word);
  };
  await refuse({ username: "" }, /username/);
  await refuse({ username: "robot$ann" }, /username/);
  await refuse({ username: "\u0430nn" }, /look-alike/);
  await refuse({ email: "ann" }, /email/);
  await refuse({ realname: null }, /realname/);
  for (const weak of ["Short1", "no capitals 1", "NO SMALL 1", "No digits", "x".repeat(129)]) {
    await refuse({ password: weak }, /password/);
  }
  await refuse({ password: undefined }, /password/);
});

check("users cannot promote themselves or modify other users", async ({ call }) => {
  const ann = await create(call, "ann");
  const bob = await create(call, "bob");
  const rise = { body: { sysadmin_flag: true } };
  for (const id of [ann.id, bob.id]) {
    equal(codeOf(await call(`PUT ${users}/${id}/sysadmin`, { ...ann, ...rise })), "403 FORBIDDEN");
  }
  const profile = { ...person("ann"), sysadmin_flag: true, user_id: 1, admin: true };
  equal((await call(`PUT ${users}/${ann.id}`, { ...ann, body: profile })).status, 200);
  equal((await call(`GET ${users}/current`, ann)).json.sysadmin_flag, false);
  const set = { new_password: "Stolen-1-word" };
  for (const what of [
    [`GET ${users}/${bob.id}`],
    [`PUT ${users}/${bob.id}`, person("bob")],
    [`PUT ${users}/${bob.id}/password`, set],
    [`PUT ${users}/1/password`, set],
    [`DELETE ${users}/${bob.id}`],
    [`GET ${users}`],
    [`POST ${users}`, person("eve")],
  ] as const) {
    const [asked, body] = what;
    const given = body === undefined ? ann : { ...ann, body };
    equal(codeOf(await call(asked, given)), "403 FORBIDDEN", asked);
    const open = { ...given, authorization: null };
    equal(codeOf(await call(asked, open)), "401 UNAUTHORIZED", asked);
  }
});

check("an administrator makes others so, and always stays one", async ({ call }) => {
  const ann = await create(call, "ann");
  const grant = (id: number, flag: boolean, by: Given = {}) =>
    call(`PUT ${users}/${id}/sysadmin`, { ...by, body: { sysadmin_flag: flag } });
  equal((await grant(ann.id, true)).status, 200);
  equal((await call(`GET ${users}`, ann)).status, 200);
  equal(codeOf(await grant(1, false, ann)), "403 FORBIDDEN");
  equal(codeOf(await call(`DELETE ${users}/1`, ann)), "403 FORBIDDEN");
  equal(codeOf(await call(`DELETE ${users}/${ann.id}`, ann)), "403 FORBIDDEN");
  equal((await call(`PUT ${users}/${ann.id}/sysadmin`, { body: {} })).status, 200);
  equal(codeOf(await call(`GET ${users}`, ann)), "403 FORBIDDEN");
  equal(codeOf(await grant(99, true)), "404 NOT_FOUND");
});

check("a new user of an old name has none of the rights", async ({ call }) => {
  const ann = await create(call, "ann");
  const member = { role_id: 1, member_user: { user_id: ann.id } };
  equal((await call("POST /api/v2.0/projects/team/members", { body: member })).status, 201);
  equal((await call("GET /api/v2.0/projects/team", ann)).status, 200);
  equal((await call(`DELETE ${users}/${ann.id}`)).status, 200);
  const other = await create(call, "ann");
  equal(other.id === ann.id, false);
  equal(codeOf(await call("GET /api/v2.0/projects/team", other)), "403 FORBIDDEN");
});

check("anybody makes an account where the configuration says so, and no more", async ({ call }) => {
  const open = { authorization: null, body: person("ann", { sysadmin_flag: true }) };
  equal(codeOf(await call(`POST ${users}`, open)), "401 UNAUTHORIZED");
  const body = { self_registration: true };
  equal((await call("PUT /api/v2.0/configurations", { body })).status, 200);
  equal((await call(`POST ${users}`, open)).status, 201);
  const ann = { authorization: basic("ann", password) };
  equal((await call(`GET ${users}/current`, ann)).json.sysadmin_flag, false);
});

check("passwords are changed by who knows the old one, and by administrators", async ({ call }) => {
  const ann = await create(call, "ann");
  const change = (by: Given, old_password: string, new_password: string) =>
    call(`PUT ${users}/${ann.id}/password`, { ...by, body: { old_password, new_password } });
  equal((await change(ann, "Wrong-1-word", "Other-2-word")).status, 403);
  equal((await change(ann, password, "weak")).status, 400);
  equal((await change(ann, password, password)).status, 400);
  equal((await change(ann, password, "Other-2-word")).status, 200);
  equal(codeOf(await call(`GET ${users}/current`, ann)), "401 UNAUTHORIZED");
  const next = { authorization: basic("ann", "Third-3-word") };
  equal((await call(`GET ${users}/current`, next)).status, 401);
  equal((await change({}, "", "Third-3-word")).status, 200);
  equal((await call(`GET ${users}/current`, next)).status, 200);
  const secret = { ...next, body: { secret: "Third-3-word" } };
  equal(codeOf(await call(`PUT ${users}/${ann.id}/cli_secret`, secret)), "412 PRECONDITION");
});

check("users are listed, filtered, sorted, and found by who adds members", async ({ call }) => {
  for (const name of ["ann", "bob", "joanna"]) await create(call, name);
  const names = async (query: string, by: Given = {}) => {
    const answer = await call(`GET ${users}${query}`, by);
    equal(answer.status, 200, answer.text);
    const listed = answer.json.map(({ username }: { username: string }) => username).join(" ");
    return `${listed} of ${answer.headers.get("x-total-count")}`;
  };
  equal(await names(""), "admin ann bob joanna of 4");
  equal(await names("?page=2&page_size=3"), "joanna of 4");
  equal(await names("?sort=-user_id&page_size=2"), "joanna bob of 4");
  equal(await names("?q=username%3D~ann"), "ann joanna of 2");
  equal(await names("?q=email%3Dbob%40example.com"), "bob of 1");
  equal(await names("?username=ann"), "ann joanna of 2");
  const ann = { authorization: basic("ann", password) };
  equal(await names("/search?username=ann", ann), "ann joanna of 2");
  deepEqual(Object.keys((await call(`GET ${users}/search?username=bob`, ann)).json[0]), [
    "user_id",
    "username",
  ]);
  equal((await call(`GET ${users}?q=password%3Dx`)).status, 400);
});

check("one's rights are told for a project and for the system", async ({ call, addUser }) => {
  const ann = await addUser("ann", "guest");
  const rights = async (query: string, by: Given = ann) => {
    const { json } = await call(`GET ${users}/current/permissions?${query}`, by);
    return json.map((each: { resource: string; action: string }) =>
      [each.resource, each.action].join(":"),
    );
  };
  const own = await rights("scope=/project/2&relative=true");
  equal(own.includes("repository:pull"), true);
  equal(own.includes("repository:push"), false);
  equal((await rights("scope=/project/2")).includes("/project/2/member:list"), true);
  const ofRepository = await rights("scope=/project/2/repository&relative=true");
  deepEqual(ofRepository.sort(), [".:list", ".:pull", ".:read"]);
  deepEqual(await rights("scope=/project/2/repository"), await rights("scope=/project/2/"));
  deepEqual(await rights("scope=/project/2/nothing&relative=true"), []);
  equal((await rights("scope=/system/user&relative=true", {})).includes(".:create"), true);
  deepEqual(await rights("scope=/system"), []);
  equal((await rights("scope=/system", {})).includes("/system/user:create"), true);
  deepEqual(await rights("scope=/project/99"), []);
  deepEqual(await rights(""), []);
});
