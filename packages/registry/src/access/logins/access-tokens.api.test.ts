// Access tokens over HTTP: they replace the password, optionally with fewer permissions, and a
// revocation takes effect in every process.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { IoError } from "@sampan/env";
import type { RepositoryAction } from "../../base/core/rbac.ts";
import { lastNumbers } from "../../base/meta/settings.ts";
import { repository } from "../../base/meta/testing/meta-world.ts";
import { type Api, check, codeOf, type Given } from "../api/testing/api-world.ts";
import { type Auth, createAuth } from "../auth/auth.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";

const own = "/api/v2.0/users/current/tokens";

async function create(
  { call }: Api,
  request: object,
  by: Given = {},
): Promise<{ readonly id: number; readonly secret: string }> {
  const made = await call(`POST ${own}`, { ...by, body: { name: "laptop", ...request } });
  equal(made.status, 201, made.text);
  return made.json;
}

async function verdict(
  auth: Auth,
  authorization: string,
  ...[name = "", ...actions]: readonly [string, ...RepositoryAction[]]
): Promise<string> {
  const need = { type: "repository", repository: repository(name), actions } as const;
  const checked = await auth.check({ authorization, clientAddress: null, origin: "" }, need);
  return checked.ok ? "ok" : checked.error.code;
}

check("a token stands for its user's password, and is shown once", async (api) => {
  const { call, env } = api;
  const made = await call(`POST ${own}`, { body: { name: "laptop", expires_in_days: 7 } });
  const { id, secret, expires_at: end } = made.json;
  match(secret, /^sampan_pat_1_\d+_[A-Za-z0-9]{24}$/);
  const days = (Date.parse(end) - env.clock.now()) / (24 * 60 * 60_000);
  equal(Math.round(days), 7);
  const token = { authorization: basic("admin", secret) };
  equal((await call("GET /api/v2.0/users/current", token)).json.username, "admin");
  equal((await call("GET /api/v2.0/users", token)).status, 200);
  const listed = await call(`GET ${own}`);
  doesNotMatch(listed.text, new RegExp(secret.slice(-24)));
  const [shown] = listed.json;
  deepEqual([shown.id, shown.name, shown.read_only, shown.projects], [id, "laptop", false, null]);
  equal(shown.last_used_at.slice(0, 10), new Date(env.clock.now()).toISOString().slice(0, 10));
  equal((await call(`DELETE ${own}/${id}`)).status, 200);
  equal(codeOf(await call("GET /api/v2.0/users/current", token)), "401 UNAUTHORIZED");
  equal(codeOf(await call(`DELETE ${own}/${id}`)), "404 NOT_FOUND");
});

check(
  "a revoked token ends within moments in other processes, and what it got too",
  async (api) => {
    const { call, env, store, pass } = api;
    const other = createAuth(env, { store }, { mode: "token" });
    const { id, secret } = await create(api, {});
    const authorization = basic("admin", secret);
    const scope = "scope=repository:team/app:pull,push";
    const granted = await call(`GET /service/token?${scope}`, { authorization });
    const bearer = `Bearer ${granted.json.token}`;
    for (const credential of [authorization, bearer]) {
      equal(await verdict(other, credential, "team/app", "pull", "push"), "ok");
    }
    equal((await call(`DELETE ${own}/${id}`)).status, 200);
    pass(revalidateMs);
    for (const credential of [authorization, bearer]) {
      equal(await verdict(other, credential, "team/app", "pull"), "unauthorized");
    }
  },
);

check("a token ends on its day, and its name is free then", async (api) => {
  const { call, pass } = api;
  const { secret } = await create(api, { expires_in_days: 1 });
  const token = { authorization: basic("admin", secret) };
  equal((await call("GET /api/v2.0/users/current", token)).status, 200);
  equal(codeOf(await call(`POST ${own}`, { body: { name: "laptop" } })), "409 CONFLICT");
  pass(24 * 60 * 60_000);
  equal((await call("GET /api/v2.0/users/current", token)).status, 401);
  await create(api, { expires_in_days: null });
  const listed = (await call(`GET ${own}`)).json;
  deepEqual([listed.length, listed[0].expires_at], [1, null]);
});

