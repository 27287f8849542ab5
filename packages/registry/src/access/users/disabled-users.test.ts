// Disabling and enabling users over HTTP, and the guarantee that an enabled administrator remains.

import { deepEqual, equal, match } from "node:assert/strict";
import { type Api, check, type Given } from "../api/testing/api-world.ts";
import { auditEntries } from "../api/testing/audit-entries.ts";
import { createAuth } from "../auth/auth.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";
import { setPasswordHash } from "./password.store.ts";
import { deleteUser } from "./user-removal.store.ts";
import { changeUser } from "./users.store.ts";

const users = "/api/v2.0/users";

async function setDisabled({ call }: Api, id: number, disabled: boolean, by: Given = {}) {
  return (await call(`PUT ${users}/${id}/disabled`, { ...by, body: { disabled } })).status;
}

async function addAdministrator({ call, addUser }: Api, name: string) {
  const user = await addUser(name);
  await call(`PUT ${users}/${user.id}/sysadmin`, { body: { sysadmin_flag: true } });
  return user;
}

check("every credential of a disabled user stops working in every process", async (api) => {
  const { call, env, store } = api;
  const ann = await api.addUser("ann", "developer");
  const created = await call(`POST ${users}/current/tokens`, { ...ann, body: { name: "ci" } });
  const accessToken = basic("ann", created.json.secret);
  const bearerFor = async (authorization: string) =>
    `Bearer ${(await call("GET /service/token", { authorization })).json.token}`;
  const credentials = [
    ann.authorization,
    accessToken,
    await bearerFor(ann.authorization),
    await bearerFor(accessToken),
  ];
  const form = { principal: "ann", password: "password of ann" };
  const login = await call("POST /c/login", { authorization: null, body: form });
  const headers = { Cookie: login.headers.get("set-cookie")?.split(";")[0] ?? "" };
  const other = createAuth(env, { store }, { mode: "token" });
  const working = async () => {
    const session = await call(`GET ${users}/current`, { authorization: null, headers });
    const results = [session.status === 200];
    for (const authorization of credentials) {
      const caller = { authorization, clientAddress: null, origin: "" };
      results.push((await other.check(caller, { type: "version" })).ok);
    }
    return results;
  };
  deepEqual(await working(), [true, true, true, true, true]);

  equal(await setDisabled(api, ann.id, true), 200);
  const refused = await call(`GET ${users}/current`, ann);
  match(refused.json.errors[0].message, /^the user ann is disabled/);
  const guess = await call(`GET ${users}/current`, { authorization: basic("ann", "a guess") });
  equal(guess.json.errors[0].message, "wrong user name or password");
  equal((await call("POST /c/login", { authorization: null, body: form })).status, 401);
  api.pass(revalidateMs);
  deepEqual(await working(), [false, false, false, false, false]);
  const listed = await call(`GET ${users}?q=disabled%3Dtrue`);
  deepEqual(
    [listed.json.length, listed.json[0].username, listed.json[0].disabled],
    [1, "ann", true],
  );

  equal(await setDisabled(api, ann.id, false), 200);
  equal((await call("GET /api/v2.0/projects/team", ann)).status, 200);
  const changes = await auditEntries(api, "operation={disable enable}");
  deepEqual(
    changes.map((entry) => `${entry.username}: ${entry.operation_description}`),
    ["admin: disable user: ann", "admin: enable user: ann"],
  );
});

check("an expiring token can disable a user but cannot enable one", async (api) => {
  const { id } = await api.addUser("ann");
  const { json } = await api.call(`POST ${users}/current/tokens`, { body: { name: "short" } });
  const token = { authorization: basic("admin", json.secret) };
  equal(await setDisabled(api, id, true, token), 200);
  equal(await setDisabled(api, id, false, token), 403);
  equal(await setDisabled(api, 99, true), 404);
});

check("the last enabled administrator cannot be disabled, demoted or deleted", async (api) => {
  equal(await setDisabled(api, 1, true), 403);
  const ann = await addAdministrator(api, "ann");
  equal(await setDisabled(api, 1, true, ann), 200);
  equal(await setDisabled(api, ann.id, true, ann), 403);
  const demote = { ...ann, body: { sysadmin_flag: false } };
  equal((await api.call(`PUT ${users}/${ann.id}/sysadmin`, demote)).status, 403);
  // This is a request of the first administrator that was admitted before it was disabled.
  const late = await deleteUser(api.store, { id: ann.id, actor: "admin", actorId: 1, nowMs: 0 });
  deepEqual(late, { ok: false, error: { code: "last-administrator" } });
  equal(await setDisabled(api, 1, false, ann), 200);
  equal((await api.call(`PUT ${users}/${ann.id}/sysadmin`, demote)).status, 200);
});

check("two administrators cannot disable each other concurrently", async (api) => {
  const ann = await addAdministrator(api, "ann");
  const disable = (id: number, actorId: number) =>
    changeUser(api.store, { id, actorId, fields: { disabled: true }, actor: "test", nowMs: 0 });
  const results = await Promise.all([disable(1, ann.id), disable(ann.id, 1)]);
  deepEqual(results.map((result) => result.ok).sort(), [false, true]);
});

check("a new password enables a disabled user only on request", async (api) => {
  const { id } = await api.addUser("ann");
  await setDisabled(api, id, true);
  const isDisabled = async () => (await api.call(`GET ${users}/${id}`)).json.disabled;
  await api.call(`PUT ${users}/${id}/password`, { body: { new_password: "Another-1-word" } });
  equal(await isDisabled(), true);
  const reset = { name: "ann", passwordHash: "", enable: true, actor: "host", nowMs: 0 };
  await setPasswordHash(api.store, reset);
  equal(await isDisabled(), false);
});
