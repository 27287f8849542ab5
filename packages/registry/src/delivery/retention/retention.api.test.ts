import assert from "node:assert/strict";
import test, { type TestContext } from "node:test";
import { setTimeout } from "node:timers/promises";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { featurePrefix, under } from "../../base/meta/keys.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { disablePolicies, listEnabledPolicies } from "../../recovery/backup/restore-policies.ts";
import { openSite, until } from "../../remote/replication/testing/sites.ts";
import { dayMs, exists, pushAt, ruleOf } from "./testing/retention-world.ts";

const all = "/api/v2.0/retentions";
const library = "/api/v2.0/projects/library";
const app = repository("library/app");
const keepNewest = ruleOf("latestPushedK", 1, { repositories: "app" });

async function policyOf({ call }: Api, rules: readonly object[], cron = "") {
  const scope = { level: "project", ref: (await call(`GET ${library}`)).json.project_id };
  return { algorithm: "or", rules, trigger: { kind: "Schedule", settings: { cron } }, scope };
}

async function create({ call }: Api, body: object): Promise<string> {
  const created = await call(`POST ${all}`, { body });
  assert.equal(created.status, 201, created.text);
  return created.headers.get("location") ?? "";
}

async function ended({ call }: Api, policy: string) {
  for (;;) {
    const [newest] = (await call(`GET ${policy}/executions`)).json;
    if (newest !== undefined && newest.status !== "Running") return newest;
    await setTimeout(10);
  }
}

check("a policy is bound to its project, its schedule and the audit log", async (api) => {
  const { call, store } = api;
  assert.equal((await call(`GET ${all}/metadatas`)).json.templates.length, 5);
  const body = await policyOf(api, [keepNewest], "0 0 3 * * *");
  const path = await create(api, { ...body, unit: "tag" });
  const { metadata } = (await call(`GET ${library}`)).json;
  assert.equal(`${all}/${metadata.retention_id}`, path);
  assert.match((await call(`POST ${all}`, { body })).text, /already has retention policy/);
  assert.equal((await call(`PUT ${library}`, { body: { metadata } })).status, 200);
  const other = { metadata: { retention_id: "99" } };
  assert.equal((await call(`PUT ${library}`, { body: other })).status, 400);
  assert.equal((await call(`DELETE ${library}/metadatas/retention_id`)).status, 400);

  // Harbor's clients do not know the unit, and must not reset it.
  assert.equal((await call(`PUT ${path}`, { body })).status, 200);
  const { json } = await call(`GET ${path}`);
  assert.deepEqual(json.rules, [{ ...keepNewest, id: 1, priority: 0, disabled: false }]);
  assert.equal(json.unit, "tag");
  assert.match(json.trigger.settings.next_scheduled_time, /T03:00:00/);

  assert.deepEqual((await listEnabledPolicies(store)).retention, ["library"]);
  await disablePolicies(store, api.env.clock.now());
  const disabled = (await call(`GET ${path}`)).json;
  assert.deepEqual([disabled.trigger.settings, disabled.rules], [{ cron: "" }, json.rules]);

  assert.equal((await call(`DELETE ${path}`)).status, 200);
  assert.equal((await call(`GET ${path}`)).status, 404);
  assert.equal((await call(`GET ${library}`)).json.metadata.retention_id, undefined);
  const rows = await withSnapshot(store, (at) => at.scan(outboxRows.range(), { limit: 100 }));
  const operations = rows
    .map(({ value }) => outboxRows.decode(value))
    .flatMap((event) =>
      event.type === "managed" && event.resource === "retention-policy" ? event.operation : [],
    );
  assert.deepEqual(operations, ["create", "update", "update", "delete"]);
});

