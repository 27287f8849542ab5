// Signs in against a real OpenID Connect provider, in the browser and with podman. The checks build
// on one another.

import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import type { Page } from "playwright-core";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { browserNeeds } from "../portal/browser.ts";
import { button, heading, link, openDialog, submit, textbox } from "../portal/fixture.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import { podman } from "../registry/podman.ts";
import { administrator } from "../registry/registry-under-test.ts";
import { startOidcSite } from "./oidc-site.ts";

export const oidc: Client = {
  name: "oidc",
  group: "logins",
  needs: [...browserNeeds, ...podman.needs],
  needsRoot: true,
  onlyWay: "http",
  prepare,
};

const denied = /denied|unauthorized|invalid username/i;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const site = await startOidcSite(bench);
  const { provider, registry } = site;
  provider.accounts.set("1", { name: "Ann Lee", email: "ann@example.test", groups: ["dev"] });
  provider.accounts.set("2", { name: "admin", email: "bob@example.test", groups: ["guests"] });
  const environment = await containersEnvironment({ ...bench, registry });
  const call = (...args: string[]) => run("podman", args, { environment });
  const refused = (...args: string[]) =>
    expectRefusal("podman", args, { environment, says: denied });
  const { host } = registry;
  const login = (name: string, secret: string) => ["login", "-u", name, "-p", secret, host];
  bench.atEnd(async () => void (await call("system", "reset", "--force")));
  const layout = await bench.images.small(bench.folder);
  const image = `${registry.host}/team-a/app:1`;
  const ann = await site.newPage();
  const bob = await site.newPage();
  const secrets = { ann: "", token: "", bob: "" };

  return [
    {
      name: "is reached by `sampan oidc ping`",
      run: async () => match(await site.sampan("oidc", "ping"), /is reachable/),
    },
    {
      name: "asks for a user name at the first sign-in, and returns to the requested page",
      async run() {
        await signIn(ann, "1", "/projects/team-a");
        equal(await textbox(ann, "Username").inputValue(), "Ann_Lee");
        await textbox(ann, "Username").fill("ann");
        await button(ann, "Create account").click();
        // Only her group is a member of this private project.
        await heading(ann, "team-a").waitFor();
      },
    },
    {
      name: "lets podman push with a CLI secret, as a member of a developer group",
      async run() {
        secrets.ann = await readCliSecret(ann);
        await call(...login("ann", secrets.ann));
        const id = await call("pull", "--quiet", `oci:${layout.path}:${layout.tag}`);
        await call("push", id.trim(), image);
      },
    },
    {
      name: "refuses the old CLI secret after it is replaced",
      async run() {
        const old = secrets.ann;
        await submit(await openDialog(ann, "Generate a new secret"), "Generate a new secret");
        secrets.ann = await readCliSecret(ann);
        notEqual(secrets.ann, old);
        await refused(...login("ann", old));
        await call(...login("ann", secrets.ann));
      },
    },
    {
      name: "lets podman pull with an access token",
      async run() {
        const read = await ann.request.get("/api/v2.0/users/current");
        const headers = { "X-Harbor-CSRF-Token": read.headers()["x-harbor-csrf-token"] ?? "" };
        const data = { name: "laptop" };
        const made = await ann.request.post("/api/v2.0/users/current/tokens", { headers, data });
        secrets.token = (await made.json()).secret;
        await call(...login("ann", secrets.token));
        await call("pull", "--quiet", image);
      },
    },
    {
      name: "keeps a person called admin out of the local account, after a key rotation",
      async run() {
        provider.rotateKey();
        await site.sampan("config", "set", "oidc_auto_onboard", "true");
        await signIn(bob, "2", "/projects");
        await button(bob, "Create account").click();
        await bob.getByText("another account has this name").waitFor();
        await textbox(bob, "Username").fill("bob");
        await button(bob, "Create account").click();
        await link(bob, "team-a").waitFor();
        secrets.bob = await readCliSecret(bob);
        await site.awaitStatus(["bob", secrets.bob], "/configurations", 403);
      },
    },
    {
      name: "lets podman pull but not push as a member of a guest group",
      async run() {
        await call(...login("bob", secrets.bob));
        await call("pull", "--quiet", image);
        await refused("push", image, `${registry.host}/team-a/app:2`);
      },
    },
    {
      name: "makes a user an administrator while they are in the admin group",
      async run() {
        const account = provider.accounts.get("2");
        provider.accounts.set("2", { ...account, groups: ["admins"] });
        await site.awaitStatus(["bob", secrets.bob], "/configurations", 200);
        await bob.goto("/admin/users");
        await heading(bob, "Users").waitFor();
        // An administrator's page that is still loading would be refused, and log errors.
        await bob.goto("about:blank");
        provider.accounts.set("2", { ...account, groups: [] });
        await site.awaitStatus(["bob", secrets.bob], "/configurations", 403);
        await bob.goto("/projects");
        await refused("pull", "--quiet", image);
      },
    },
    {
      name: "signs out at the provider too, and keeps the CLI secret working",
      async run() {
        await button(bob, "My account").click();
        await bob.getByRole("menuitem", { name: "Sign out" }).click();
        await button(bob, "Leave").click();
        await heading(bob, "Sign in").waitFor();
        await site.awaitRecheck(["bob", secrets.bob]);
        await call(...login("bob", secrets.bob));
      },
    },
    {
      name: "ends the session, CLI secret and access token of a removed user",
      async run() {
        await call(...login("ann", secrets.token));
        provider.accounts.delete("1");
        await site.awaitStatus(["ann", secrets.token], "/users/current", 401);
        await refused("pull", "--quiet", image);
        await refused(...login("ann", secrets.ann));
        await ann.goto("/account");
        await heading(ann, "Sign in").waitFor();
      },
    },
    {
      name: "lets the local administrator sign in while the provider is down",
      async run() {
        await bob.goto("/sign-in");
        await link(bob, "Sign in with Staff").click();
        await textbox(bob, "Account").fill("2");
        provider.downPaths = /^\/(?:token|me|jwks|\.well-known)/;
        await button(bob, "Continue").click();
        await bob.getByText("The login provider cannot be reached.").waitFor();
        provider.downPaths = /^/;
        await link(bob, "Sign in with a local account").click();
        await textbox(bob, "Username").fill(administrator.username);
        await bob.getByLabel("Password", { exact: true }).fill(administrator.password);
        await button(bob, "Sign in").click();
        await link(bob, "team-a").waitFor();
        await call(...login(administrator.username, administrator.password));
        deepEqual(site.problems(), []);
      },
    },
    {
      name: "lets the administrator move the accounts to a new issuer URL in the portal",
      async run() {
        const moved = `${provider.issuer}/moved`;
        for (const url of ["", moved]) await site.sampan("config", "set", "oidc_endpoint", url);
        await bob.goto("/admin/authentication");
        await submit(await openDialog(bob, "Move accounts"), "Move accounts");
        equal(await site.sampan("oidc", "issuers", "--quiet"), `${moved}\n`);
      },
    },
  ];
}

async function signIn(page: Page, account: string, next: string): Promise<void> {
  await page.goto(`/sign-in?${new URLSearchParams({ next })}`);
  await link(page, "Sign in with Staff").click();
  await textbox(page, "Account").fill(account);
  await button(page, "Continue").click();
}

async function readCliSecret(page: Page): Promise<string> {
  await page.goto("/account");
  await button(page, "Show secret").click();
  const line = page.locator(".code", { has: button(page, "Copy secret") });
  return (await line.locator("code").textContent()) ?? "";
}
