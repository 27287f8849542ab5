import assert from "node:assert/strict";
import type { Key } from "@sampan/kv/txn";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { membershipKeys } from "../../access/members/tables.store.ts";
import { robotRecords } from "../../access/robots/tables.store.ts";
import { roleRecords } from "../../access/roles/role-records.store.ts";
import { userRecords } from "../../access/users/tables.store.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { projectIds, projectRecords } from "../../base/settings/projects/tables.store.ts";
import { immutableRules } from "../../content/immutability/immutable-tags.store.ts";
import { quotaRecords } from "../../content/quotas/tables.store.ts";
import { preheatPolicies } from "../../delivery/preheat/records.store.ts";
import { retentionPolicies } from "../../delivery/retention/records.store.ts";
import { webhookPolicies } from "../../delivery/webhooks/policies.store.ts";
import { replicationPolicies } from "../../remote/replication/policies/policies.store.ts";
import { resetPassword } from "../startup/first-start.ts";
import { findUnreadable } from "../storage/unreadable-records.store.ts";

const library = "library" as ProjectName;
const password = "Passw0rd-of-zoe";
const zoe = { username: "zoe", password, email: "zoe@example.com", realname: "Zoe" };

async function send(api: Api, method: string, path: string, body?: object) {
  const answer = await api.call(`${method} /api/v2.0/${path}`, { body });
  assert.ok(answer.status < 300, `${method} ${path}: ${answer.text}`);
  return answer;
}

async function create(api: Api, path: string, body: object): Promise<number> {
  return Number((await send(api, "POST", path, body)).headers.get("location")?.split("/").at(-1));
}

async function listDamage({ store }: Api) {
  return (await withSnapshot(store, (reader) => findUnreadable(reader, null, 1_000))).found;
}

async function damage(api: Api, ...keys: readonly Key[]): Promise<void> {
  await api.store.transact(async (transaction) => {
    for (const key of keys) transaction.put(key, Buffer.from("\x07?"));
  });
  assert.equal((await listDamage(api)).length, keys.length);
}

check("only an administrator rewrites a damaged project, which is then closed", async (api) => {
  await create(api, "users", zoe);
  const path = "projects/library";
  await damage(api, projectRecords.key(library));
  for (const authorization of [null, basic("zoe", password)]) {
    await api.call(`PUT /api/v2.0/${path}`, { authorization, body: {} });
    assert.equal((await listDamage(api)).length, 1);
  }
  await send(api, "PUT", path, { metadata: { prevent_vul: "false" } });
  const project = await withSnapshot(api.store, (reader) => projectRecords.get(reader, library));
  assert.deepEqual(
    [
      project?.id,
      project?.public,
      project?.metadata["prevent_vul"],
      project?.metadata["enable_content_trust_cosign"],
    ],
    [1, false, "false", "true"],
  );
  await damage(api, projectRecords.key(library));
  await send(api, "DELETE", path);
});

check("a project keeps its name if the record of its ID is damaged too", async (api) => {
  await damage(api, projectRecords.key(library), projectIds.key(1));
  await send(api, "PUT", "projects/library", {});
  const body = { project_name: library };
  assert.equal((await api.call("POST /api/v2.0/projects", { body })).status, 409);
});

check("the record of a newer release is not replaced", async (api) => {
  await api.store.transact(async (at) =>
    at.put(projectRecords.key(library), Buffer.from('{"v":99}')),
  );
  assert.ok((await api.call("PUT /api/v2.0/projects/library", { body: {} })).status >= 500);
});

check("a rewritten user needs a new password, and a deleted one frees its address", async (api) => {
  const id = await create(api, "users", zoe);
  await create(api, "projects/library/members", { role_id: 2, member_user: { user_id: id } });
  const logIn = async () =>
    (await api.call("GET /api/v2.0/users/current", { authorization: basic("zoe", password) }))
      .status;
  const path = `users/${id}`;
  await damage(api, userRecords.key("zoe"));
  await send(api, "GET", "users");
  await send(api, "PUT", `${path}/disabled`, { disabled: false });
  assert.equal(await logIn(), 401);
  await api.pass(60_000);
  await damage(api, userRecords.key("zoe"));
  await send(api, "PUT", `${path}/password`, { new_password: password });
  await send(api, "PUT", `${path}/disabled`, { disabled: false });
  assert.equal(await logIn(), 200);
  await damage(
    api,
    userRecords.key("zoe"),
    ...membershipKeys({ project: library, kind: "user", id }),
  );
  await send(api, "DELETE", path);
  await create(api, "users", zoe);
  assert.deepEqual(await listDamage(api), []);
});

