import { deepEqual, equal, match, ok } from "node:assert/strict";
import { pbkdf2Sync } from "node:crypto";
import type { AddressInfo } from "node:net";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { type Api, admin, check } from "../api/testing/api-world.ts";
import { auditEntries } from "../api/testing/audit-entries.ts";
import { createPasswords } from "../auth/passwords/passwords.ts";
import { rehashIfImported } from "../auth/passwords/rehash.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { userIdentity } from "../auth/verification/revalidation.ts";
import type { Secrets } from "../oidc/grant-secrets.core.ts";
import { deleteGrants, findGrant, grantPurpose } from "../oidc/grants.store.ts";
import { keepGrantsAlive } from "../oidc/keep-alive.job.ts";
import { createOidcProvider } from "../oidc/provider.ts";
import { openJson } from "../oidc/sealed-json.ts";
import { clientId, clientSecret, startProvider } from "../oidc/testing/provider.ts";
import { createVisitor } from "../oidc/testing/visitor.ts";
import { findRobot } from "../robots/robots.store.ts";
import { findUser } from "../users/users.store.ts";

const generated = "EiJqITYh6Gbe2IYix8f4C2YRRXV4iNu6";
const ann = { origin: "other/3", username: "ann" };

function hashOf(secret: string): string {
  const hash = pbkdf2Sync(secret, "pepper", 10, 16, "sha256").toString("base64").slice(0, 22);
  return `$pbkdf2-sha256$i=10$${btoa("pepper")}$${hash}`;
}

async function send(api: Api, what: string, body?: object, authorization = admin) {
  const answer = await api.call(what.replace(" ", " /api/v2.0"), { body, authorization });
  ok(answer.status < 300, answer.text);
  return answer.json;
}

const importAnn = (api: Api, fields: object, by = admin) =>
  send(api, "PUT /imports/users", { ...ann, ...fields }, by);

const statusOf = async (api: Api, fields: object, authorization = admin) =>
  (await api.call("PUT /api/v2.0/imports/users", { body: { ...ann, ...fields }, authorization }))
    .status;

const logsIn = async ({ auth }: Api, name: string, secret: string) =>
  (await auth.identify({ authorization: basic(name, secret), clientAddress: null })).ok;

async function readAnn({ store }: Api) {
  const user = await withSnapshot(store, (reader) => findUser(reader, "ann"));
  ok(user !== null);
  return user;
}

check("a login replaces an imported hash, and its session and token stay valid", async (api) => {
  // The password is not in Unicode's composed form.
  const password = "cafe\u0301 Old-1";
  await importAnn(api, { password_hash: hashOf(password) });
  const identity = userIdentity(await readAnn(api));
  const issued = await api.auth.issueToken(identity, []);
  ok(issued.ok && !(await logsIn(api, "ann", "wrong")));
  equal((await readAnn(api)).passwordHash, hashOf(password));

  const body = { principal: "ann", password };
  const { headers } = await api.call("POST /c/login", { body, authorization: null });
  const { passwordHash } = await readAnn(api);
  match(passwordHash, /^\$scrypt\$/);
  deepEqual((await importAnn(api, { password_hash: hashOf(password) })).kept, []);
  equal((await readAnn(api)).passwordHash, passwordHash);
  ok(await logsIn(api, "ann", password));

  const session = {
    authorization: null,
    headers: { cookie: headers.getSetCookie()[0]?.split(";")[0] ?? "" },
  };
  const caller = { authorization: `Bearer ${issued.value.token}`, clientAddress: null, origin: "" };
  const access = async () => [
    (await api.call("GET /api/v2.0/users/current", session)).status,
    (await api.auth.check(caller, { type: "version" })).ok,
  ];
  deepEqual(await access(), [200, true]);
  await importAnn(api, { password_hash: hashOf("Second-2") });
  deepEqual(await access(), [401, false]);

  // A login that began before the change does not bring the old password back.
  const deps = { store: api.store, passwords: createPasswords(api.env) };
  await rehashIfImported(api.env, deps, { identity, secret: password, hash: hashOf(password) });
  deepEqual(
    [await logsIn(api, "ann", password), await logsIn(api, "ann", "Second-2")],
    [false, true],
  );
});

check("another import keeps what was changed here, and takes the other changes", async (api) => {
  const first = { password_hash: hashOf("First-11"), sysadmin_flag: true, disabled: false };
  equal((await importAnn(api, {})).needs_secret, true);
  equal((await importAnn(api, first)).needs_secret, false);
  const { id } = await readAnn(api);
  await send(api, `PUT /users/${id}/password`, { new_password: "Local-111" });
  await send(api, `PUT /users/${id}/sysadmin`, { sysadmin_flag: false });
  deepEqual((await importAnn(api, first)).kept, []);
  const second = { ...first, password_hash: hashOf("Second-2"), email: "new@example.com" };
  deepEqual((await importAnn(api, second)).kept, ["secret"]);
  ok(await logsIn(api, "new@example.com", "Local-111"));
  await send(api, `PUT /users/${id}/disabled`, { disabled: true });
  await importAnn(api, second);
  const user = await readAnn(api);
  deepEqual([user.admin, user.disabled], [false, true]);
});

check("an import takes over no account, and does not lock out its caller", async (api) => {
  await api.addUser("bob");
  const password_hash = hashOf("First-11");
  const fields = { password_hash, sysadmin_flag: true, email: "bob@example.com" };
  equal((await importAnn(api, fields)).email_refused, true);
  for (const dry_run of [true, false]) {
    for (const username of ["admin", "bob", "bob@example.com", "ann"]) {
      equal(
        await statusOf(api, { username, origin: "other/4", password_hash, dry_run }),
        409,
        username,
      );
    }
  }
  const worse = { password_hash: hashOf("x"), sysadmin_flag: false, disabled: true };
  const own = await importAnn(api, worse, basic("ann", "First-11"));
  deepEqual(own.kept, ["admin", "disabled", "secret"]);
  ok(await logsIn(api, "ann", "First-11"));
});

