// Creates each kind of credential, for a new account that can read the project `team`. For tests.

import { ok } from "node:assert/strict";
import { TOTP } from "otpauth";
import type { Answer, Api, Given } from "../../api/testing/api-world.ts";
import { basic } from "../../auth/testing/auth-world.ts";
import { directoryPassword, type MemoryProvider } from "../../auth/testing/memory-provider.ts";
import type { World } from "../../oidc/testing/world.ts";
import { type TestIssuer, testAudience } from "../../workload-identity/testing/issuer.ts";

export const events = [
  "new password",
  "new factor",
  "factor reset",
  "removal",
  "disabling",
  "revocation",
] as const;

export interface Credential {
  readonly login: Given;
  /** The events that can happen to this credential or its account. */
  readonly events: Partial<Record<(typeof events)[number], () => unknown>>;
  /** Undoes the event `disabling`. */
  readonly enable?: () => Promise<unknown>;
}

export type Kinds<In> = Record<string, (world: In, name: string) => Promise<Credential>>;

/** Sends a request that must succeed. A relative path is one of the management API. */
export async function must(
  api: Api,
  what: string,
  body?: object,
  login: Given = {},
): Promise<Answer> {
  const answer = await api.call(what.replace(/ (?!\/)/, " /api/v2.0/"), { ...login, body });
  ok(answer.status < 300, `${what}: ${answer.text}`);
  return answer;
}

const visitor = { authorization: null };
const newSecret = "Another-secret-1";

/** Returns another credential of the same account. */
function derived(account: Credential, login: Given, revocation: () => unknown): Credential {
  return { ...account, login, events: { ...account.events, revocation } };
}

async function member(api: Api, login: Given, more: Credential["events"]) {
  const { user_id, username } = (await must(api, "GET users/current", undefined, login)).json;
  await must(api, "POST projects/team/members", { role_id: 2, member_user: { user_id } });
  const path = `users/${user_id}`;
  const setDisabled = (disabled: boolean) => () => must(api, `PUT ${path}/disabled`, { disabled });
  return {
    name: String(username),
    path,
    login,
    events: { ...more, disabling: setDisabled(true) },
    enable: setDisabled(false),
  };
}

type Member = Awaited<ReturnType<typeof member>>;

function session(api: Api, user: Member, { headers }: Answer): Credential {
  const login = { ...visitor, headers: { cookie: headers.get("set-cookie")?.split(";")[0] ?? "" } };
  return withLogout(api, user, login);
}

function withLogout(api: Api, user: Member, login: Given): Credential {
  return derived(user, login, () => must(api, "GET /c/log_out", undefined, login));
}

async function passwordSession(api: Api, user: Member, password: string): Promise<Credential> {
  return session(
    api,
    user,
    await must(api, "POST /c/login", { principal: user.name, password }, visitor),
  );
}

function token(api: Api, user: Member, { id, secret }: { id: number; secret: string }): Credential {
  return derived(user, { authorization: basic(user.name, secret) }, () =>
    must(api, `DELETE ${user.path}/tokens/${id}`),
  );
}

async function createToken(api: Api, user: Member, limit: object = {}): Promise<Credential> {
  const created = await must(
    api,
    "POST users/current/tokens",
    { name: "ci", ...limit },
    user.login,
  );
  return token(api, user, created.json);
}

function enrol(api: Api, principal: string, more: object = {}): Promise<Answer> {
  const secret = "A".repeat(32);
  const code = new TOTP({ secret }).generate({ timestamp: api.env.clock.now() });
  const body = { principal, password: `password of ${principal}`, secret, code, ...more };
  return must(api, "POST /c/second-factor/enable", body, visitor);
}

async function localUser(
  api: Api,
  name: string,
  factorEvent: "new factor" | "factor reset" = "new factor",
) {
  const { id, authorization } = await api.addUser(name);
  return member(
    api,
    { authorization },
    {
      "new password": () => must(api, `PUT users/${id}/password`, { new_password: newSecret }),
      [factorEvent]: () =>
        factorEvent === "new factor"
          ? enrol(api, name)
          : must(api, `DELETE users/${id}/second-factor`),
    },
  );
}

const limitedToken = (limit: object) => async (api: Api, name: string) =>
  createToken(api, await localUser(api, name), limit);

const tokenWithCode = (request: object) => async (api: Api, name: string) =>
  token(
    api,
    await localUser(api, name, "factor reset"),
    (await enrol(api, name, { token: request })).json.token,
  );

