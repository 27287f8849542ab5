import { deepEqual, equal, match, ok } from "node:assert/strict";
import { runTransaction } from "../../base/meta/outcome.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { baseItems } from "../../base/settings/system/tables.store.ts";
import { unverifiedClaims } from "../../base/settings/values/claims.core.ts";
import { disablePolicies } from "../../recovery/backup/restore-policies.ts";
import { codeOf } from "../api/testing/api-world.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { issuerLimits } from "./issuers.ts";
import { keepGrantsAlive } from "./keep-alive.job.ts";
import { createOidcProvider, exchangeLimits } from "./provider.ts";
import { clientSecret, startProvider } from "./testing/provider.ts";
import type { Visitor } from "./testing/visitor.ts";
import { checkOidc } from "./testing/world.ts";

const minuteMs = 60_000;
const current = "GET /api/v2.0/users/current";

async function cliLogin(ann: Visitor) {
  const user = (await (await ann.send("/api/v2.0/users/current")).json()) as {
    oidc_user_meta: { secret: string };
  };
  return { authorization: basic("Ann_Lee", user.oidc_user_meta.secret) };
}

const errorOf = (page: string) => new URLSearchParams(page.split("?")[1]).get("oidc_error");

checkOidc("a sign-in returns to the requested page, and only on this portal", async (world) => {
  const ann = world.visitor();
  equal(await ann.signIn("ann", "/projects/team?tab=1"), "/projects/team?tab=1");
  equal(await ann.userName(), "Ann_Lee");
  ok(!ann.cookies.has("oidc"));
  const elsewhere = await ann.send("/c/oidc/login?redirect_url=//example.com");
  equal(elsewhere.status, 400);
  await world.configure({ auth_mode: "db_auth" });
  equal((await ann.send("/c/oidc/login")).status, 412);
});

checkOidc("a visitor who is not authenticated writes nothing to the store", async (world) => {
  const everything = { start: new Uint8Array(), end: new Uint8Array([255]) };
  const dump = () => withSnapshot(world.store, (reader) => reader.scan(everything, { limit: 999 }));
  const before = await dump();
  const visitor = world.visitor();
  const state = new URL(await visitor.follow("/c/oidc/login")).searchParams.get("state");
  const query = `code=guess&state=${state}&iss=${world.provider.issuer}`;
  equal(errorOf(await visitor.follow(`/c/oidc/callback?${query}`)), "rejected");
  equal((await visitor.send("/c/oidc/onboard", { username: "eve" })).status, 412);
  equal(errorOf(await visitor.signIn("")), "denied");
  deepEqual(await dump(), before);
});

checkOidc("a callback needs the state of this browser's recent sign-in", async (world) => {
  const ann = world.visitor();
  const callback = await ann.authorize("ann");
  equal(errorOf(await ann.follow(callback.replace("state=", "state=x"))), "state");
  const other = world.visitor();
  equal(errorOf(await other.follow(callback)), "state");
  // With its own state, another browser still lacks the PKCE verifier of the code.
  const state = new URL(await other.follow("/c/oidc/login")).searchParams.get("state");
  equal(errorOf(await other.follow(callback.replace(/state=[^&]+/, `state=${state}`))), "rejected");
  world.pass(11 * minuteMs);
  equal(errorOf(await ann.follow(callback)), "state");
  deepEqual([await ann.userName(), await other.userName()], [null, null]);
});

checkOidc("an ID token with a wrong claim or signature signs nobody in", async (world) => {
  const { provider, lines } = world;
  const rejected = async (reason: RegExp) => {
    equal(errorOf(await world.visitor().signIn("ann")), "rejected");
    match(lines.findLast((line) => line.includes("OIDC sign-in failed")) ?? "", reason);
  };
  for (const [claim, value] of Object.entries({ aud: "other", nonce: "x", iss: "x", exp: 1 })) {
    provider.alteredClaims = { [claim]: value };
    await rejected(new RegExp(`\\b${claim}\\b`));
  }
  provider.alteredClaims = null;
  provider.usesUnknownKey = true;
  await rejected(/not signed with a current key/);
  deepEqual(await world.subjects(), []);
});

