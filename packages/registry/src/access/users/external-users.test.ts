// Accounts of an outside login provider, over HTTP.

import { deepEqual, equal, match, notEqual, ok } from "node:assert/strict";
import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { damageAndRepair } from "../../base/meta/testing/repair.ts";
import { type Api, check, type Given } from "../api/testing/api-world.ts";
import { outageMsMax, recheckMsDefault } from "../auth/external/external-rechecks.ts";
import type { ExternalProfile } from "../auth/external/login-provider.ts";
import { clientGuessesMax } from "../auth/passwords/login-throttle.ts";
import { csrfTokenOf } from "../auth/sessions.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { directoryPassword, useMemoryProvider } from "../auth/testing/memory-provider.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";
import { saveRecheck } from "./external-users.store.ts";
import { userRecords } from "./tables.store.ts";
import { findLogin } from "./users.store.ts";

const users = "/api/v2.0/users";
const current = `GET ${users}/current`;
const configure = "PUT /api/v2.0/configurations";
const as = (name: string, password = directoryPassword) => ({
  authorization: basic(name, password),
});
const ann = as("ann");

async function statuses({ call }: Api, ...callers: Given[]): Promise<number[]> {
  const answers = await Promise.all(callers.map((caller) => call(current, caller)));
  return answers.map(({ status }) => status);
}

async function signIn({ auth }: Api, provider: "ldap" | "oidc", profile: ExternalProfile) {
  const signedIn = await auth.external.signInExternal({ provider, issuer: "first" }, profile);
  ok(signedIn.ok);
  const secret = await auth.sessions.begin(signedIn.value.identity);
  ok(secret.ok);
  const headers = {
    Cookie: `sid=${secret.value}`,
    "X-Harbor-CSRF-Token": csrfTokenOf(secret.value),
  };
  return { authorization: null, headers };
}

async function accessToken({ call }: Api, owner: Given): Promise<Given> {
  const body = { name: "laptop", expires_in_days: null };
  return as("ann", (await call(`POST ${users}/current/tokens`, { ...owner, body })).json.secret);
}

check("an outside identity never gets a local account's name or address", async (api) => {
  const directory = await useMemoryProvider(api, "ldap");
  const bob = await api.addUser("bob");
  for (const name of ["bob", "bob@example.com", "robot$ci"]) {
    directory.put(name);
    deepEqual(await statuses(api, as(name)), [401]);
  }
  directory.put("ann");
  deepEqual(await statuses(api, as("ann", ""), bob), [401, 200]);
  deepEqual(directory.asked, []);
  const refusal = async (name: string, fields = {}) => {
    directory.put(name, fields);
    return (await api.call(current, as(name))).json.errors[0].message;
  };
  match(await refusal("ADMIN"), /another account has this name or one that looks like it/);
  match(await refusal("adrnin"), /another account has this name or one that looks like it/);
  match(await refusal("host"), /reserved/);
  await api.call(configure, { body: { robot_name_prefix: "bot-" } });
  const source = { provider: "ldap", issuer: "first" } as const;
  const robot = await api.auth.external.signInExternal(source, directory.put("bot-ci"));
  match(JSON.stringify(robot), /robot prefix/);
  equal((await api.call(`GET ${users}`)).json.length, 2);

  // Neither a later change of address nor a new holder of the name crosses accounts.
  const { user_id: id } = (await api.call(current, ann)).json;
  directory.put("ann", { email: "bob@example.com", realName: "Ann Lee" });
  api.pass(recheckMsDefault);
  const { json } = await api.call(current, ann);
  deepEqual(
    [json.user_id, json.email, json.realname, json.auth_source],
    [id, "", "Ann Lee", "ldap"],
  );
  directory.people.delete("id-ann");
  match(await refusal("Ann", { subject: "another person" }), /another account has this name/);
  equal((await api.call(`DELETE ${users}/${id}`)).status, 200);
  notEqual((await api.call(current, as("Ann"))).json.user_id ?? id, id);
});