check("a limited token pulls, and changes nothing at all", async (api) => {
  const { call, auth } = api;
  const { id, secret } = await create(api, { read_only: true });
  const token = { authorization: basic("admin", secret) };
  equal(await verdict(auth, token.authorization, "team/app", "pull"), "ok");
  equal(await verdict(auth, token.authorization, "team/app", "push"), "denied");
  equal((await call("GET /api/v2.0/projects/team", token)).status, 200);
  const scope = "scope=repository:team/app:pull,push";
  const granted = await call(`GET /service/token?${scope}`, token);
  const bearer = `Bearer ${granted.json.token}`;
  equal(await verdict(auth, bearer, "team/app", "pull"), "ok");
  equal(await verdict(auth, bearer, "team/app", "push"), "unauthorized");
  const body = { project_name: "new", new_password: "Stolen-1-word", name: "more" };
  for (const what of [
    "POST /api/v2.0/projects",
    "DELETE /api/v2.0/projects/team",
    "PUT /api/v2.0/users/1/password",
    "PUT /api/v2.0/configurations",
    `POST ${own}`,
    `DELETE ${own}/${id}`,
    "GET /api/v2.0/users",
  ]) {
    const given = what.startsWith("GET") || what.startsWith("DELETE") ? token : { ...token, body };
    equal(codeOf(await call(what, given)), "403 FORBIDDEN", what);
  }
});

check("a token of one project has nothing of the others but what is public", async (api) => {
  const { call, auth } = api;
  equal((await call("POST /api/v2.0/projects", { body: { project_name: "hidden" } })).status, 201);
  const { secret } = await create(api, { projects: ["team"] });
  const token = { authorization: basic("admin", secret) };
  equal(await verdict(auth, token.authorization, "team/app", "push"), "ok");
  equal(await verdict(auth, token.authorization, "library/app", "pull"), "ok");
  equal(await verdict(auth, token.authorization, "library/app", "push"), "denied");
  equal(await verdict(auth, token.authorization, "hidden/app", "pull"), "denied");
  const names = (await call("GET /api/v2.0/projects", token)).json.map(
    ({ name }: { name: string }) => name,
  );
  deepEqual(names, ["library", "team"]);
  equal(
    codeOf(await call(`POST ${own}`, { body: { name: "x", projects: ["../a"] } })),
    "400 BAD_REQUEST",
  );
});

check("tokens belong to their user, whom administrators help", async (api) => {
  const { call, addUser } = api;
  const ann = await addUser("ann");
  const bob = await addUser("bob");
  const { id, secret } = await create(api, {}, ann);
  equal(
    (await call("GET /api/v2.0/users/current", { authorization: basic("bob", secret) })).status,
    401,
  );
  equal(codeOf(await call(`DELETE ${own}/${id}`, bob)), "404 NOT_FOUND");
  const others = `/api/v2.0/users/${ann.id}/tokens`;
  equal(codeOf(await call(`GET ${others}`, bob)), "403 FORBIDDEN");
  equal(codeOf(await call(`DELETE ${others}/${id}`, bob)), "403 FORBIDDEN");
  const token = { authorization: basic("ann", secret) };
  equal(codeOf(await call(`POST ${own}`, { ...token, body: { name: "next" } })), "403 FORBIDDEN");
  equal((await call(`GET ${others}`)).json[0].name, "laptop");
  equal((await call(`DELETE ${others}/${id}`)).status, 200);
  equal((await call("GET /api/v2.0/users/current", token)).status, 401);
  const last = await create(api, {}, ann);
  equal((await call(`DELETE /api/v2.0/users/${ann.id}`)).status, 200);
  const gone = { authorization: basic("ann", last.secret) };
  equal((await call("GET /api/v2.0/users/current", gone)).status, 401);
});

check("a store that takes no writes lets tokens in all the same", async (api) => {
  const { env, store } = api;
  const { secret } = await create(api, {});
  const full = {
    ...store,
    snapshot: store.snapshot.bind(store),
    transact: () => Promise.reject(new IoError("disk-full", "no space is left")),
  };
  const auth = createAuth(env, { store: full }, { mode: "token" });
  equal(await verdict(auth, basic("admin", secret), "team/app", "pull"), "ok");
  match(api.lines.join(""), /cannot record the last use/);
});

check("a bearer token does not pass for another access token with the same ID", async (api) => {
  const { call, env, store } = api;
  const { id, secret } = await create(api, {});
  const authorization = basic("admin", secret);
  const granted = await call("GET /service/token?scope=repository:team/app:pull", {
    authorization,
  });
  await call(`DELETE ${own}/${id}`);
  await store.transact(async (at) => lastNumbers.put(at, "access-token-id", { last: id - 1 }));
  equal((await create(api, {})).id, id);
  const auth = createAuth(env, { store }, { mode: "token" });
  equal(await verdict(auth, `Bearer ${granted.json.token}`, "team/app", "pull"), "unauthorized");
});