check("a policy that could delete the wrong artifacts is refused", async (api) => {
  const body = await policyOf(api, [keepNewest]);
  const selector = (fields: object) => ({
    rules: [{ ...keepNewest, tag_selectors: [{ ...keepNewest.tag_selectors?.[0], ...fields }] }],
  });
  const cases: [object, RegExp][] = [
    [{ rules: [ruleOf("latestPushedK", -1)] }, /whole number/],
    [{ rules: [ruleOf("latestPushedK", null)] }, /whole number/],
    [{ rules: [ruleOf("latestPushedK", 1.5)] }, /whole number/],
    [{ rules: [ruleOf("latestPushedK", 32_767)] }, /from 0 to 32766/],
    [{ rules: [ruleOf("constructor", 1)] }, /template must be/],
    [{ rules: [{ ...keepNewest, action: "delete" }] }, /action must be/],
    [{ rules: [{ ...keepNewest, tag_selectors: [] }] }, /at least one selector/],
    [{ rules: [{ ...keepNewest, scope_selectors: {} }] }, /at least one selector/],
    [{ rules: [keepNewest, { ...keepNewest, id: 7 }] }, /CONFLICT.*same as rule 1/],
    [{ rules: Array.from({ length: 16 }, (_, k) => ruleOf("latestPushedK", k)) }, /at most 15/],
    [selector({ decoration: "repoMatches" }), /decoration must be/],
    [selector({ kind: "label" }), /kind must be/],
    [selector({ pattern: "{v1, v2}" }), /remove the spaces/],
    [selector({ pattern: "v1,v2" }), /in braces/],
    [selector({ pattern: "" }), /pattern is missing/],
    [selector({ extras: '{"untagged":"true"}' }), /extras must be/],
    [{ algorithm: "and" }, /algorithm must be/],
    [{ trigger: { kind: "Schedule", settings: { cron: "often" } } }, /cron/],
    [{ scope: { ...body.scope, level: "system" } }, /scope.level/],
  ];
  for (const [change, expected] of cases) {
    const answer = await api.call(`POST ${all}`, { body: { ...body, ...change } });
    assert.match(answer.text, expected, JSON.stringify(change));
  }
  assert.equal((await api.call(`GET ${library}`)).json.metadata.retention_id, undefined);
});

check("retention reports the bytes that wait in the recycle bin", async (api) => {
  const { call, store, env } = api;
  await call("PUT /api/v2.0/configurations", { body: { trash_retention: "7d" } });
  for (const [age, name] of ["recent", "old"].entries()) {
    const push = { repository: app, tags: [name], nowMs: env.clock.now() - age * dayMs };
    await pushAt(store, testImage(name, { layers: ["base", name] }), push);
  }
  const path = await create(api, await policyOf(api, [keepNewest]));
  for (const isDryRun of [true, false]) {
    await call(`POST ${path}/executions`, { body: { dry_run: isDryRun } });
    const { id, freed_bytes, trash_bytes } = await ended(api, path);
    assert.deepEqual([freed_bytes, trash_bytes], [14, 14]);
    const { json } = await call(`GET ${library}/trash?cause=retention&execution_id=${id}`);
    assert.equal(json.length, isDryRun ? 0 : 1);
  }
});

check("a dry run reports what the real run then deletes", async (api) => {
  const { call, store, env } = api;
  const [old, recent] = [
    testImage("old", { layers: ["base", "a"] }),
    testImage("recent", { layers: ["base"] }),
  ];
  const nowMs = env.clock.now();
  await pushAt(store, old, { repository: app, tags: ["v1"], nowMs: nowMs - dayMs });
  await pushAt(store, recent, { repository: app, tags: ["v2"], nowMs });
  const path = await create(api, await policyOf(api, [keepNewest]));
  const misspelled = await call(`POST ${path}/executions`, { body: { dryRun: true } });
  assert.match(misspelled.text, /did you mean dry_run/);

  for (const isDryRun of [true, false]) {
    const started = await call(`POST ${path}/executions`, { body: { dry_run: isDryRun } });
    const { status, dry_run, total, retained, freed_bytes } = await ended(api, path);
    // The config and one layer of 7 bytes each; the base layer is shared.
    assert.deepEqual(
      [status, dry_run, total, retained, freed_bytes],
      ["Success", isDryRun, 2, 1, 14],
    );
    const tasks = `${started.headers.get("location")}/tasks`;
    const [task] = (await call(`GET ${tasks}`)).json;
    assert.deepEqual([task.repository, task.deleted_artifacts, task.deleted_tags], ["app", 1, 1]);
    assert.match((await call(`GET ${tasks}/${task.id}`)).text, /\| v1 .*DEL .*\n.*\| v2 .*RETAIN/);
    assert.equal((await call(`GET ${tasks}/2`)).status, 404);
    const items = [{ digest: old.digest, tags: "v1" }];
    assert.deepEqual((await call(`GET ${started.headers.get("location")}/deletions`)).json, [
      { task_id: task.id, repository: "app", items, complete: true },
    ]);
    assert.equal(await exists(store, app, old), isDryRun);
  }

  await call(`DELETE ${path}`);
  const own = under(featurePrefix("retention", 0).slice(0, -1));
  while ((await withSnapshot(store, (at) => at.scan(own, { limit: 1 }))).length > 0) {
    await setTimeout(10);
  }
});

