// Runs the commands of "After a leak" in SECURITY.md, and checks that what leaked stops working.

import { equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import {
  clientId,
  clientSecret,
  createVisitor,
  startProvider,
} from "@sampan/registry/oidc/testing";
import { startAdminSession } from "../testing/admin-session.ts";
import { currentCode, zeroKey } from "../testing/authenticator.ts";
import { password } from "../testing/running-server.ts";
import { loginTokenRequest } from "./client/login-token.ts";

const rows = readFileSync(new URL("../../../../SECURITY.md", import.meta.url), "utf8").split("\n");
const pollMs = 100;
const pollsMax = 100;
const userPassword = "Leaked-password-1";

type Login = Record<string, string>;
type Site = Awaited<ReturnType<typeof startAdminSession>>;

const basic = (name: string, secret: string): Login => ({
  authorization: `Basic ${btoa(`${name}:${secret.trim()}`)}`,
});
const as = (name: string, secret = userPassword) => ({
  environment: { SAMPAN_USER: name, SAMPAN_PASSWORD: secret },
});

/** Each login must work before the commands of the row, and be refused after them. */
async function follow(
  { sampan, url }: Site,
  leaked: string,
  name: string,
  logins: Record<string, Login>,
): Promise<void> {
  const expectRefused = async (isRefused: boolean) => {
    for (const [kind, headers] of Object.entries(logins)) {
      const path = kind === "registryToken" ? "/v2/" : "/api/v2.0/users/current";
      let { status } = await fetch(url + path, { headers });
      // A revoked key stays in a cache for up to three seconds.
      for (let poll = 0; isRefused && status !== 401 && poll < pollsMax; poll += 1) {
        await setTimeout(pollMs);
        ({ status } = await fetch(url + path, { headers }));
      }
      equal(status === 401, isRefused, `${leaked}: ${kind} gets ${status}`);
    }
  };
  await expectRefused(false);
  const row = rows.find((each) => each.startsWith(`| ${leaked}`));
  ok(row, leaked);
  for (const [, command = ""] of row.matchAll(/`sampan ([^`]+)`/g)) {
    await sampan(command.replace("NAME", name), /^/, {
      answers: command.startsWith("user password") ? [] : ["y"],
    });
  }
  await expectRefused(true);
}

async function registryToken({ url }: Site, headers: Login): Promise<Login> {
  const { token } = (await (await fetch(`${url}/service/token`, { headers })).json()) as Login;
  return { authorization: `Bearer ${token}` };
}

async function createRobot({ sampan }: Site, project: string, by = {}) {
  await sampan(`project create ${project}`, /^/, by);
  const { name, secret } = JSON.parse(
    await sampan(`robot create ci --project ${project} --json`, /^/, by),
  );
  return { name, login: basic(name, secret) };
}

test("the remedies end the credentials of local users and robots", async (context) => {
  const site = await startAdminSession(context);
  const { sampan, url } = site;
  for (const name of ["ann", "bob"]) {
    await sampan(`user create ${name} --email ${name}@example.com --new-password-stdin`, /^/, {
      input: userPassword,
    });
  }
  const browser = createVisitor(url);
  await browser.send("/c/login", { principal: "ann", password: userPassword });
  await follow(site, "A local user's password", "ann", {
    password: basic("ann", userPassword),
    session: { cookie: `sid=${browser.cookies.get("sid")}` },
    token: basic("ann", await sampan("token create kept -q", /^/, as("ann"))),
    robot: (await createRobot(site, "anns", as("ann"))).login,
    registryToken: await registryToken(site, basic("ann", userPassword)),
  });

  const enrolment = {
    principal: "bob",
    password: userPassword,
    secret: zeroKey,
    code: currentCode(),
    token: loginTokenRequest(),
  };
  const enrolled = await createVisitor(url).send("/c/second-factor/enable", enrolment);
  const { token: saved } = (await enrolled.json()) as { token: { secret: string } };
  await follow(site, "A second factor", "bob", { saved: basic("bob", saved.secret) });

  const token = basic("admin", await sampan("token create ci -q"));
  await follow(site, "An access token", "ci", {
    token,
    registryToken: await registryToken(site, token),
  });
  const { name, login } = await createRobot(site, "shop");
  await follow(site, "A robot's secret", name, {
    login,
    registryToken: await registryToken(site, login),
  });
  await follow(site, "A database dump", "", {
    registryToken: await registryToken(site, basic("admin", password)),
  });
});

test("the remedy for a provider's session ends all that the session could obtain", async (context) => {
  const site = await startAdminSession(context);
  const { sampan, url } = site;
  const provider = await startProvider(url);
  context.after(() => provider.close());
  provider.accounts.set("ann", { name: "ann" });
  await fetch(`${url}/api/v2.0/configurations`, {
    method: "PUT",
    headers: { ...basic("admin", password), "content-type": "application/json" },
    body: JSON.stringify({
      auth_mode: "oidc_auth",
      oidc_name: "Staff",
      oidc_endpoint: provider.issuer,
      oidc_client_id: clientId,
      oidc_client_secret: clientSecret,
      oidc_scope: "openid,profile",
      oidc_auto_onboard: true,
    }),
  });
  const browser = createVisitor(url);
  await browser.signIn("ann");
  const account = await browser.send("/api/v2.0/users/current");
  const { secret } = ((await account.json()) as { oidc_user_meta: { secret: string } })
    .oidc_user_meta;
  await follow(site, "A provider's password", "ann", {
    session: { cookie: `sid=${browser.cookies.get("sid")}` },
    idToken: { authorization: `Bearer ${await provider.sign({ sub: "ann" })}` },
    cliSecret: basic("ann", secret),
    token: basic("ann", await sampan("token create kept -q", /^/, as("ann", secret))),
    registryToken: await registryToken(site, basic("ann", secret)),
  });
  await browser.signIn("ann");
  equal(await browser.userName(), "ann");
});