check("the subject of a repaired account gets no other until that is deleted", async (api) => {
  const provider = await useMemoryProvider(api, "oidc");
  const session = await signIn(api, "oidc", provider.put("ann"));
  const { user_id: id } = (await api.call(current, session)).json;
  await damageAndRepair(api.store, userRecords.key("ann"), api.env.clock.now());
  const renamed = provider.put("zoe", { subject: "id-ann" });
  const signInAgain = () =>
    api.auth.external.signInExternal({ provider: "oidc", issuer: "first" }, renamed);
  match(JSON.stringify(await signInAgain()), /user-disabled/);
  equal((await api.call(`DELETE ${users}/${id}`)).status, 200);
  // A row that was left behind would lead the subject to the next user with this name.
  await signIn(api, "oidc", provider.put("ann", { subject: "another person" }));
  const again = await signInAgain();
  equal(again.ok && again.value.user.name, "zoe");
});

check("directory users with similar names or one mailbox each get an account", async (api) => {
  const directory = await useMemoryProvider(api, "ldap");
  const local = await api.addUser("melson");
  const people = [
    ["ILee", "lee@example.com", "lee@example.com"],
    ["LLee", "LEE@example.com", ""],
    ["rnelson", "melson@example.com", ""],
    ["adm@example.com", "ann@example.com", "ann@example.com"],
    // This name is the address of the account before it.
    ["ann@example.com", "ann@example.com", "ann@example.com"],
  ] as const;
  for (const [name, email, stored] of people) {
    directory.put(name, { email });
    const { json } = await api.call(current, as(name));
    deepEqual([json.username, json.email], [name, stored]);
  }
  api.pass(recheckMsDefault);
  for (const [name] of people) equal((await api.call(current, as(name))).json.username, name);
  equal((await api.call(current, as("adm@example.com"))).json.email, "");

  // Deleting an account leaves the address with its holder.
  const { user_id: id } = (await api.call(current, as("rnelson"))).json;
  equal((await api.call(`DELETE ${users}/${id}`)).status, 200);
  const holder = await withSnapshot(api.store, (reader) => findLogin(reader, "melson@example.com"));
  equal(holder?.id, local.id);
});

check("a directory user may have another account's address as a name", async (api) => {
  const provider = await useMemoryProvider(api, "oidc");
  await signIn(api, "oidc", provider.put("ann", { email: "ann@example.com" }));
  const bob = await api.addUser("bob");
  const directory = await useMemoryProvider(api, "ldap");
  for (const name of ["ann@example.com", "bob@example.com"]) directory.put(name);
  equal((await api.call(current, as("ann@example.com"))).json.username, "ann@example.com");

  // A local account logs in with its address, until an administrator changes that.
  deepEqual(await statuses(api, as("bob@example.com")), [401]);
  deepEqual(directory.asked, ["ann@example.com"]);
  const body = { email: "bob.local@example.com", realname: "Bob" };
  equal((await api.call(`PUT ${users}/${bob.id}`, { body })).status, 200);
  api.pass(recheckMsDefault);
  equal((await api.call(current, as("bob@example.com"))).json.username, "bob@example.com");
});

check("an ID token creates nothing that outlasts it", async (api) => {
  const provider = await useMemoryProvider(api, "oidc");
  await signIn(api, "oidc", provider.put("ann", { admin: true }));
  const bob = await api.addUser("bob");
  const idToken = { authorization: "Bearer id:id-ann" };
  const { user_id: id } = (await api.call(current, idToken)).json;
  const password = "Another-123";
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access }];
  const requests: Record<string, object> = {
    [`POST ${users}/current/tokens`]: { name: "laptop", expires_in_days: 1 },
    [`PUT ${users}/${id}/cli_secret`]: { secret: password },
    [`POST ${users}`]: { username: "eve", email: "eve@example.com", realname: "Eve", password },
    [`PUT ${users}/${bob.id}/password`]: { new_password: password },
    [`PUT ${users}/${bob.id}/sysadmin`]: { sysadmin_flag: true },
    "POST /api/v2.0/robots": { name: "ci", level: "project", permissions },
    "POST /api/v2.0/projects/team/members": { role_id: 1, member_user: { username: "bob" } },
    [configure]: { oidc_admin_group: "everyone" },
  };
  // The second round uses the revalidated identity.
  for (const waitMs of [0, revalidateMs]) {
    api.pass(waitMs);
    for (const [what, body] of Object.entries(requests)) {
      const { status, text } = await api.call(what, { ...idToken, body });
      match(`${what} ${status} ${text}`, / 403 .*would outlive this ID token/);
    }
  }
});