export const localKinds: Kinds<Api> = {
  none: async () => ({ login: visitor, events: {} }),
  password: localUser,
  session: async (api, name) =>
    passwordSession(api, await localUser(api, name), `password of ${name}`),
  "session with a second factor": async (api, name) =>
    session(api, await localUser(api, name, "factor reset"), await enrol(api, name)),
  // This is the request of every released command line.
  "token that `sampan login` saves": tokenWithCode({
    name: "login-laptop",
    description: "Created by sampan login",
    expires_in_days: null,
  }),
  "access token": tokenWithCode({ name: "ci" }),
  "token with `--read-only`": limitedToken({ read_only: true }),
  "token with `--project` for the private project": limitedToken({ projects: ["team"] }),
  "token with `--project` for the internal project": limitedToken({ projects: ["shared"] }),
};

type LdapWorld = Api & { readonly directory: MemoryProvider };

function ldapUser(world: LdapWorld, name: string): Promise<Member> {
  const { directory } = world;
  const { subject } = directory.put(name);
  return member(
    world,
    { authorization: basic(name, directoryPassword) },
    {
      "new password": () => directory.put(name, { password: newSecret }),
      removal: () => directory.people.delete(subject),
    },
  );
}

export const ldapKinds: Kinds<LdapWorld> = {
  "LDAP password": ldapUser,
  "LDAP session": async (world, name) =>
    passwordSession(world, await ldapUser(world, name), directoryPassword),
};

async function oidcUser(world: World, name: string): Promise<Member> {
  const { accounts } = world.provider;
  accounts.set(name, { name });
  const browser = world.visitor();
  await browser.signIn(name);
  const login = { ...visitor, headers: { cookie: `sid=${browser.cookies.get("sid")}` } };
  return member(world, login, { removal: () => accounts.delete(name) });
}

async function withCliSecret(world: World, name: string): Promise<Member> {
  const user = await oidcUser(world, name);
  const { json } = await must(world, "GET users/current", undefined, user.login);
  return { ...user, login: { authorization: basic(name, json.oidc_user_meta.secret) } };
}

export const oidcKinds: Kinds<World> = {
  async "OIDC session"(world, name) {
    const user = await oidcUser(world, name);
    return withLogout(world, user, user.login);
  },
  "OIDC ID token": async (world, name) => ({
    ...(await oidcUser(world, name)),
    login: { authorization: `Bearer ${await world.provider.sign({ sub: name })}` },
  }),
  async "CLI secret"(world, name) {
    const user = await withCliSecret(world, name);
    // From here on, the provider's ID tokens outlast any time that a test lets pass.
    world.provider.alteredClaims = { exp: 2 ** 32 };
    return derived(user, user.login, () =>
      must(world, `PUT ${user.path}/cli_secret`, { secret: newSecret }),
    );
  },
  "access token of a provider's user": async (world, name) =>
    createToken(world, await withCliSecret(world, name)),
};

async function robot(api: Api, name: string) {
  const access = [
    { resource: "repository", action: "pull" },
    { resource: "repository", action: "list" },
    { resource: "project", action: "read" },
  ];
  const permissions = [{ kind: "project", namespace: "team", access }];
  const { json } = await must(api, "POST robots", {
    name,
    level: "project",
    duration: 30,
    permissions,
  });
  const path = `robots/${json.id}`;
  const setDisabled = (disable: boolean) => async () =>
    must(api, `PUT ${path}`, { ...(await must(api, `GET ${path}`)).json, disable });
  return {
    name: String(json.name),
    path,
    login: { authorization: basic(json.name, json.secret) },
    events: { disabling: setDisabled(true), revocation: () => must(api, `PATCH ${path}`, {}) },
    enable: setDisabled(false),
  };
}

export const robotKinds: Kinds<Api & { readonly issuer: TestIssuer }> = {
  "robot secret": robot,
  async "workload's token"(world, name) {
    const account = await robot(world, name);
    const rule = `${account.path}/workload-identities/main`;
    const sub = "repo:acme/shop:ref:refs/heads/main";
    await must(world, `PUT ${rule}`, {
      issuer: world.issuer.url,
      audience: testAudience,
      claims: { sub: [sub] },
    });
    const authorization = basic(account.name, await world.issuer.sign({ sub }));
    return derived(account, { authorization }, () => must(world, `DELETE ${rule}`));
  },
};