check("a waiting execution blocks another one, and can be stopped", async (api) => {
  const { call } = api;
  const path = await create(api, await policyOf(api, [keepNewest]));
  await call("PUT /api/v2.0/jobservice/queues/RETENTION", { body: { action: "pause" } });
  const execution = (await call(`POST ${path}/executions`, { body: {} })).headers.get("location");
  assert.equal((await call(`POST ${path}/executions`, { body: {} })).status, 409);
  assert.equal((await call(`PATCH ${execution}`, { body: { action: "go" } })).status, 400);
  assert.equal((await call(`PATCH ${execution}`, { body: { action: "stop" } })).status, 200);
  assert.equal((await ended(api, path)).status, "Stopped");

  const ref = (await call("GET /api/v2.0/projects/team")).json.project_id;
  const ofTeam = await create(api, { scope: { level: "project", ref } });
  assert.equal((await call(`GET ${execution?.replace(path, ofTeam)}/tasks`)).status, 404);
});

/** A registry with content, whose project `library` has an empty policy. */
async function openPolicySite(t: TestContext) {
  const site = await openSite(t);
  const text = async (path: string) => (await fetch(`${site.url}${all}/1${path}`)).text();
  await site.api("POST", "/retentions", { scope: { ref: 1 } });
  const save = (rules: readonly object[]) => site.api("PUT", "/retentions/1", { rules });
  /** Returns the log of a dry run, or its error. */
  async function preview(): Promise<string> {
    const id = await site.api("POST", "/retentions/1/executions", { dry_run: true });
    const newest = async () => JSON.parse(await text("/executions"))[0];
    await until(async () => (await newest()).status !== "Running");
    return (await newest()).status_message || text(`/executions/${id}/tasks/1`);
  }
  return { ...site, save, preview, rules: async () => JSON.parse(await text("")).rules };
}

const deletedIn = (log: string) =>
  [...log.matchAll(/^\| \S+ \| (\S+).* DEL /gm)].map(([, tag]) => tag).sort();

test("rules rank versions and honour expiry, and the log gives the reasons", async (t) => {
  const { push, pushIndex, save, preview } = await openPolicySite(t);
  for (const tag of "2.0.0-rc.1 v1.10.0 1.10.0-alpine 1.9.0_b 1.2.0 1.2.0-alpine 20240101".split(
    " ",
  )) {
    await push(`library/app:${tag}`, tag);
  }
  await save([ruleOf("latestVersionK", 2)]);
  let log = await preview();
  assert.deepEqual(deletedIn(log), ["1.2.0", "1.2.0-alpine"]);
  assert.match(log, /20240101 .* rule 1: it has no version/);
  const releases = ruleOf("latestVersionK", 2, { tags: "semver:*" });
  await save([releases]);
  assert.deepEqual(deletedIn(await preview()), ["1.2.0", "1.2.0-alpine", "2.0.0-rc.1"]);
  await save([{ ...releases, versions: "strict" }]);
  await save([releases]);
  assert.match(await preview(), /20240101 .* no rule selects it .* DEL/);

  const values = {
    past: "2020-01-01T00:00:00Z",
    future: "2w",
    typo: "soon",
    zero: "0",
    bare: "30",
  };
  for (const [tag, value] of Object.entries(values)) {
    await push(`library/app:${tag}`, tag, { annotations: { "sampan.expires": value } });
  }
  const quay = (name: string) =>
    push(name, name, {}, { config: { Labels: { "quay.expires-after": "1ms" } } });
  await quay("library/app:quay");
  const inherited = {
    created: "2021-01-01T00:00:00Z",
    config: { Labels: { "sampan.expires": values.past } },
  };
  await push("library/app:inherited", "inherited", {}, inherited);
  await pushIndex("library/app:index", [await quay("library/app")]);
  await pushIndex("library/app:mixed", [
    await quay("library/app"),
    await push("library/app", "plain"),
  ]);
  await save([ruleOf("always", 0)]);
  assert.deepEqual(deletedIn(await preview()), []);
  await save([{ ...ruleOf("always", 0), expiry: true }]);
  assert.deepEqual(deletedIn(await preview()), ["index", "past", "quay"]);
  await save([{ ...ruleOf("latestPushedK", 0), expiry: true, labels: [], exclude_labels: [] }]);
  log = await preview();
  assert.match(log, /future .* rule 1: expires 2.* RETAIN/);
  assert.match(log, /typo .* unreadable .* RETAIN/);
  assert.match(log, /past .* expired 2020-01-01T00:00:00Z .* DEL/);
});

