// Replication over HTTP: the requests of Harbor's clients, validation and the audit log. No worker
// runs here, so an execution stays in progress. The command line's tests cover whole executions.

import assert from "node:assert/strict";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { withOther } from "../registries/testing/other-registry.ts";

const policies = "/api/v2.0/replication/policies";
const executions = "/api/v2.0/replication/executions";
const push = { name: "to-eu", dest_registry: { id: 1 }, enabled: true };
const pull = { name: "from-eu", src_registry: { id: 1 } };
const onEvents = { type: "event_based" };

function checkWithRegistry(sentence: string, body: (api: Api) => Promise<void>): void {
  check(sentence, (api) =>
    withOther(async (other) => {
      other.state = "open";
      const registry = { name: "eu", type: "docker-registry", url: other.url };
      assert.equal((await api.call("POST /api/v2.0/registries", { body: registry })).status, 201);
      await body(api);
    }),
  );
}

checkWithRegistry("a policy is created, read back, replaced and deleted", async (api) => {
  const { call } = api;
  const settings = {
    dest_namespace: "mirror/eu",
    dest_namespace_replace_count: 0,
    filters: [
      { type: "name", value: "team/**" },
      { type: "label", value: ["approved"], decoration: "excludes" },
    ],
    deletion: true,
    copy_by_chunk: true,
  };
  // Terraform sends the unused side and the trigger's settings as empty objects, and -1 as speed.
  const trigger = { ...onEvents, trigger_settings: {} };
  const body = { ...push, ...settings, id: 0, src_registry: {}, trigger, speed: -1 };
  const created = await call(`POST ${policies}`, { body });
  assert.equal(created.headers.get("location"), `${policies}/1`);
  assert.equal(codeOf(await call(`POST ${policies}`, { body })), "409 CONFLICT");
  const { json: shown } = await call(`GET ${policies}/1`);
  const expected = { ...settings, replicate_deletion: true, override: false, speed: 0 };
  assert.deepEqual(shown, { ...shown, ...expected });
  assert.deepEqual([shown.src_registry.id, shown.src_registry.name], [0, "Local"]);
  assert.deepEqual([shown.dest_registry.id, shown.dest_registry.name], [1, "eu"]);
  const inUse = await call("DELETE /api/v2.0/registries/1");
  assert.equal(codeOf(inUse), "412 PRECONDITION");
  assert.match(inUse.json.errors[0].message, /^registry eu is used by replication policy "to-eu"/);

  // A client that sends back what it has read may change either name of the deletion flag.
  for (const [field, value] of [
    ["replicate_deletion", false],
    ["deletion", true],
  ] as const) {
    const { json: before } = await call(`GET ${policies}/1`);
    await call(`PUT ${policies}/1`, { body: { ...before, [field]: value } });
    const { json: after } = await call(`GET ${policies}/1`);
    assert.deepEqual([after.deletion, after.replicate_deletion], [value, value]);
  }

  // harbor-cli sends null for the unused side.
  await call(`POST ${policies}`, { body: { ...pull, dest_registry: null, filters: null } });
  const names = async (query: string) =>
    (await call(`GET ${policies}?${query}`)).json.map(({ name }: { name: string }) => name);
  assert.deepEqual(await names("sort=name"), ["from-eu", "to-eu"]);
  assert.deepEqual(await names("name=TO"), ["to-eu"]);
  const statuses = async (query: string) =>
    (await call(`GET /api/v2.0/replication/status?${query}`)).json.map(
      ({ name, state }: { name: string; state: string }) => `${name} ${state}`,
    );
  assert.deepEqual(await statuses("sort=name"), ["from-eu disabled", "to-eu copying"]);
  assert.deepEqual(await statuses("name=TO"), ["to-eu copying"]);
  assert.deepEqual(await names("q=src_registry_id%3D1"), ["from-eu"]);

  assert.equal((await call(`DELETE ${policies}/2`)).status, 200);
  assert.equal(codeOf(await call(`GET ${policies}/2`)), "404 NOT_FOUND");
  assert.equal(codeOf(await call(`PUT ${policies}/2`, { body: pull })), "404 NOT_FOUND");
  const audit = await auditEntries(api, "resource_type=replication-policy");
  assert.deepEqual(
    audit.map((entry) => `${entry.operation} ${entry.resource}`),
    ["create to-eu", "update to-eu", "update to-eu", "create from-eu", "delete from-eu"],
  );
});

checkWithRegistry("an invalid policy is rejected with its cause", async ({ call }) => {
  const filter = (type: string, value: unknown, decoration = "") => ({
    filters: [{ type, value, decoration }],
  });
  const cron = (type: string, text: string) => ({
    trigger: { type, trigger_settings: { cron: text } },
  });
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ name: " " }, /name must not be empty/],
    [{ name: "a\nb" }, /control characters/],
    [{ name: "n".repeat(256) }, /at most 255 characters/],
    [{ src_registry: { id: 1 } }, /exactly one of/],
    [{ dest_registry: {} }, /exactly one of/],
    [{ dest_namespace: "Mirror/" }, /invalid destination namespace/],
    [{ dest_namespace_replace_count: -2 }, /at least -1/],
    [{ trigger: { type: "push" } }, /invalid trigger type/],
    [cron("scheduled", ""), /needs trigger_settings.cron/],
    [cron("scheduled", "0 0 25 * * *"), /invalid cron/],
    [{ trigger: onEvents, deletion: true, replicate_deletion: false }, /must not differ/],
    [{ trigger: onEvents, single_active_replication: true }, /not allowed/],
    [filter("size", "1"), /invalid filter type/],
    [filter("tag", "{a"), /invalid tag filter/],
    [filter("tag", ["a"]), /must be a string/],
    [filter("tag", "a", "without"), /invalid filter decoration/],
    [filter("name", "a", "excludes"), /cannot exclude/],
    [filter("name", "team/app:v1"), /without a host or tag/],
    [filter("label", "a"), /must be a list/],
    [filter("resource", "chart"), /image or artifact/],
    [{ ...pull, dest_registry: null, ...filter("label", ["a"], "excludes") }, /of type harbor/],
  ];
  for (const [change, expected] of cases) {
    const response = await call(`POST ${policies}`, { body: { ...push, ...change } });
    assert.equal(response.status, 400, JSON.stringify(change));
    assert.match(response.json.errors[0].message, expected);
  }
  const unknown = await call(`POST ${policies}`, { body: { ...push, dest_registry: { id: 9 } } });
  assert.equal(codeOf(unknown), "400 BAD_REQUEST");
  assert.deepEqual((await call(`GET ${policies}`)).json, []);
});

