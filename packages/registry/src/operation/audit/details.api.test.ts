// The clients and values in the audit log: who sees them, and how they are exported.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import test from "node:test";
import { type Api, admin, check } from "../../access/api/testing/api-world.ts";
import { auditEntries, drainOutbox } from "../../access/api/testing/audit-entries.ts";
import { adminPassword, basic } from "../../access/auth/testing/auth-world.ts";
import type { OutboxEvent } from "../../base/events/event.ts";
import { addEvents } from "../../base/events/outbox.ts";
import type { ApiEvent } from "../../base/schema/index.ts";
import { syslogLine } from "../../base/settings/values/syslog.core.ts";
import { createExports } from "./export.api.ts";

const base = "/api/v2.0";
const makePublic = { metadata: { public: "true" } };

async function exported({ call }: Api, query: string, authorization = admin): Promise<ApiEvent[]> {
  const response = await call(`GET ${base}/auditlog-exts/export?format=jsonl&${query}`, {
    authorization,
  });
  equal(response.status, 200);
  return response.text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}

check(
  "only system auditors see clients, and a project's administrators see its values",
  async (api) => {
    const ann = await api.addUser("ann", "projectAdmin");
    const permissions = [
      { kind: "project", namespace: "team", access: [{ resource: "log", action: "list" }] },
    ];
    const { json: robot } = await api.call(`POST ${base}/robots`, {
      body: { name: "logs", level: "system", permissions },
    });
    await api.call(`PUT ${base}/projects/team`, { body: makePublic });
    await drainOutbox(api);
    const changes = [{ field: "metadata.public", old: "false", new: "true" }];
    for (const [authorization, expected] of [
      [admin, ["127.0.0.1", "password:1", changes]],
      [ann.authorization, [undefined, undefined, changes]],
      [basic(robot.name, robot.secret), [undefined, undefined, undefined]],
    ] as const) {
      const { json: listed } = await api.call(`GET ${base}/auditlog-exts?page_size=100`, {
        authorization,
      });
      const [entry] = listed;
      deepEqual([entry.client_address, entry.credential, entry.changes], expected);
      deepEqual(await exported(api, "", authorization), listed.toReversed());
      const stream = await api.open(
        `${base}/auditlog-exts/stream?after=${entry.id - 1}`,
        authorization,
      );
      deepEqual(await stream.event(), entry);
      await stream.close();
    }
    deepEqual(await exported(api, "", (await api.addUser("bob")).authorization), []);
  },
);

check("a session has one ID from its login to its logout, also in syslog", async (api) => {
  const body = { principal: "admin", password: adminPassword };
  const login = await api.call("POST /c/login", { authorization: null, body });
  const headers = {
    Cookie: login.headers.get("set-cookie")?.split(";")[0] ?? "",
    "X-Harbor-CSRF-Token": login.headers.get("x-harbor-csrf-token") ?? "",
  };
  await api.call(`PUT ${base}/projects/team`, { authorization: null, headers, body: makePublic });
  await api.call("GET /c/log_out", { authorization: null, headers });
  const entries = (await auditEntries(api, "")).slice(-3);
  deepEqual(
    entries.map(({ operation }) => operation),
    ["login", "update", "logout"],
  );
  equal(new Set(entries.map((entry) => `${entry.client_address} ${entry.credential}`)).size, 1);
  match(
    syslogLine(entries[1] as ApiEvent, { hostname: "a", pid: 1 }),
    /, client_address:127.0.0.1, credential:session:[\w-]{12}, changes:\[\{"field":"metadata.public"/,
  );
});

check("concurrent changes each log the value that they replaced", async (api) => {
  const set = (session_timeout: number) =>
    api.call(`PUT ${base}/configurations`, { body: { session_timeout } });
  await Promise.all([61, 62, 63, 64].map(set));
  const changes = (await auditEntries(api, "resource_type=configuration")).flatMap(
    (entry) => entry.changes ?? [],
  );
  equal(changes.length, 4);
  deepEqual(
    changes.map(({ old }) => old),
    ["60", ...changes.slice(0, -1).map((change) => change.new)],
  );
});

check("an export has every listed match once, and its CSV has no formula", async (api) => {
  await api.call(`PUT ${base}/configurations`, {
    body: { disabled_audit_log_event_types: "logout_user" },
  });
  const by = { actor: "=1+1", occurredMs: api.env.clock.now() };
  const users = Array.from({ length: 300 }, (_, n) => `a;@${n}`);
  const events = users.map((user): OutboxEvent => ({ type: "user.logged-in", user, ...by }));
  events.push({ type: "user.logged-out", user: "a;@", ...by });
  await api.store.transact(async (transaction) => addEvents(transaction, events));
  await drainOutbox(api);
  for (const q of ["operation=login", "resource=~@"]) {
    const entries = await exported(api, `q=${q}`);
    deepEqual(
      entries.map(({ resource }) => resource),
      users,
    );
    deepEqual(await exported(api, `q=${q}&after=${entries.at(-2)?.id}`), entries.slice(-1));
  }
  const csv = await api.call(`GET ${base}/auditlog-exts/export?q=operation=login`);
  match(csv.text, /^"id",.*"changes"\r\n"\d+","[^"]+","'=1\+1","","","login","user","a;'@0"/);
  equal((await api.call(`GET ${base}/auditlog-exts/export?format=xml`)).status, 400);
  equal((await api.call(`GET ${base}/auditlog-exts/export?q=op_time=x`)).status, 400);
});

test("an account has two exports at a time, and one that fails does not end normally", async () => {
  async function* failing(): AsyncGenerator<ApiEvent[]> {
    yield [];
    throw new Error("the store is down");
  }
  const files = createExports();
  const [first, second, third] = [1, 2, 3].map(() => files.open("ann", "csv", failing()));
  ok(first && second && third === null);
  await rejects(text(first), /the store is down/);
  ok(files.open("ann", "csv", failing()));
  files.end();
  await once(second, "close");
});
