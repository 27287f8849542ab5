// Signs in through Keycloak: roles in nested claims, and logouts in several browsers. The checks build on
// one another.

import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { createVisitor } from "@sampan/registry/oidc/testing";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { administrator, freeEndpoint, startSampan } from "../registry/registry-under-test.ts";
import { builders, client, password, realmFor, userIds, wiki } from "./keycloak-realm.ts";
import { keycloakNeeds, startKeycloak } from "./keycloak-server.ts";

export const keycloak: Client = {
  name: "keycloak",
  group: "logins",
  needs: keycloakNeeds,
  needsRoot: false,
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

type Browser = ReturnType<typeof createVisitor>;
type Name = keyof typeof userIds;

const members = "/projects/team-a/members";

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const endpoint = await freeEndpoint();
  const url = `http://${endpoint.host}`;
  const environment = { SAMPAN_LOGIN_RECHECK: "1s" };
  const registry = await startSampan(bench.folder, { ...endpoint, environment });
  bench.atEnd(() => registry.stop());
  const server = await startKeycloak(bench, realmFor(url));
  const secrets = { admin: administrator.password, ann: "", bob: "", eva: "" };

  async function statusOf(name: Name | "admin", path: string, method = "GET", body?: object) {
    const authorization = `Basic ${btoa(`${name}:${secrets[name]}`)}`;
    const response = await fetch(`${url}/api/v2.0${path}`, {
      method,
      headers: { authorization, "content-type": "application/json" },
      body: body === undefined ? null : JSON.stringify(body),
    });
    await response.body?.cancel();
    return response.status;
  }

  async function configure(items: object): Promise<void> {
    equal(await statusOf("admin", "/configurations", "PUT", items), 200);
  }

  async function awaitStatus(name: Name, path: string, wanted: number): Promise<void> {
    const until = (status: number) => status === wanted || status === 401;
    const probe = () => statusOf(name, path);
    equal(await waitFor(`GET ${path} to change`, probe, { until, pollMs: 500 }), wanted);
  }

  /** A change of roles reaches the CLI secret only through a refresh token that Keycloak accepts. */
  async function expectRefreshes(name: Name): Promise<void> {
    const roles = `/users/${userIds[name]}/role-mappings/realm`;
    await server.manage("DELETE", roles, [builders]);
    await awaitStatus(name, members, 403);
    await server.manage("POST", roles, [builders]);
    await awaitStatus(name, members, 200);
  }

  async function signIn(username: Name, browser = createVisitor(url)): Promise<Browser> {
    const start = await browser.follow("/c/oidc/login");
    const callback = await passKeycloak(browser, start, { username, password });
    equal(await browser.follow(callback), "/projects");
    const response = await browser.send("/api/v2.0/users/current");
    const user = (await response.json()) as { oidc_user_meta: { secret: string } };
    secrets[username] ||= user.oidc_user_meta.secret;
    return browser;
  }

  async function signOut(browser: Browser): Promise<void> {
    const start = await browser.follow("/c/oidc/logout");
    ok(new URL(start).searchParams.has("id_token_hint"));
    equal(await passKeycloak(browser, start, {}), `${url}/sign-in`);
    equal(await browser.userName(), null);
  }

  const wikiLogin = `${server.issuer}/protocol/openid-connect/auth?${new URLSearchParams({
    client_id: wiki.id,
    redirect_uri: url + wiki.path,
    response_type: "code",
    scope: "openid",
  })}`;

  async function signInAfterWiki(username: Name): Promise<Browser> {
    const browser = createVisitor(url);
    await passKeycloak(browser, wikiLogin, { username, password });
    return signIn(username, browser);
  }

  async function hasSingleSignOn(browser: Browser): Promise<boolean> {
    return new URL(await browser.follow(`${wikiLogin}&prompt=none`)).searchParams.has("code");
  }

  await configure({
    auth_mode: "oidc_auth",
    oidc_endpoint: server.issuer,
    oidc_client_id: client.id,
    oidc_client_secret: client.secret,
    oidc_scope: "openid,profile,email,offline_access",
    oidc_groups_claim: "realm_access.roles",
    oidc_admin_group: "admins",
    oidc_user_claim: "preferred_username",
    oidc_auto_onboard: true,
    oidc_logout: true,
  });
  const member = { role_id: 2, member_group: { group_type: 3, group_name: builders.name } };
  equal(await statusOf("admin", members, "POST", member), 201);
  let laptop: Browser;
  let desktop: Browser;

  return [
    {
      name: "gives a project role for a realm role in the ID token, and follows its changes",
      async run() {
        laptop = await signInAfterWiki("ann");
        equal(await statusOf("ann", members), 200);
        await expectRefreshes("ann");
      },
    },
    {
      name: "makes an administrator for a client role from the UserInfo endpoint",
      async run() {
        equal(await statusOf("ann", "/configurations"), 403);
        await configure({ oidc_groups_claim: `resource_access.${client.id}.roles` });
        await awaitStatus("ann", "/configurations", 200);
        await configure({ oidc_groups_claim: "realm_access/roles" });
        await awaitStatus("ann", "/configurations", 403);
      },
    },
    {
      name: "ends the single sign-on of only the browser that signs out",
      async run() {
        desktop = await signInAfterWiki("ann");
        await signOut(laptop);
        deepEqual([await hasSingleSignOn(laptop), await hasSingleSignOn(desktop)], [false, true]);
        await expectRefreshes("ann");
        equal(await desktop.userName(), "ann");
      },
    },
    {
      name: "keeps the CLI secret working after the last browser has signed out",
      async run() {
        await signOut(desktop);
        equal(await hasSingleSignOn(desktop), false);
        await expectRefreshes("ann");
      },
    },
    {
      name: "keeps it working if the registry was the browser's only application",
      async run() {
        // This user has no earlier sign-in whose refresh token could stand in.
        const [first, second] = [await signIn("eva"), await signIn("eva")];
        await signOut(second);
        equal(await hasSingleSignOn(second), false);
        await expectRefreshes("eva");
        equal(await first.userName(), "eva");
        await signOut(first);
        await expectRefreshes("eva");
      },
    },
    {
      name: "keeps another browser signed in without offline_access",
      async run() {
        await configure({ oidc_scope: "openid,profile,email" });
        const [first, second] = [await signIn("bob"), await signIn("bob")];
        await signOut(second);
        await expectRefreshes("bob");
        deepEqual([await first.userName(), await hasSingleSignOn(first)], ["bob", true]);
      },
    },
    {
      name: "ends the CLI secret of a disabled user who has signed in several times",
      async run() {
        notEqual(await statusOf("ann", members), 401);
        await server.manage("PUT", `/users/${userIds.ann}`, { enabled: false });
        await awaitStatus("ann", members, 401);
      },
    },
  ];
}

/** Follows Keycloak's redirects and submits its login form. Returns the URL that it returns to. */
async function passKeycloak(
  browser: Browser,
  start: string,
  fields: Record<string, string>,
): Promise<string> {
  const { origin } = new URL(start);
  let response = await browser.send(start);
  for (let step = 0; step < 5; step += 1) {
    const [location, page] = [response.headers.get("location"), await response.text()];
    if (location !== null && new URL(location, origin).origin !== origin) return location;
    const target = location ?? /<form[^>]* action="([^"]+)"/.exec(page)?.[1];
    ok(target, `Keycloak returned ${response.status}: ${page}`);
    const next = new URL(target.replaceAll("&amp;", "&"), origin).href;
    const form = location === null ? new URLSearchParams(fields) : undefined;
    response = await browser.send(next, form);
  }
  throw new Error(`Keycloak did not send the browser back from ${start}`);
}
