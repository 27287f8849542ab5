// Runs the table of credentials in docs/reference/logins.md: every kind against every project and event.

import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { repository } from "../../base/meta/testing/meta-world.ts";
import { type Api, check } from "../api/testing/api-world.ts";
import { recheckMsDefault } from "../auth/external/external-rechecks.ts";
import { useMemoryProvider } from "../auth/testing/memory-provider.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";
import { checkOidc } from "../oidc/testing/world.ts";
import { startIssuer } from "../workload-identity/testing/issuer.ts";
import {
  type Credential,
  events,
  type Kinds,
  ldapKinds,
  localKinds,
  must,
  oidcKinds,
  robotKinds,
} from "./testing/credentials.ts";

const page = readFileSync(
  new URL("../../../../../docs/reference/logins.md", import.meta.url),
  "utf8",
);
const rows = /^\| Credential \| Reads \| Ended by \|\n.*\n((?:\|.*\n)+)/m.exec(page)?.[1] ?? "";
const table = new Map(
  rows
    .trim()
    .split("\n")
    .map((row) => {
      const [, kind = "", reads = "", ends = ""] = row.split("|").map((cell) => cell.trim());
      return [kind, { reads, ends }];
    }),
);

const projects = { public: "library", internal: "shared", private: "team", other: "other" };
/** Longer than a refusal is cached. */
const minuteMs = 60_000;
/** Longer than the default lifetime of every credential that has one. */
const yearMs = 365 * 24 * 60 * minuteMs;

test("the manual lists every kind of credential", () => {
  const kinds = [localKinds, ldapKinds, oidcKinds, robotKinds].flatMap(Object.keys);
  deepEqual([...table.keys()], kinds);
});

check("the credentials of local users match the manual", (api) => runRows(api, localKinds));

check("the credentials of LDAP users match the manual", async (api) =>
  runRows({ ...api, directory: await useMemoryProvider(api, "ldap") }, ldapKinds),
);

checkOidc("the credentials of OIDC users match the manual", (world) => runRows(world, oidcKinds));

check("the credentials of robots match the manual", async (api) => {
  await using issuer = await startIssuer(api.env.clock.now);
  await runRows({ ...api, issuer }, robotKinds);
});

/** Each event gets a new account. Time passes last, because a provider's clock does not follow. */
async function runRows<World extends Api>(world: World, kinds: Kinds<World>): Promise<void> {
  await must(world, "POST projects", { project_name: "shared", metadata: { internal: "true" } });
  await must(world, "POST projects", { project_name: "other" });
  let accounts = 0;
  const results = [];
  for (const [kind, create] of Object.entries(kinds)) {
    const next = () => create(world, `user${accounts++}`);
    const untouched = await next();
    const reads = await readsOf(world, untouched);
    const ends: string[] = [];
    for (const event of events.filter((each) => each in untouched.events)) {
      const credential = await next();
      const token = await registryToken(world, credential);
      equal(await readsOf(world, credential), reads);
      await credential.events[event]?.();
      const isDirectoryPassword = kind === "LDAP password" && event === "new password";
      world.pass(event === "removal" || isDirectoryPassword ? recheckMsDefault : revalidateMs);
      if (credential.enable !== undefined && event === "disabling") {
        ok(await hasEnded(world, credential, token), `${kind} works while disabled`);
        await credential.enable();
        world.pass(minuteMs);
      }
      if (await hasEnded(world, credential, isDirectoryPassword ? null : token)) ends.push(event);
    }
    results.push({ kind, untouched, reads, ends });
  }
  world.pass(yearMs);
  for (const { kind, untouched, ends } of results) {
    if (kind !== "none" && (await hasEnded(world, untouched, null))) ends.push("time");
  }
  deepEqual(
    results.map(({ kind, reads, ends }) => ({ kind, reads, ends: ends.join(", ") })),
    results.map(({ kind }) => ({ kind, ...table.get(kind) })),
  );
}

/** Also checks that the project list, pulls and registry tokens agree with the management API. */
async function readsOf(api: Api, credential: Credential): Promise<string> {
  const { login } = credential;
  const listed: { name: string }[] = (await api.call("GET /api/v2.0/projects", login)).json;
  const token = await registryToken(api, credential);
  const reads = [];
  for (const [visibility, name] of Object.entries(projects)) {
    const may =
      (await api.call(`GET /api/v2.0/projects/${name}/repositories`, login)).status === 200;
    equal(
      listed.some((each) => each.name === name),
      may,
      `${name} in the list`,
    );
    for (const authorization of token === null ? [] : [token, login.authorization ?? ""]) {
      equal(await mayPull(api, authorization, name), may, `a pull from ${name}`);
    }
    if (may) reads.push(visibility);
  }
  return reads.join(", ");
}

/** If the credential has ended, the registry token that it got earlier must have ended too. */
async function hasEnded(api: Api, { login }: Credential, token: string | null): Promise<boolean> {
  if ((await api.call("GET /api/v2.0/users/current", login)).status !== 401) return false;
  for (const name of [projects.internal, projects.private]) {
    ok(token === null || !(await mayPull(api, token, name)), "the registry token still works");
  }
  return true;
}

/** Returns null for a credential that Docker cannot send. */
async function registryToken(api: Api, { login }: Credential): Promise<string | null> {
  if (!login.authorization?.startsWith("Basic ")) return null;
  const scopes = Object.values(projects).map((name) => `scope=repository:${name}/app:pull`);
  return `Bearer ${(await api.call(`GET /service/token?${scopes.join("&")}`, login)).json.token}`;
}

async function mayPull({ auth }: Api, authorization: string, project: string): Promise<boolean> {
  const need = {
    type: "repository",
    repository: repository(`${project}/app`),
    actions: ["pull"],
  } as const;
  return (await auth.check({ authorization, clientAddress: null, origin: "" }, need)).ok;
}