checkOidc("bearer ID tokens and sign-ins follow a rotated signing key", async (world) => {
  const { provider, call } = world;
  const status = async (token: string) =>
    (await call(current, { authorization: `Bearer ${token}` })).status;
  const old = await provider.sign({ sub: "ann" });
  equal(await status(old), 401, "the person has no account yet");
  await world.signedIn();
  equal(await status(old), 200);
  equal(await status(await provider.sign({ sub: "ann", aud: "other" })), 401);
  equal(await status(await provider.sign({ sub: "ann", exp: 1 })), 401);

  provider.rotateKey();
  await world.signedIn();
  provider.rotateKey();
  world.pass(issuerLimits.cooldownMs);
  equal(await status(await provider.sign({ sub: "ann" })), 200);
  world.pass(6 * minuteMs);
  equal(await status(old), 401);
});

checkOidc("onboarding asks for a free name, and never takes over an account", async (world) => {
  const local = await world.addUser("bob");
  world.provider.accounts.set("other-bob", { name: "bob", email: "bob@example.org" });
  const bob = world.visitor();
  equal(await bob.signIn("other-bob"), "/oidc-onboard?username=bob&redirect_url=%2Fprojects");
  const cookie = bob.cookies.get("oidc") ?? "";
  const onboard = async (username: string) =>
    (await bob.send("/c/oidc/onboard", { username })).status;
  deepEqual([await onboard("bob"), await onboard("a:b"), await bob.userName()], [409, 400, null]);
  deepEqual([await onboard(" robert "), await bob.userName()], [200, "robert"]);
  bob.cookies.set("oidc", cookie);
  equal(await onboard("robert"), 412);

  world.provider.accounts.set("same-email", { name: "rob", email: "bob@example.com" });
  const rob = world.visitor();
  deepEqual([await rob.signIn("same-email"), await rob.userName()], ["/projects", "rob"]);
  equal((await world.call(current, local)).json.user_id, local.id);

  await world.configure({ oidc_auto_onboard: false });
  const ann = world.visitor();
  match(await ann.signIn("ann"), /^\/oidc-onboard\?username=Ann_Lee&/);
  world.provider.accounts.delete("ann");
  equal((await ann.send("/c/oidc/onboard", { username: "ann" })).status, 412);
});

checkOidc("a recheck applies new groups, and a removal ends every credential", async (world) => {
  const { provider, call } = world;
  const ann = await world.signedIn();
  const cli = await cliLogin(ann);
  equal((await call("GET /api/v2.0/configurations", cli)).status, 403);
  provider.accounts.set("ann", { name: "Ann Lee", groups: ["admins"] });
  world.pass(6 * minuteMs);
  equal((await call("GET /api/v2.0/configurations", cli)).status, 200);
  provider.accounts.delete("ann");
  world.pass(6 * minuteMs);
  equal((await call(current, cli)).status, 401);
  equal(await ann.userName(), null);
  deepEqual(await world.subjects(), []);
  ok(!world.lines.some((line) => line.includes(clientSecret)));
});

checkOidc("an outage or a wrong client secret removes no user", async (world) => {
  const { provider } = world;
  const ann = await world.signedIn();
  const callback = world.visitor();
  const url = await callback.authorize("ann");
  provider.downPaths = /^/;
  equal(errorOf(await callback.follow(url)), "unavailable");
  world.pass(6 * minuteMs);
  equal(await ann.userName(), "Ann_Lee");
  world.pass(60 * minuteMs);
  equal(await ann.userName(), null);
  equal(errorOf(await callback.follow("/c/oidc/login")), "unavailable");

  provider.downPaths = null;
  await world.configure({ oidc_client_secret: "mistyped" });
  world.pass(6 * minuteMs);
  equal(await ann.userName(), null);
  await world.configure({ oidc_client_secret: clientSecret });
  world.pass(6 * minuteMs);
  equal(await ann.userName(), "Ann_Lee");
});

checkOidc("without a refresh token, access ends with the access token", async (world) => {
  await world.configure({ oidc_scope: "openid,profile" });
  const ann = await world.signedIn();
  world.pass(50 * minuteMs);
  equal(await ann.userName(), "Ann_Lee");
  world.pass(11 * minuteMs);
  equal(await ann.userName(), null);

  const again = await world.signedIn();
  world.provider.accounts.delete("ann");
  world.pass(6 * minuteMs);
  equal(await again.userName(), null);
});

