// Failed logins as the audit log shows them.

import { deepEqual, equal, ok } from "node:assert/strict";
import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import {
  createFailedLogins,
  eventBurstMax,
  mergeIntervalMs,
  namesPerClientMax,
  summaryIntervalMs,
} from "../../access/auth/verification/failed-logins.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";

async function failures(api: Api): Promise<string[]> {
  await api.auth.failedLogins.flush();
  const entries = await auditEntries(api, "operation=login,operation_result=false");
  return entries.map((entry) => entry.operation_description ?? "");
}

function attemptsIn(descriptions: readonly string[]): number {
  return descriptions.reduce((sum, text) => sum + Number(/\((\d+) failed/.exec(text)?.[1]), 0);
}

check("a failed login is audited wherever a password is accepted", async (api) => {
  const names = ["api", "get-token", "post-token", "browser", "registry"];
  for (const name of names) await api.addUser(name);
  const changer = await api.addUser("changer");
  const password = "Secret-1-guess";
  await api.call("GET /api/v2.0/projects", { authorization: basic("api@example.com", password) });
  await api.call("GET /service/token", { authorization: basic("get-token", password) });
  const grant = { grant_type: "password", username: "post-token", password };
  await api.call("POST /service/token", { authorization: null, body: grant });
  await api.call("POST /c/login", {
    authorization: null,
    body: { principal: "browser", password },
  });
  const caller = { authorization: basic("registry", password), clientAddress: "127.0.0.1" };
  await api.auth.check({ ...caller, origin: "" }, { type: "version" });
  const change = { old_password: password, new_password: "Another-1-word" };
  await api.call(`PUT /api/v2.0/users/${changer.id}/password`, { ...changer, body: change });
  const details = "(1 failed attempt from 127.0.0.1: wrong user name or password)";
  deepEqual(
    await failures(api),
    [...names, "changer"].map((name) => `login user: ${name} ${details}`),
  );
});

check("a name is stored only if it is an account or cannot be a password", async (api) => {
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access }];
  await api.call("POST /api/v2.0/robots", { body: { name: "ci", level: "project", permissions } });
  const unsafe = ["My-password-1", "robot$secret1", "a\u001b[2J", "a\0b", "x".repeat(5_000)];
  for (const name of ["root", "robot$team+ci", ...unsafe]) {
    await api.call("GET /service/token", { authorization: basic(name, "wrong") });
  }
  deepEqual(
    (await failures(api)).map((text) => text.split(" ")[2]),
    ["root", "robot$team+ci", ...unsafe.map(() => "#unknown")],
  );
});

check("repeated failures are merged, and one client cannot use up the budget", async (api) => {
  const fail = (name: string) =>
    api.auth.failedLogins.record({ name, clientAddress: "192.0.2.1", reason: "wrong" });
  for (let round = 0; round < 3; round += 1) {
    for (let index = 0; index < 1_000; index += 1) fail(`u${index}`);
    equal((await failures(api)).length, namesPerClientMax + 1);
  }
  api.pass(mergeIntervalMs);
  const merged = await failures(api);
  deepEqual([merged.length, attemptsIn(merged)], [2 * (namesPerClientMax + 1), 3_000]);
});

check("a storm from many clients writes few events and counts every attempt", async (api) => {
  for (let round = 0; round < 10; round += 1) {
    for (let index = 0; index < 2_000; index += 1) {
      const clientAddress = `2001:db8:${round}:${index}::1`;
      api.auth.failedLogins.record({ name: "admin", clientAddress, reason: "throttled" });
    }
    await api.auth.failedLogins.flush();
  }
  api.pass(summaryIntervalMs);
  const written = await failures(api);
  ok(written.length < eventBurstMax + 10, `${written.length} events`);
  equal(attemptsIn(written), 20_000);
});

check("failures are written after a store outage, and at shutdown", async (api) => {
  let isDown = true;
  const store = new Proxy<Store>(api.store, {
    get(target, property) {
      if (isDown) throw new IoError("unavailable", "the store is down");
      const value = Reflect.get(target, property);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  const failedLogins = createFailedLogins(api.env, { store });
  const failure = { name: "admin", clientAddress: null, reason: "wrong" } as const;
  failedLogins.record(failure);
  await failedLogins.flush();
  isDown = false;
  await failedLogins.flush();
  equal(attemptsIn(await failures(api)), 1);

  failedLogins.record(failure);
  const stop = new AbortController();
  const running = runLoops(api.env, [failedLogins.loop], stop.signal);
  stop.abort();
  await running;
  equal(attemptsIn(await failures(api)), 2);
});