check("saving a policy and a dry run name the repositories that it would empty", async (api) => {
  const { call, store, env } = api;
  const contents = { ci: ["b1"], mixed: ["b1", "v1"], "old/web": ["b1", "-"], spared: ["b1"] };
  for (const [name, tags] of Object.entries(contents)) {
    for (const tag of tags) {
      const at = { repository: repository(`library/${name}`), nowMs: env.clock.now() - dayMs };
      await pushAt(store, testImage(`${name}:${tag}`), {
        ...at,
        tags: tag === "-" ? [] : [tag],
      });
    }
  }
  const minimum = ruleOf("latestVersionK", 1, { repositories: "spared" });
  const minimums = "/api/v2.0/system/policies/minimums";
  for (const rule of [{ ...minimum, versions: "strict" }, minimum]) {
    await call(`PUT ${minimums}`, { body: { retention_rules: [rule] } });
  }
  assert.equal((await call(`GET ${minimums}`)).json.retention_rules[0].versions, "strict");

  const body = await policyOf(api, [ruleOf("always", 0, { tags: "v*" })]);
  const { headers } = await call(`POST ${all}`, { body });
  assert.equal(headers.get("warning"), '299 - "retention: a run would empty ci, old/web"');
  const path = headers.get("location") ?? "";
  await call(`POST ${path}/executions`, { body: { dry_run: true } });
  const { emptied, emptied_repositories } = await ended(api, path);
  assert.deepEqual([emptied, emptied_repositories], [2, ["ci", "old/web"]]);

  const safe = await call(`PUT ${path}`, { body: { rules: [ruleOf("latestVersionK", 1)] } });
  assert.deepEqual([safe.status, safe.headers.get("warning"), safe.text], [200, null, ""]);
});

test("a rule's labels survive Harbor's clients, and a changed label stops the run", async (t) => {
  const { api, push, save, preview, rules } = await openPolicySite(t);
  for (const tag of ["a", "b", "c"]) await push(`library/app:${tag}`, tag);
  const plain = ruleOf("latestPushedK", 1);
  const byTag = ruleOf("always", 0, { tags: "regex:c|d" });
  const labelled = { ...plain, labels: ["prod"] };
  await assert.rejects(save([labelled]), /has no label/);
  const label = { name: "prod", scope: "g" };
  const id = await api("POST", "/labels", label);
  await api("POST", "/projects/library/repositories/app/artifacts/a/labels", { id });
  const labels = async () => (await rules()).map((rule: { labels?: string[] }) => rule.labels);

  const last = (amount: number, id: number) => ({ ...ruleOf("latestPushedK", amount), id });
  await save([{ ...last(50, 1), labels: ["prod"] }, last(5, 2)]);
  await assert.rejects(save([last(100, 1), last(50, 2)]), /may replace/);
  await assert.rejects(
    save([{ ...ruleOf("latestPushedK", 50, { tags: "v*" }), id: 1 }]),
    /may replace/,
  );
  await save([]);

  await save([labelled, plain]);
  await save([plain, plain]);
  assert.deepEqual(await labels(), [["prod"], []]);
  await assert.rejects(save([plain]), /may replace stored rule 1/);
  await save([{ ...plain, id: 1 }]);
  await save([byTag, ruleOf("latestPushedK", 2)]);
  assert.deepEqual(await labels(), [[], ["prod"]]);
  assert.deepEqual(deletedIn(await preview()), ["b"]);

  await api("PUT", `/labels/${id}`, { ...label, name: "live" });
  assert.match(await preview(), /"prod" of retention rule 2 was renamed or deleted/);
  await api("POST", "/labels", label);
  await save(await rules());
  assert.match(await preview(), /now means another label/);
  await save([{ ...labelled, disabled: true }]);
  await save([labelled]);
  assert.deepEqual(deletedIn(await preview()), ["a", "b", "c"]);
  await save([{ ...plain, labels: [] }]);
  assert.deepEqual(await labels(), [undefined]);
});