checkOidc("several registries never use a rotating refresh token twice", async (world) => {
  await world.signedIn();
  const configuration = await world.auth.configuration();
  const registries = [1, 2, 3].map(() => createOidcProvider(world.env, world));
  const verdicts = await Promise.all(registries.map((each) => each.recheck(configuration, "ann")));
  for (const each of registries) each.close();
  deepEqual(
    verdicts.map((verdict) => verdict.status),
    ["active", "active", "active"],
  );
});

checkOidc("idle tokens are refreshed daily, and those without an account go", async (world) => {
  const { provider, env, store } = world;
  await world.signedIn();
  await world.configure({ oidc_auto_onboard: false });
  provider.accounts.set("undecided", {});
  await world.visitor().signIn("undecided");
  const oidc = createOidcProvider(env, { store });
  const refreshesInPass = async () => {
    provider.requests.length = 0;
    await keepGrantsAlive(env, { store, provider: async () => oidc }, new AbortController().signal);
    return provider.requests.filter((path) => path === "/token").length;
  };
  deepEqual([await refreshesInPass(), await world.subjects()], [0, ["ann", "undecided"]]);
  world.pass(25 * 60 * minuteMs);
  deepEqual([await refreshesInPass(), await world.subjects()], [1, ["ann"]]);
  equal(await refreshesInPass(), 0);
  oidc.close();
});

checkOidc("a drill sends no refresh token to the provider", async (world) => {
  const { provider, env, store } = world;
  const cli = await cliLogin(await world.signedIn());
  await disablePolicies(store, env.clock.now());
  provider.requests.length = 0;
  world.pass(25 * 60 * minuteMs);
  const oidc = createOidcProvider(env, { store });
  await keepGrantsAlive(env, { store, provider: async () => oidc }, new AbortController().signal);
  oidc.close();
  equal((await world.call(current, cli)).status, 401);
  deepEqual(provider.requests, []);
  await world.signedIn();
  equal((await world.call(current, cli)).status, 200);
});

checkOidc("a recovery that disables policies can keep the refresh tokens", async (world) => {
  const cli = await cliLogin(await world.signedIn());
  await disablePolicies(world.store, world.env.clock.now(), { keepLogins: true });
  world.pass(6 * minuteMs);
  equal((await world.call(current, cli)).status, 200);
});

checkOidc("an administrator moves accounts to the provider's new URL", async (world) => {
  const { call, provider: old } = world;
  const cli = await cliLogin(await world.signedIn());
  const { user_id: id } = (await call(current, cli)).json;
  old.accounts.set("7", { name: "bob" });
  await world.visitor().signIn("7");
  // Both servers share one storage, and so the refresh tokens.
  const next = await startProvider(world.origin);
  try {
    next.accounts.set("ann", old.accounts.get("ann") ?? {}).set("7", { name: "carl" });
    const move = (from: string, more: object = {}) =>
      call("POST /api/v2.0/system/oidc/move-accounts", { body: { from, ...more } });
    equal((await move(old.issuer)).status, 412);
    await world.configure({ oidc_endpoint: next.issuer, oidc_client_secret: clientSecret });
    equal(errorOf(await world.visitor().signIn("ann")), "moved");
    // Another person with a short subject of the old provider gets a new account.
    const carl = world.visitor();
    await carl.signIn("7");
    equal((await move("https://unknown.example.com")).status, 404);

    const conflicts = [{ username: "bob", new_username: "carl" }];
    const result = {
      from: old.issuer,
      to: next.issuer,
      moved: 1,
      skipped: 1,
      groups: 1,
      conflicts,
    };
    deepEqual((await move(old.issuer, { dry_run: true })).json, result);
    world.pass(6 * minuteMs);
    match((await call(current, cli)).text, /sampan oidc move-accounts/);
    deepEqual((await move(`${old.issuer}/`)).json, result);
    equal((await call(current, cli)).json.user_id, id);
    deepEqual(
      [await (await world.signedIn()).userName(), await carl.userName()],
      ["Ann_Lee", "carl"],
    );
    deepEqual((await move(old.issuer)).json, { ...result, moved: 0, groups: 0 });
    deepEqual((await call("GET /api/v2.0/system/oidc/issuers")).json, [
      { url: next.issuer, accounts: 2, current: true },
      { url: old.issuer, accounts: 1, current: false },
    ]);
  } finally {
    await next.close();
  }
});

