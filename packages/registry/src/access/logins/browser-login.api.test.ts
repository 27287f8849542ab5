// Browser sessions: their permissions, their CSRF protection, and every way in which they end.

import { deepEqual, equal, match } from "node:assert/strict";
import { createSequencer } from "../../base/events/sequencer.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { type Answer, type Api, check, codeOf, type Given } from "../api/testing/api-world.ts";
import { adminPassword } from "../auth/testing/auth-world.ts";
import { sessionRecords } from "./sessions.store.ts";

const current = "GET /api/v2.0/users/current";
const token = "x-harbor-csrf-token";

interface Browser {
  readonly login: Answer;
  /** Sends a request with the cookie and no other credential, as a browser does. */
  ask(what: string, given?: Given): Promise<Answer>;
}

async function logIn({ call }: Api, principal: string, password: string): Promise<Browser> {
  const login = await call("POST /c/login", {
    authorization: null,
    body: new URLSearchParams({ principal, password }).toString(),
    headers: { "Content-Type": "application/x-www-form-urlencoded" },
  });
  const [cookie = ""] = (login.headers.get("set-cookie") ?? "").split(";");
  const ask: Browser["ask"] = (what, given = {}) =>
    call(what, { ...given, authorization: null, headers: { Cookie: cookie, ...given.headers } });
  return { login, ask };
}

const guarded = (answer: Answer): Given => ({
  headers: { [token]: answer.headers.get(token) ?? "" },
});

check(
  "a browser logs in, changes things with the token of an answer, and logs out",
  async (api) => {
    const { login, ask } = await logIn(api, "admin", adminPassword);
    deepEqual([login.status, login.text], [200, ""]);
    const cookie = login.headers.get("set-cookie") ?? "";
    match(cookie, /^sid=[\w-]{43}; Path=\/; HttpOnly; SameSite=Lax$/);
    const seen = await ask(current);
    equal(seen.json.username, "admin");
    const create = { body: { project_name: "new" } };
    equal(codeOf(await ask("POST /api/v2.0/projects", create)), "403 FORBIDDEN");
    const wrong = { ...create, headers: { [token]: "x".repeat(43) } };
    equal(codeOf(await ask("POST /api/v2.0/projects", wrong)), "403 FORBIDDEN");
    equal((await ask("POST /api/v2.0/projects", { ...create, ...guarded(seen) })).status, 201);
    equal((await ask("DELETE /api/v2.0/projects/new", guarded(login))).status, 200);
    const out = await ask("GET /c/log_out");
    match(out.headers.get("set-cookie") ?? "", /^sid=; Max-Age=0;/);
    equal(codeOf(await ask(current)), "401 UNAUTHORIZED");
  },
);

check("who logs in and out with a browser stands in the log", async (api) => {
  const { store, env, call } = api;
  const { ask } = await logIn(api, "admin", adminPassword);
  await ask("GET /c/log_out");
  await ask("GET /c/log_out");
  const stop = new AbortController();
  const running = runLoops(env, [createSequencer(env, { store }, { owner: "test" })], stop.signal);
  const find = "GET /api/v2.0/auditlog-exts?q=resource_type%3Duser";
  while ((await call(find)).json.length < 2) await env.clock.sleep(1);
  stop.abort();
  await running;
  const words = (await call(find)).json.map(
    (event: { username: string; operation: string }) => `${event.username} ${event.operation}`,
  );
  deepEqual(words, ["admin logout", "admin login"]);
});

check("a password or a token needs no CSRF token, whatever cookie comes along", async (api) => {
  const { login } = await logIn(api, "admin", adminPassword);
  const headers = { Cookie: (login.headers.get("set-cookie") ?? "").split(";")[0] ?? "" };
  const created = await api.call("POST /api/v2.0/projects", {
    headers,
    body: { project_name: "new" },
  });
  equal(created.status, 201);
  equal(created.headers.get(token), null);
});

check("a wrong password begins nothing, nor does a token or a made-up cookie", async (api) => {
  const wrong = await logIn(api, "admin", "wrong");
  equal(codeOf(wrong.login), "401 UNAUTHORIZED");
  equal(wrong.login.headers.get("set-cookie"), null);
  const made = await api.call("POST /api/v2.0/users/current/tokens", { body: { name: "a" } });
  equal((await logIn(api, "admin", made.json.secret)).login.status, 401);
  const headers = { Cookie: `sid=${"x".repeat(43)}` };
  equal((await api.call(current, { authorization: null, headers })).status, 401);
  equal((await api.call("POST /c/login", { authorization: null, body: {} })).status, 400);
});

check("a session ends when it is idle, and lasts while it is used", async (api) => {
  const body = { session_timeout: 10 };
  equal((await api.call("PUT /api/v2.0/configurations", { body })).status, 200);
  const { ask } = await logIn(api, "admin", adminPassword);
  for (let minute = 0; minute < 30; minute += 6) {
    api.pass(6 * 60_000);
    equal((await ask(current)).status, 200, `minute ${minute}`);
  }
  api.pass(9 * 60_000);
  const quiet = { headers: { "X-Harbor-No-Session-Renewal": "true" } };
  equal((await ask(current, quiet)).status, 200);
  api.pass(3 * 60_000);
  equal((await ask(current)).status, 401);
});

check("a session ends with the password, and with the user", async (api) => {
  const ann = await api.addUser("ann");
  const browser = await logIn(api, "ann@example.com", "password of ann");
  equal((await browser.ask(current)).json.username, "ann");
  const path = `/api/v2.0/users/${ann.id}`;
  const set = { body: { new_password: "Another-1-word" } };
  equal((await api.call(`PUT ${path}/password`, set)).status, 200);
  equal((await browser.ask(current)).status, 401);
  const next = await logIn(api, "ann", "Another-1-word");
  equal((await next.ask(current)).status, 200);
  equal((await api.call(`DELETE ${path}`)).status, 200);
  equal((await next.ask(current)).status, 401);
});

check("sessions that ended are taken away by new ones", async (api) => {
  const { store } = api;
  for (let n = 0; n < 40; n += 1) await logIn(api, "admin", adminPassword);
  api.pass(67 * 60_000);
  for (let n = 0; n < 40; n += 1) await logIn(api, "admin", adminPassword);
  const snapshot = await store.snapshot();
  const left = await snapshot.scan(sessionRecords.range(), { limit: 100 });
  snapshot.release();
  equal(left.length < 50, true, String(left.length));
});

check("a page's script is not met with the browser's own question", async ({ call }) => {
  const ask = async (headers: Readonly<Record<string, string>>) =>
    (await call(current, { authorization: null, headers })).headers.get("www-authenticate");
  equal(await ask({ "Sec-Fetch-Site": "same-origin" }), 'Form realm="sampan"');
  equal(await ask({}), 'Basic realm="sampan"');
});

check("whether a name is taken is asked where anybody may make an account", async (api) => {
  const { call, addUser } = api;
  await addUser("ann");
  const exists = (target: string, value: string, by: Given = { authorization: null }) =>
    call("POST /c/userExists", { ...by, body: { target, value } });
  equal(codeOf(await exists("username", "ann")), "412 PRECONDITION");
  equal((await exists("username", "ann", {})).json, true);
  const body = { self_registration: true };
  equal((await call("PUT /api/v2.0/configurations", { body })).status, 200);
  equal((await exists("username", "ann")).json, true);
  equal((await exists("email", "ann@example.com")).json, true);
  equal((await exists("email", "bob@example.com")).json, false);
});