checkWithRegistry("a setting without effect is stored, with a warning", async ({ call }) => {
  const cases = [
    [{ deletion: true }, /deletion/],
    [{ trigger: { type: "manual", trigger_settings: { cron: "0 0 0 * * *" } } }, /cron/],
    [{ trigger: { ...onEvents, trigger_settings: {} } }, /no events/],
    [{ filters: [{ type: "label", value: ["a"] }] }, /label filter/],
  ] as const;
  for (const [setting, warning] of cases) {
    const body = { ...pull, ...setting, name: warning.source };
    const { headers } = await call(`POST ${policies}`, { body });
    assert.match(headers.get("warning") ?? "", warning);
    const { json } = await call(`GET ${headers.get("location")}`);
    assert.deepEqual(json, { ...json, ...setting });
  }
});

checkWithRegistry("a policy cannot pull into a proxy cache project", async ({ call }) => {
  const create = async (body: object) => await call(`POST ${policies}`, { body });
  const earlier = { ...pull, name: "earlier", dest_namespace: "cache" };
  assert.equal((await create(earlier)).status, 201);
  await call("POST /api/v2.0/projects", { body: { project_name: "cache", registry_id: 1 } });
  for (const dest_namespace of ["cache", "cache/eu"]) {
    const response = await create({ ...pull, dest_namespace, enabled: true });
    assert.equal(response.status, 400);
    assert.match(response.json.errors[0].message, /project cache is a proxy cache/);
  }
  const disabled = await create({ ...earlier, name: "disabled", enabled: false });
  assert.match(disabled.headers.get("warning") ?? "", /project cache is a proxy cache/);
  assert.equal((await create({ ...push, dest_namespace: "cache" })).status, 201);
  const update = (enabled: boolean) => call(`PUT ${policies}/1`, { body: { ...earlier, enabled } });
  assert.equal((await update(true)).status, 400);
  assert.equal((await update(false)).status, 200, "an existing policy can still be disabled");
});

checkWithRegistry("only the events that concern a policy count as unread", async (api) => {
  const filters = [{ type: "name", value: "library/app" }];
  await api.call(`POST ${policies}`, { body: { ...push, trigger: onEvents, filters } });
  async function unreadAfterPush(repository: string): Promise<number> {
    await api.store.transact(async (transaction) => {
      createOutbox(transaction, { actor: "admin", occurredMs: 1 }).add({
        type: "tag.version-raised",
        repository: repository as RepositoryName,
        tag: "v1" as Tag,
      });
    });
    // This moves the event into the log.
    await auditEntries(api, "");
    return (await api.call("GET /api/v2.0/replication/status")).json[0].unread_events;
  }
  assert.equal(await unreadAfterPush("library/other"), 0);
  assert.equal(await unreadAfterPush("library/app"), 1);
});

checkWithRegistry("executions are started, filtered and stopped", async ({ call }) => {
  await call(`POST ${policies}`, { body: { ...push, single_active_replication: true } });
  await call(`POST ${policies}`, { body: pull });
  const start = (id: number) => call(`POST ${executions}`, { body: { policy_id: id } });
  assert.equal(codeOf(await start(2)), "412 PRECONDITION", "the policy is disabled");
  assert.equal(codeOf(await start(3)), "404 NOT_FOUND");
  assert.equal((await start(1)).headers.get("location"), `${executions}/1`);
  await start(1);

  const ids = async (query: string) =>
    (await call(`GET ${executions}?${query}`)).json.map(({ id }: { id: number }) => id);
  assert.deepEqual(await ids("policy_id=1&trigger=manual"), [2, 1]);
  assert.deepEqual(await ids("status=InProgress"), [1]);
  assert.deepEqual(await ids("trigger=scheduled"), []);
  assert.deepEqual(await ids("policy_id=2"), []);
  assert.equal(codeOf(await call(`GET ${executions}?status=Busy`)), "400 BAD_REQUEST");

  const { json: statuses } = await call("GET /api/v2.0/replication/status?policy_id=1");
  assert.equal(statuses.length, 1);
  assert.match(statuses[0].last_error, /skipped/);
  assert.equal(codeOf(await call(`DELETE ${policies}/1`)), "412 PRECONDITION");
  assert.equal((await call(`PUT ${executions}/1`)).status, 200);
  for (const path of ["9", "9/tasks", "1/tasks/9/log"]) {
    assert.equal(codeOf(await call(`GET ${executions}/${path}`)), "404 NOT_FOUND");
  }
  assert.equal(codeOf(await call(`PUT ${executions}/9`)), "404 NOT_FOUND");
});