checkOidc("another provider's groups inherit no role until they are moved", async (world) => {
  const { call, provider: old } = world;
  const addGroup = (project: string, group_name: string) =>
    call(`POST /api/v2.0/projects/${project}/members`, {
      body: { role_id: 2, member_group: { group_name } },
    });
  const use = (oidc_endpoint: string) =>
    world.configure({ oidc_endpoint, oidc_client_secret: clientSecret });
  /** Returns the statuses of a request that needs a role, and of one that needs an administrator. */
  async function accessOf(subject: string): Promise<number[]> {
    const visitor = world.visitor();
    await visitor.signIn(subject);
    const paths = ["/api/v2.0/projects/team/members", "/api/v2.0/configurations"];
    return Promise.all(paths.map(async (path) => (await visitor.send(path)).status));
  }
  const next = await startProvider(world.origin);
  try {
    next.accounts.set("eve", { name: "eve", groups: ["dev"] });
    next.accounts.set("max", { name: "max", groups: ["admins"] });
    // An issuer at which no user has signed in keeps no groups.
    await use(next.issuer);
    await addGroup("team", "dev");
    await use(old.issuer);
    deepEqual(await accessOf("ann"), [200, 403]);

    await world.configure({ auth_mode: "db_auth", oidc_endpoint: "" });
    await use(next.issuer);
    await world.configure({ auth_mode: "oidc_auth" });
    deepEqual(await accessOf("eve"), [403, 403]);
    deepEqual(await accessOf("max"), [403, 403]);
    match((await addGroup("library", "dev")).text, /belongs to the earlier issuer/);
    await use(old.issuer);
    deepEqual(await accessOf("ann"), [200, 403]);

    await use(next.issuer);
    const body = { from: old.issuer, groups_only: true };
    const { json } = await call("POST /api/v2.0/system/oidc/move-accounts", { body });
    deepEqual([json.moved, json.groups], [0, 2]);
    deepEqual(await accessOf("eve"), [200, 403]);
    deepEqual(await accessOf("max"), [200, 200]);
  } finally {
    await next.close();
  }
});

checkOidc("a group whose only role is in the recycle bin stays with its issuer", async (world) => {
  const { call } = world;
  const body = { role_id: 2, member_group: { group_name: "dev" } };
  await world.configure({ trash_retention: "7d" });
  await world.signedIn();
  equal((await call("POST /api/v2.0/projects/team/members", { body })).status, 201);
  equal((await call("DELETE /api/v2.0/projects/team")).status, 200);
  await world.configure({
    oidc_endpoint: `${world.origin}/next`,
    oidc_client_secret: clientSecret,
  });
  match((await call("POST /api/v2.0/projects/library/members", { body })).text, /earlier issuer/);
});

checkOidc("a moved account does not go to another person with its serial number", async (world) => {
  const { call, provider: old } = world;
  old.accounts.set("17", { name: "bob", email: "bob@example.com" }).set("18", { name: "dora" });
  const bob = world.visitor();
  await bob.signIn("17");
  const cli = await cliLogin(bob);
  await world.visitor().signIn("18");
  const next = await startProvider(world.origin);
  try {
    next.accounts.set("17", { name: "carl", email: "carl@example.com" });
    next.accounts.set("18", { name: "dora" });
    await world.configure({ oidc_endpoint: next.issuer, oidc_client_secret: clientSecret });
    const body = { from: old.issuer };
    equal((await call("POST /api/v2.0/system/oidc/move-accounts", { body })).json.moved, 2);

    equal(errorOf(await world.visitor().signIn("17")), "rejected");
    // That sign-in stored Carl's tokens, so these rechecks are answered with his profile.
    const authorization = `Bearer ${await next.sign({ sub: "17" })}`;
    equal((await call(current, { authorization })).status, 401);
    equal((await call(current, cli)).status, 401);
    equal(errorOf(await world.visitor().signIn("17")), "rejected");

    // Only the first confirmation has to match.
    for (const name of ["dora", "renamed"]) {
      next.accounts.set("18", { name });
      const dora = world.visitor();
      await dora.signIn("18");
      equal(await dora.userName(), "dora");
    }
  } finally {
    await next.close();
  }
});