check("only real changes are stored and audited", async (api) => {
  const password_hash = hashOf("First-11");
  for (const [from, to] of [
    ["i=10", "i=1000001"],
    ["i=10", "i=0"],
    ["sha256", "md5"],
    [/$/, "$was=a"],
    [/.*/, ""],
  ] as const) {
    equal(await statusOf(api, { password_hash: password_hash.replace(from, to) }), 400, to);
  }
  equal(await statusOf(api, { username: "a:b" }), 400);
  equal(await statusOf(api, { password_hash, ldap: true }), 400);
  equal(await statusOf(api, { ldap: true }), 412);
  const token = await send(api, "POST /users/current/tokens", { name: "short", duration: 1 });
  equal(await statusOf(api, {}, basic("admin", token.secret)), 403);
  await importAnn(api, { password_hash, dry_run: true });
  deepEqual(await auditEntries(api, "resource=ann"), []);

  await importAnn(api, { password_hash });
  await importAnn(api, { password_hash });
  const entries = await auditEntries(api, "resource=ann");
  deepEqual(
    entries.map(({ username }) => username),
    ["admin", "admin", "admin"],
  );
  ok(!JSON.stringify([entries, api.lines]).includes(password_hash.slice(-22)));
});

check(
  "a robot gets its old secret and expiry, unless its secret was refreshed here",
  async (api) => {
    const access = [{ resource: "repository", action: "pull" }];
    const permissions = [{ kind: "project", namespace: "team", access }];
    const body = { name: "ci", level: "project", duration: 2, permissions };
    const { id, name } = await send(api, "POST /robots", body);
    const created_at = Math.floor(api.env.clock.now() / 1000) - 86_400;
    const put = (secret?: string) =>
      send(api, "PUT /imports/robots", {
        name: "team+ci",
        created_at,
        secret_hash: secret && hashOf(secret),
      });
    equal((await put()).needs_secret, true);
    for (const [secret, scheme] of [
      [generated, "sha256"],
      ["Passw0rd".repeat(4), "scrypt"],
    ] as const) {
      await put(secret);
      ok(await logsIn(api, name, secret));
      const robot = await withSnapshot(api.store, (reader) => findRobot(reader, id));
      equal(robot?.secretHash.split("$")[1], scheme);
      api.pass(2 * 3_600_000);
      ok((await logsIn(api, name, secret)) && !(await logsIn(api, name, "wrong")));
    }
    const { secret } = await send(api, `PATCH /robots/${id}`, {});
    deepEqual((await put("Third-333")).kept, ["secret"]);
    ok(await logsIn(api, name, secret));
    api.pass(20 * 3_600_000);
    equal(await logsIn(api, name, secret), false);
  },
);

check("an OIDC user's refresh token is first used when the CLI secret is", async (api) => {
  const { env, store } = api;
  const origin = `http://127.0.0.1:${(api.server.address() as AddressInfo).port}`;
  const provider = await startProvider(origin);
  const client = createOidcProvider(env, { store });
  const keepAlive = async () => {
    api.pass(25 * 3_600_000);
    provider.requests.length = 0;
    await keepGrantsAlive(
      env,
      { store, provider: async () => client },
      new AbortController().signal,
    );
    return provider.requests.includes("/token");
  };
  try {
    provider.accounts.set("ann", { name: "Ann", groups: ["admins"] });
    await send(api, "PUT /configurations", {
      auth_mode: "oidc_auth",
      oidc_name: "Staff",
      oidc_endpoint: provider.issuer,
      oidc_client_id: clientId,
      oidc_client_secret: clientSecret,
      oidc_scope: "openid,profile,groups,offline_access",
      oidc_extra_redirect_parms: '{"prompt":"consent"}',
      oidc_groups_claim: "groups",
      oidc_admin_group: "admins",
    });
    // A sign-in that is never completed yields real tokens, and no account.
    await createVisitor(origin).signIn("ann");
    const id = { issuer: provider.issuer, subject: "ann" };
    const grant = await withSnapshot(store, (reader) => findGrant(reader, id));
    const real = await openJson<Secrets>(store, grantPurpose(id), grant?.sealed ?? "");
    await deleteGrants(store);
    const put = (refresh_token: unknown) =>
      importAnn(api, {
        oidc: { ...id, cli_secret: generated, tokens: { refresh_token, id_token: "x" } },
      });

    await put("outdated");
    await put(real?.refreshToken);
    equal(await keepAlive(), false);
    const self = await send(api, "GET /users/current", undefined, basic("ann", generated));
    equal(self.admin_role_in_auth, true);
    await put("outdated");
    api.pass(600_000);
    ok(await logsIn(api, "ann", generated));
    equal(await keepAlive(), true);
  } finally {
    client.close();
    await provider.close();
  }
});

check("an imported name may look like another, and logs in to its own account", async (api) => {
  const names = ["Ian", "lan", "ian", "adrnin", "guest#EXT#"];
  for (const [index, username] of names.entries()) {
    const password_hash = hashOf(`Secret-${index}`);
    equal(
      await statusOf(api, { username, origin: `other/${index}`, password_hash }),
      200,
      username,
    );
    const own = await api.call("GET /api/v2.0/users/current", {
      authorization: basic(username, `Secret-${index}`),
    });
    equal(own.json.username, username);
  }
  equal(await statusOf(api, { username: "anonymous" }), 400);
});
