import assert from "node:assert/strict";
import type { Key } from "@sampan/kv/txn";
import { resetPassword } from "../../auth/first-start.ts";
import { basic } from "../../auth/testing/auth-world.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { type Api, check } from "../../management/testing/api-world.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { immutableTagsKey } from "../immutability/immutable-keys.store.ts";
import { membershipKeys } from "../members/members.store.ts";
import { policyKey as preheatKey } from "../preheat/records.store.ts";
import { projectKey } from "../projects/project-keys.store.ts";
import { findProject } from "../projects/projects.store.ts";
import { quotaKey } from "../quotas/quota-keys.store.ts";
import { policyKey as replicationKey } from "../replication/keys.store.ts";
import { policyKey as retentionKey } from "../retention/records.store.ts";
import { robotKey } from "../robots/robot-keys.store.ts";
import { findUnreadable } from "../storage/unreadable-records.store.ts";
import { userKey } from "../users/user-keys.store.ts";
import { policyKey as webhookKey } from "../webhooks/keys.store.ts";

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

/** Returns the path in the remedy of the store check. */
async function damage(api: Api, ...keys: readonly Key[]): Promise<string> {
  await api.store.transact(async (transaction) => {
    for (const key of keys) transaction.put(key, Buffer.from("\x07?"));
  });
  return (await listDamage(api))[0]?.detail.split("/api/v2.0/")[1] ?? "";
}

check("only an administrator rewrites a damaged project, which is then closed", async (api) => {
  await create(api, "users", zoe);
  const path = await damage(api, projectKey(library));
  for (const authorization of [null, basic("zoe", password)]) {
    await api.call(`PUT /api/v2.0/${path}`, { authorization, body: {} });
    assert.equal((await listDamage(api)).length, 1);
  }
  await send(api, "PUT", path, { metadata: { prevent_vul: "false" } });
  const project = await withSnapshot(api.store, (reader) => findProject(reader, library));
  assert.deepEqual(
    [
      project?.id,
      project?.public,
      project?.metadata["prevent_vul"],
      project?.metadata["enable_content_trust_cosign"],
    ],
    [1, false, "false", "true"],
  );
  await send(api, "DELETE", await damage(api, projectKey(library)));
});

check("the record of a newer release is not replaced", async (api) => {
  await api.store.transact(async (at) => at.put(projectKey(library), Buffer.from('{"v":99}')));
  assert.ok((await api.call("PUT /api/v2.0/projects/library", { body: {} })).status >= 500);
});

check("a rewritten user needs a new password, and a deleted one frees its address", async (api) => {
  const id = await create(api, "users", zoe);
  await create(api, "projects/library/members", { role_id: 2, member_user: { user_id: id } });
  const logIn = async () =>
    (await api.call("GET /api/v2.0/users/current", { authorization: basic("zoe", password) }))
      .status;
  const path = await damage(api, userKey("zoe"));
  await send(api, "GET", "users");
  await send(api, "PUT", `${path}/disabled`, { disabled: false });
  assert.equal(await logIn(), 401);
  await api.pass(60_000);
  await damage(api, userKey("zoe"));
  await send(api, "PUT", `${path}/password`, { new_password: password });
  await send(api, "PUT", `${path}/disabled`, { disabled: false });
  assert.equal(await logIn(), 200);
  await damage(api, userKey("zoe"), ...membershipKeys(library, id));
  await send(api, "DELETE", path);
  await create(api, "users", zoe);
  assert.deepEqual(await listDamage(api), []);
});

check("a damaged quota can be set", async (api) => {
  await send(api, "PUT", await damage(api, quotaKey(library)), { hard: { storage: 5_000 } });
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
  const path = await damage(api, immutableTagsKey(library));
  await send(api, "DELETE", `${path}/${id}`);
  const rules = (await send(api, "GET", path)).json;
  assert.deepEqual([rules.length, rules[0].tag_selectors[0].pattern], [1, "**"]);
  await create(api, await damage(api, immutableTagsKey(library)), selectors);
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
    (id) => [robotKey(id)],
  ],
  ["member", "projects/library/members", member, (id) => membershipKeys(library, id)],
  [
    "copy of a member",
    "projects/library/members",
    member,
    (id) => [membershipKeys(library, id)[0]],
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
    (id) => [webhookKey({ projectId: 1, id })],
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
    (id) => [retentionKey(id)],
  ],
];
for (const [name, all, body, keysOf] of objects) {
  check(`a damaged ${name} can be rewritten, deleted and created again`, async (api) => {
    await create(api, "users", zoe);
    const id = await create(api, all, body);
    const before = (await send(api, "GET", `${all}/${id}`)).json;
    await send(api, "PUT", await damage(api, ...keysOf(id)), before);
    assert.deepEqual(await listDamage(api), []);
    await send(api, "DELETE", await damage(api, ...keysOf(id)));
    await create(api, all, body);
  });
}

check("damaged replication and preheat policies can be deleted", async (api) => {
  for (const key of [replicationKey(7), preheatKey({ projectId: 1, id: 7 })]) {
    await send(api, "DELETE", await damage(api, key));
    assert.equal(await withSnapshot(api.store, (reader) => reader.get(key)), null);
  }
});

check("resetting the password on the host rewrites the first administrator", async (api) => {
  await damage(api, userKey("admin"));
  assert.ok((await resetPassword(api.env, api.store, { user: "admin", password })).ok);
  const authorization = basic("admin", password);
  assert.equal((await api.call("GET /api/v2.0/users", { authorization })).status, 200);
});