check("an external user's password and profile cannot be changed here", async (api) => {
  (await useMemoryProvider(api, "ldap")).put("ann", { admin: true });
  const { json } = await api.call(current, ann);
  deepEqual([json.sysadmin_flag, json.admin_role_in_auth], [false, true]);
  const path = `PUT ${users}/${json.user_id}`;
  const body = { old_password: directoryPassword, new_password: "Another-123" };
  for (const caller of [ann, {}]) {
    const answer = await api.call(`${path}/password`, { ...caller, body });
    match(`${answer.status} ${answer.text}`, /^403 .*the login provider manages it/);
  }
  equal((await api.call(path, { body: { email: "other@example.com" } })).status, 400);
  equal((await api.call(path, { body: { realname: "ann", comment: "on leave" } })).status, 200);
  // A local administrator must remain, for when the provider is down.
  equal((await api.call(`GET ${users}`, ann)).status, 200);
  const disable = { ...ann, body: { disabled: true } };
  equal((await api.call(`PUT ${users}/1/disabled`, disable)).status, 403);
  equal((await api.call(`${path}/disabled`, { body: { disabled: true } })).status, 200);
  deepEqual(await statuses(api, ann), [401]);
});

check("a removal ends every credential within the recheck interval", async (api) => {
  const directory = await useMemoryProvider(api, "ldap");
  const session = await signIn(api, "ldap", directory.put("ann", { admin: true }));
  const token = await accessToken(api, ann);
  const issued = (await api.call("GET /service/token", token)).json.token;
  const caller = { authorization: `Bearer ${issued}`, clientAddress: null, origin: "" };
  const pull = () => api.auth.check(caller, { type: "version" });
  deepEqual([(await pull()).ok, directory.rechecks], [true, 0]);

  directory.put("ann");
  api.pass(recheckMsDefault);
  const listed = await Promise.all([token, session].map((each) => api.call(`GET ${users}`, each)));
  deepEqual([listed.map(({ status }) => status), directory.rechecks], [[403, 403], 1]);

  directory.people.clear();
  api.pass(recheckMsDefault);
  equal((await pull()).ok, false);
  deepEqual(await statuses(api, ann, session, token), [401, 401, 401]);
  directory.state = "refusing";
  api.pass(recheckMsDefault);
  match((await api.call(current, token)).text, /no longer confirms the user ann/);

  directory.state = "up";
  directory.put("ann");
  api.pass(recheckMsDefault);
  deepEqual(await statuses(api, token, session), [200, 401]);
});

check("a demotion applies to a request that overlaps another request's recheck", async (api) => {
  const directory = await useMemoryProvider(api, "ldap");
  const session = await signIn(api, "ldap", directory.put("ann", { admin: true }));
  const token = await accessToken(api, ann);
  const list = async (caller: Given) => (await api.call(`GET ${users}`, caller)).status;
  const snapshot = api.store.snapshot.bind(api.store);
  for (const [name, slow, other] of [
    ["session", session, token],
    ["token", token, session],
  ] as const) {
    for (const delayed of [1, 2, 3, 4]) {
      directory.put("ann", { admin: true });
      api.pass(recheckMsDefault);
      equal(await list(slow), 200);
      directory.put("ann");
      api.pass(recheckMsDefault);
      let count = 0;
      let overlapping: Promise<number> | undefined;
      const hook = mock.method(api.store, "snapshot", async () => {
        if (++count === delayed) {
          overlapping = list(other);
          // The other request may be waiting for this read, so the delay has a limit.
          await Promise.race([overlapping, setTimeout(200)]);
        }
        return snapshot();
      });
      equal(await list(slow), 403, `${name}, with read ${delayed} delayed`);
      hook.mock.restore();
      equal(await (overlapping ?? list(other)), 403);
    }
  }
});

for (const state of ["up", "slow"] as const) {
  check(`a change during a recheck applies when the provider is ${state}`, async (api) => {
    const directory = await useMemoryProvider(api, "ldap");
    directory.put("ann", { admin: true });
    const token = await accessToken(api, ann);
    directory.state = state;

    directory.duringRecheck = () => signIn(api, "ldap", directory.put("ann"));
    api.pass(outageMsMax);
    equal((await api.call(`GET ${users}`, token)).status, 403);

    // Another process has a newer answer.
    directory.duringRecheck = (user) =>
      saveRecheck(api.store, user, { passwordHash: "none", nowMs: api.env.clock.now() });
    api.pass(recheckMsDefault);
    deepEqual(await statuses(api, token), [401]);
  });
}