check("a damaged quota can be set", async (api) => {
  await damage(api, quotaRecords.key(library));
  await send(api, "PUT", "quotas/1", { hard: { storage: 5_000 } });
  assert.equal((await send(api, "GET", "quotas/1")).json.hard.storage, 5_000);
});

const selectors = {
  tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "v*" }],
  scope_selectors: {
    repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "**" }],
  },
};

check("deleting one of the damaged immutability rules leaves all tags immutable", async (api) => {
  const id = await create(api, "projects/library/immutabletagrules", selectors);
  const path = "projects/library/immutabletagrules";
  await damage(api, immutableRules.key(library));
  await send(api, "DELETE", `${path}/${id}`);
  const rules = (await send(api, "GET", path)).json;
  assert.deepEqual([rules.length, rules[0].tag_selectors[0].pattern], [1, "**"]);
  await damage(api, immutableRules.key(library));
  await create(api, path, selectors);
});

const access = [{ resource: "repository", action: "pull" }];
const member = { role_id: 2, member_user: { username: "zoe" } };
const objects: readonly [string, string, object, (id: number) => readonly Key[]][] = [
  [
    "robot",
    "robots",
    {
      name: "ci",
      level: "project",
      duration: -1,
      permissions: [{ kind: "project", namespace: library, access }],
    },
    (id) => [robotRecords.key(id)],
  ],
  [
    "role",
    "roles",
    { name: "auditor", permissions: ["repository:pull"] },
    (id) => [roleRecords.key(id)],
  ],
  [
    "member",
    "projects/library/members",
    member,
    (id) => membershipKeys({ project: library, kind: "user", id }),
  ],
  [
    "copy of a member",
    "projects/library/members",
    member,
    (id) => [membershipKeys({ project: library, kind: "user", id })[0]],
  ],
  [
    "webhook",
    "projects/library/webhook/policies",
    {
      name: "hook",
      enabled: false,
      event_types: ["PUSH_ARTIFACT"],
      targets: [{ type: "http", address: "http://127.0.0.1:9/" }],
    },
    (id) => [webhookPolicies.key({ projectId: 1, id })],
  ],
  [
    "retention policy",
    "retentions",
    {
      algorithm: "or",
      scope: { level: "project", ref: 1 },
      trigger: { kind: "Schedule", settings: { cron: "" } },
      rules: [{ action: "retain", template: "always", ...selectors }],
    },
    (id) => [retentionPolicies.key(id)],
  ],
];
for (const [name, all, body, keysOf] of objects) {
  check(`a damaged ${name} can be rewritten, deleted and created again`, async (api) => {
    await create(api, "users", zoe);
    const id = await create(api, all, body);
    const before = (await send(api, "GET", `${all}/${id}`)).json;
    await damage(api, ...keysOf(id));
    await send(api, "PUT", `${all}/${id}`, before);
    assert.deepEqual(await listDamage(api), []);
    await damage(api, ...keysOf(id));
    await send(api, "DELETE", `${all}/${id}`);
    await create(api, all, body);
  });
}

check("damaged replication and preheat policies can be deleted", async (api) => {
  for (const [path, key] of [
    ["replication/policies/7", replicationPolicies.key(7)],
    ["projects/library/preheat/policies/damaged-7", preheatPolicies.key({ projectId: 1, id: 7 })],
  ] as const) {
    await damage(api, key);
    await send(api, "DELETE", path);
    assert.equal(await withSnapshot(api.store, (reader) => reader.get(key)), null);
  }
});

check("resetting the password on the host rewrites the first administrator", async (api) => {
  await damage(api, userRecords.key("admin"));
  assert.ok((await resetPassword(api.env, api.store, { user: "admin", password })).ok);
  const authorization = basic("admin", password);
  assert.equal((await api.call("GET /api/v2.0/users", { authorization })).status, 200);
});