checkOidc("a user in thousands of groups has the role of the last one", async (world) => {
  const groups = Array.from({ length: 3_000 }, (_, index) => `/departments/team-${index}`);
  world.provider.accounts.set("ann", { name: "Ann Lee", groups });
  const body = { role_id: 2, member_group: { group_type: 3, group_name: groups.at(-1) } };
  equal((await world.call("POST /api/v2.0/projects/team/members", { body })).status, 201);
  const cli = await cliLogin(await world.signedIn());
  world.pass(6 * minuteMs);
  equal((await world.call("GET /api/v2.0/projects/team/members", cli)).status, 200);
});

checkOidc("a nested claim of an earlier release counts once it is saved again", async (world) => {
  const { provider, call } = world;
  const nested = { oidc_groups_claim: "realm_access.roles" };
  const stored = { ...(await world.auth.configuration()), ...nested };
  await runTransaction(world.store, async (transaction) => {
    baseItems.put(transaction, null, stored);
    return { ok: true, value: null };
  });
  // This is what a client sends that changes one setting and returns the others.
  await world.configure({ ...stored, token_expiration: 5, oidc_user_claim: "realm_access/login" });
  // Terraform's provider sends all login settings, and no others.
  await world.configure({ ...nested, auth_mode: "oidc_auth", oidc_name: "renamed" });
  provider.accounts.set("ann", { realm_access: { login: "Ann_Lee", roles: ["admins"] } });
  const cli = await cliLogin(await world.signedIn());
  const statusAfterRecheck = async () => {
    world.pass(6 * minuteMs);
    return (await call("GET /api/v2.0/configurations", cli)).status;
  };
  equal(await statusAfterRecheck(), 403);
  ok(world.lines.some((line) => line.includes("config set oidc_groups_claim realm_access.roles")));

  const body = { name: "short", expires_in_days: 1 };
  const { secret } = (await call("POST /api/v2.0/users/current/tokens", { body })).json;
  const expiring = { authorization: basic("admin", secret), body: nested };
  equal((await call("PUT /api/v2.0/configurations", expiring)).status, 403);
  await world.configure({ ...nested, token_expiration: 10 });
  equal(await statusAfterRecheck(), 200);
  provider.accounts.set("ann", { realm_access: {} });
  equal(await statusAfterRecheck(), 403);
  provider.alteredClaims = { realm_access: { roles: ["admins"] } };
  equal(await statusAfterRecheck(), 200);
});

checkOidc("a groups claim that finds nothing is logged", async (world) => {
  await world.configure({ oidc_groups_claim: "$.realm_access.roles" });
  world.provider.accounts.set("ann", { name: "Ann Lee", realm_access: { roles: ["admins"] } });
  await world.signedIn();
  ok(
    world.lines.some((line) => /is \$\.realm_access\.roles, .* sent [^;]*realm_access/.test(line)),
  );
});

checkOidc("a logout names the provider's session of its own browser, or none", async (world) => {
  await world.configure({ oidc_logout: true, oidc_auto_onboard: false });
  const signIn = async (sid: string) => {
    world.provider.alteredClaims = { sid };
    const browser = world.visitor();
    await browser.signIn("ann");
    return browser;
  };
  const signOut = async (browser: Visitor) => {
    const url = new URL(await browser.follow("/c/oidc/logout"));
    return unverifiedClaims(url.searchParams.get("id_token_hint") ?? "")["sid"];
  };
  const overtaken = await signIn("overtaken");
  await signIn("abandoned");
  await overtaken.send("/c/oidc/onboard", { username: "Ann_Lee" });
  equal(await signOut(overtaken), undefined);

  const { user_id: id } = (await world.call("GET /api/v2.0/users/search?username=Ann")).json[0];
  equal((await world.call(`DELETE /api/v2.0/users/${id}`)).status, 200);
  const laptop = await signIn("laptop");
  await laptop.send("/c/oidc/onboard", { username: "Ann_Lee" });
  const [desktop, phone] = [await signIn("desktop"), await signIn("phone")];
  world.pass(6 * minuteMs);
  deepEqual([await signOut(laptop), await signOut(desktop)], ["laptop", "desktop"]);
  equal(await phone.userName(), "Ann_Lee");
});