check(
  "a cached directory password is checked again, and outlasts only a short outage",
  async (api) => {
    const directory = await useMemoryProvider(api, "ldap");
    directory.put("ann");
    const token = await accessToken(api, ann);
    directory.put("ann", { password: "changed" });
    const changed = as("ann", "changed");
    deepEqual([await statuses(api, ann), directory.asked.length], [[200], 1]);
    api.pass(recheckMsDefault);
    deepEqual(await statuses(api, ann), [401]);
    deepEqual(await statuses(api, changed), [200]);

    directory.state = "refusing";
    api.pass(outageMsMax / 2);
    deepEqual(await statuses(api, changed, token, ann, {}), [200, 200, 503, 200]);
    api.pass(outageMsMax / 2);
    deepEqual(await statuses(api, changed, token, {}), [503, 503, 200]);
  },
);

check(
  "a directory's timeouts count as guesses, and its refused connections do not",
  async (api) => {
    const directory = await useMemoryProvider(api, "ldap");
    const lastOfMany = async () => {
      let status = 0;
      // The budget refills while the test runs, so this allows for more attempts than it holds.
      for (let n = 0; n < clientGuessesMax * 2 && status !== 429; n += 1) {
        status = (await api.call(current, as(`user${n}`))).status;
      }
      return status;
    };
    directory.state = "refusing";
    equal(await lastOfMany(), 503);
    directory.state = "slow";
    equal(await lastOfMany(), 429);
  },
);

check(
  "accounts of another issuer or mode have no access until it is selected again",
  async (api) => {
    const provider = await useMemoryProvider(api, "oidc");
    const profile = provider.put("ann");
    const session = await signIn(api, "oidc", profile);
    const token = await accessToken(api, session);
    for (const body of [{ oidc_name: "second" }, { auth_mode: "db_auth", oidc_name: "first" }]) {
      await api.call(configure, { body });
      deepEqual(await statuses(api, session, token), [401, 401]);
      for (const issuer of ["first", "second"]) {
        equal(
          (await api.auth.external.signInExternal({ provider: "oidc", issuer }, profile)).ok,
          false,
        );
      }
    }
    await api.call(configure, { body: { auth_mode: "oidc_auth", primary_auth_mode: true } });
    deepEqual(await statuses(api, session, token), [200, 200]);
    const { json } = await api.call("GET /api/v2.0/systeminfo", { authorization: null });
    deepEqual(
      [json.auth_mode, json.primary_auth_mode, json.oidc_provider_name],
      ["oidc_auth", true, "first"],
    );
  },
);

check("a CLI secret is shown only to its owner, and opens no browser session", async (api) => {
  const provider = await useMemoryProvider(api, "oidc");
  const idToken = { authorization: "Bearer id:id-ann" };
  const profile = provider.put("ann");
  deepEqual(await statuses(api, idToken), [401]);
  const session = await signIn(api, "oidc", profile);
  const metaFor = async (caller: Given) => (await api.call(current, caller)).json.oidc_user_meta;
  const { secret, user_id: id, subiss } = await metaFor(session);
  deepEqual([subiss, (await metaFor(idToken)).secret], ["id-annfirst", undefined]);
  const token = await accessToken(api, session);
  const first = as("ann", secret);
  deepEqual([(await metaFor(token)).secret, (await metaFor(first)).secret], [undefined, undefined]);
  ok(!(await api.call(`GET ${users}/${id}`)).text.includes(secret));
  const login = { authorization: null, body: { principal: "ann", password: secret } };
  equal((await api.call("POST /c/login", login)).status, 401);

  const set = async (caller: Given, secret: string, user = id) =>
    (await api.call(`PUT ${users}/${user}/cli_secret`, { ...caller, body: { secret } })).status;
  equal(await set(token, "Chosen-123"), 403);
  equal(await set(await api.addUser("bob"), "Chosen-123"), 403);
  equal(await set(session, "weak"), 400);
  equal(await set({}, "Chosen-123", 1), 412);
  equal(await set(session, "Chosen-123"), 200);
  const chosen = as("ann", "Chosen-123");
  deepEqual(await statuses(api, first, chosen, session), [401, 200, 200]);
  provider.people.clear();
  api.pass(recheckMsDefault);
  deepEqual(await statuses(api, chosen, idToken), [401, 401]);
  await signIn(api, "oidc", provider.put("ann"));
  deepEqual(await statuses(api, chosen), [200]);
});