checkOidc("a logout that revokes the latest refresh token ends no other access", async (world) => {
  const { provider, call } = world;
  const laptop = await world.signedIn();
  const cli = await cliLogin(laptop);
  await world.signedIn();
  await world.signedIn();
  provider.revokeLatestGrant();
  provider.accounts.set("ann", { name: "Ann Lee", groups: ["admins"] });
  world.pass(6 * minuteMs);
  equal((await call("GET /api/v2.0/configurations", cli)).status, 200);
  equal(await laptop.userName(), "Ann_Lee");
  provider.accounts.delete("ann");
  world.pass(6 * minuteMs);
  deepEqual([(await call(current, cli)).status, await world.subjects()], [401, []]);
});

checkOidc(
  "an earlier sign-in restores no lost group, and its failure is no outage",
  async (world) => {
    const { provider, call } = world;
    // The groups are only in ID tokens here, where a provider may repeat those of the token's sign-in.
    const signInWith = (groups: string[]) => {
      provider.alteredClaims = { groups };
      return world.signedIn();
    };
    provider.accounts.set("ann", { name: "Ann Lee" });
    const cli = await cliLogin(await signInWith(["admins"]));
    const statusAfterRevocation = async () => {
      provider.revokeLatestGrant();
      world.pass(6 * minuteMs);
      return (await call("GET /api/v2.0/configurations", cli)).status;
    };
    await signInWith([]);
    provider.alteredClaims = { groups: ["admins"] };
    equal(await statusAfterRevocation(), 401);

    await signInWith(["admins"]);
    await signInWith(["admins"]);
    provider.alteredClaims = { aud: "another-client" };
    deepEqual([await statusAfterRevocation(), await world.subjects()], [401, []]);
  },
);

checkOidc("logout goes to the provider only with oidc_logout", async (world) => {
  const ann = await world.signedIn();
  const session = ann.cookies.get("sid") ?? "";
  equal(await ann.follow("/c/oidc/logout"), "/sign-in");
  ann.cookies.set("sid", session);
  equal(await ann.userName(), null);
  await world.configure({ oidc_logout: true });
  const url = new URL(await (await world.signedIn()).follow("/c/oidc/logout"));
  equal(url.origin, world.provider.issuer);
  ok(url.searchParams.has("id_token_hint"));
});

checkOidc("the ID token in a logout URL is not a credential", async (world) => {
  await world.configure({ oidc_logout: true });
  const url = new URL(await (await world.signedIn()).follow("/c/oidc/logout"));
  const status = async (token: string | null) =>
    (await world.call(current, { authorization: `Bearer ${token}` })).status;
  await world.signedIn();
  equal(await status(url.searchParams.get("id_token_hint")), 401);
  const iat = Math.floor(world.env.clock.now() / 1000) + 1;
  equal(await status(await world.provider.sign({ sub: "ann", iat })), 200);
});

checkOidc("slow sign-ins leave connections to the provider free", async (world) => {
  const { provider } = world;
  const oidc = createOidcProvider(world.env, world);
  const configuration = await world.auth.configuration();
  const challenge = { state: "s", nonce: "n", verifier: "v", redirectUri: provider.issuer };
  const query = `code=unknown&state=s&iss=${provider.issuer}`;
  let openGate = () => {};
  provider.tokenGate = new Promise((resolve) => {
    openGate = resolve;
  });
  const signIns = Array.from({ length: exchangeLimits.running + exchangeLimits.waiting + 1 }, () =>
    oidc.signIn(configuration, query, challenge),
  );
  try {
    match(JSON.stringify(await Promise.race(signIns)), /too many sign-ins/);
    equal(await oidc.ping(provider.issuer, true), null);
  } finally {
    openGate();
    await Promise.all(signIns);
    oidc.close();
  }
});

checkOidc("a ping says why a URL is not a usable issuer", async ({ call, provider }) => {
  const ping = (url: string) => call("POST /api/v2.0/system/oidc/ping", { body: { url } });
  equal((await ping(`${provider.issuer}/`)).status, 200);
  match((await ping(`${provider.issuer}/realm`)).text, /returned status 404/);
  match((await ping("issuer")).text, /not a URL that starts with https/);
  provider.downPaths = /^/;
  equal(codeOf(await ping(`${provider.issuer}/`)), "400 BAD_REQUEST");
});
