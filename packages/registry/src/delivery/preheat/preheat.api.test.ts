// Preheat instances and policies on a whole registry.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import type { Digest } from "@sampan/oci/model";
import { buildModel } from "@sampan/oci/testing";
import { listExecutions } from "../../base/jobs/executions.ts";
import { jobSchedules } from "../../base/jobs/records.store.ts";
import { beginScheduled, listSchedules } from "../../base/jobs/schedules.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { attachCopy } from "../../content/lazy-pull/testing/attach-copy.ts";
import { listPolicies, preheatJob, preheatPolicies, scheduleJob } from "./records.store.ts";
import { instances, policies, startWorld } from "./testing/preheat-world.ts";

test("an instance keeps its credential secret, and only for its own endpoint", async (t) => {
  const { call, get, instance, policy } = await startWorld(t);
  equal((await get("/api/v2.0/p2p/preheat/providers")).length, 2);
  doesNotMatch((await call(`GET ${instances}`, 200)).text, /s3cret/);
  equal((await get(`${instances}?q=name=~fl`)).length, 1);
  await call(`POST ${instances}`, 409, { ...instance, name: "twin" });
  await call(`POST ${instances}`, 400, { ...instance, name: "a b" });
  await call(`POST ${instances}/ping`, 200, instance);
  const wrong = await call(`POST ${instances}/ping`, 400, { ...instance, auth_mode: "NONE" });
  match(wrong.text, /returned 401; check the instance's credential/);

  const stored = await get(`${instances}/fly`);
  await call(`PUT ${instances}/fly`, 200, { ...stored, default: true });
  await call(`POST ${instances}/ping`, 200, { id: stored.id });
  const moved = { ...stored, endpoint: `${stored.endpoint}/other` };
  match((await call(`PUT ${instances}/fly`, 400, moved)).text, /required if the endpoint changes/);
  deepEqual(await get("/api/v2.0/projects/team/preheat/providers"), [
    { id: 1, provider: "sampan sampan", enabled: false, default: false },
    { id: 2, provider: "dragonfly fly", enabled: true, default: true },
  ]);

  await call(`DELETE ${instances}/sampan`, 403);
  await call(`POST ${policies}`, 201, policy("all"));
  await call(`DELETE ${instances}/fly`, 412);
  await call(`PUT ${policies}/all`, 200, { ...policy("all"), provider_id: 1 });
  match((await call(`POST ${policies}/all`, 400, {})).text, /runs no supernode/);
  await call(`DELETE ${instances}/fly`, 200);
  await call(`GET ${instances}/fly`, 404);
});

test("a policy with invalid settings is rejected with the reason", async (t) => {
  const { call, policy } = await startWorld(t);
  const cases: [object, RegExp][] = [
    [{ filters: "{" }, /filters must be a JSON list/],
    [{ filters: '[{"type":"size","value":"1"}]' }, /repository, tag or label/],
    [policy("p", { tag: "{a" }), /invalid tag filter/],
    [policy("p", { tag: "^v.*" }), /is a regular expression/],
    [policy("p", { repository: "team/app" }), /patterns omit the project/],
    [{ trigger: "null" }, /trigger must be/],
    [policy("p", { trigger: "scheduled", cron: "soon" }), /cron/],
    [policy("p", { scope: "world" }), /scope must be/],
    [{ extra_attrs: '{"models":"yes"}' }, /models must be true or false/],
    [policy("p", { zone: "eu" }), /only the built-in instance/],
    [{ provider_id: 2 ** 40 }, /is not a preheat instance/],
  ];
  for (const [change, reason] of cases) {
    match((await call(`POST ${policies}`, 400, { ...policy("p"), ...change })).text, reason);
  }
  await call(`POST ${policies}`, 201, policy("p"));
  await call(`POST ${policies}`, 409, policy("p"));
});

test("a policy selects a model only if it is set to", async (t) => {
  const { call, push, policy, ended } = await startWorld(t);
  await push("team/app", "v1");
  const { manifest, config, layers } = buildModel("modelpack");
  for (const { digest, bytes } of [config, ...layers]) {
    await call(`POST /v2/team/llm/blobs/uploads/?digest=${digest}`, 201, bytes);
  }
  await call("PUT /v2/team/llm/manifests/v1", 201, manifest.bytes);
  for (const models of [false, true]) {
    await call(`POST ${policies}`, 201, policy(`${models}`, { models }));
    const { location } = await call(`POST ${policies}/${models}`, 201, {});
    equal((await ended(location)).metrics.task_count, models ? 2 : 1);
  }
});

test("a run sends the selected images to Dragonfly with a token for one repository", async (t) => {
  const { call, get, push, policy, ended, provider, origin } = await startWorld(t);
  const digest = await push("team/app", "v1");
  await push("team/app", "dev");
  await push("team/db", "v1");
  const settings = { repository: "app", tag: "v*", scope: "all_peers", clusterIds: [3] };
  await call(`POST ${policies}`, 201, policy("apps", settings));
  const { location } = await call(`POST ${policies}/apps`, 201, {});
  const { status, trigger, metrics } = await ended(location);
  deepEqual([status, trigger, metrics.task_count], ["Success", "manual", 1]);
  const [task] = await get(`${location}/tasks`);
  deepEqual(task.extra_attrs, { artifact: "team/app:v1", digest, kind: "image" });
  match((await call(`GET ${location}/tasks/${task.id}/logs`, 200)).text, /waiting for job 7/);
  await call(`GET ${location}/tasks/${task.id + 1}/logs`, 404);

  const request = provider.posts[0]?.json;
  const { headers } = request.args;
  const url = `${origin}/v2/team/app/manifests/${digest}`;
  const args = { type: "image", url, headers, scope: "all_peers" };
  deepEqual(request, { type: "preheat", args, scheduler_cluster_ids: [3] });
  const token: string = headers.Authorization;
  await call(`GET /v2/team/app/manifests/${digest}`, 200, undefined, token);
  await call("GET /v2/team/db/manifests/v1", 401, undefined, token);
  await call("DELETE /v2/team/app/manifests/v1", 401, undefined, token);

  provider.job.state = "FAILURE";
  provider.job.result = { job_states: [{ error: "no seed peer accepts s3cret" }] };
  const failed = await ended((await call(`POST ${policies}/apps`, 201, {})).location);
  equal(failed.status_message, "preheat instance fly: no seed peer accepts ***");

  await call(`POST ${policies}`, 201, policy("none", { tag: "none" }));
  await call(`GET ${location.replace("/apps/", "/none/")}`, 404);
  const empty = await ended((await call(`POST ${policies}/none`, 201, {})).location);
  deepEqual([empty.status, empty.status_message], ["Success", "no image matches the filters"]);

  await call("PUT /api/v2.0/projects/team", 200, { metadata: { prevent_vul: "true" } });
  await call(`GET /v2/team/app/manifests/${digest}`, 412, undefined, token);
});

test("an image that a pull policy refuses is not sent, whatever the trigger", async (t) => {
  const { call, get, push, policy, ended, until, provider } = await startWorld(t);
  await call("PUT /api/v2.0/projects/team", 200, { metadata: { prevent_vul: "true" } });
  await call(`POST ${policies}`, 201, policy("all", { trigger: "event_based" }));
  await push("team/app", "v1");
  await until(async () => {
    const [execution] = await get(`${policies}/all/executions`);
    const [task] = execution ? await get(`${policies}/all/executions/${execution.id}/tasks`) : [];
    return task?.status === "Pending" && /has not been scanned/.test(task.status_message);
  });
  const manual = await ended((await call(`POST ${policies}/all`, 201, {})).location);
  match(manual.status_message, /^skipped team\/app:v1: .*has not been scanned/);
  deepEqual(provider.posts, []);
});

test("adding a label sends the image to Kraken", async (t) => {
  const { call, push, policy, until, provider, instance } = await startWorld(t);
  await call(`PUT ${instances}/fly`, 200, { ...instance, vendor: "kraken" });
  await call(`POST ${policies}`, 201, policy("hot", { trigger: "event_based", label: "hot" }));
  await push("team/app", "cold");
  const digest = await push("team/app", "v1");
  const { location } = await call("POST /api/v2.0/labels", 201, { name: "hot", scope: "g" });
  const id = Number(location.split("/").at(-1));
  await call("POST /api/v2.0/projects/team/repositories/app/artifacts/v1/labels", 200, { id });
  await until(() => provider.posts.length > 0);
  const sent = provider.posts.map(({ url, json }) => {
    const { Repository, Tag, Digest } = json.Events[0].Target;
    return [url, Repository, Tag, Digest];
  });
  deepEqual(sent, [["/registry/notifications", "team/app", "v1", digest]]);
});

test("a scheduled run can be stopped, and deleting the project removes everything", async (t) => {
  const { call, get, push, policy, ended, until, provider, store } = await startWorld(t);
  provider.job.state = "PENDING";
  await push("team/app", "v1");
  await call(`POST ${policies}`, 201, policy("p", { trigger: "scheduled", cron: "0 0 0 1 1 *" }));
  const schedules = async () =>
    (await withSnapshot(store, listSchedules)).filter(({ kind }) => kind === scheduleJob);
  const [schedule] = await schedules();
  ok(schedule);
  // This makes the schedule due now.
  const due = { ...schedule, nextMs: 0 };
  await runTransaction(store, async (at) => ({
    ok: true,
    value: jobSchedules.put(at, due.vendor, due),
  }));
  ok((await beginScheduled(store, schedule.vendor, Date.now())).ok);
  await until(() => provider.posts.length > 0);
  const [{ id, trigger }] = await get(`${policies}/p/executions?q=status=Running`);
  equal(trigger, "scheduled");
  await call(`POST ${policies}/p`, 400, {});
  await call(`DELETE ${policies}/p`, 412);
  await call(`PATCH ${policies}/p/executions/${id}`, 200, { status: "Stopped" });
  equal((await ended(`${policies}/p/executions/${id}`)).status, "Stopped");

  await call("DELETE /api/v2.0/projects/team/repositories/app", 200);
  await call("DELETE /api/v2.0/projects/team", 200);
  const history = () => withSnapshot(store, (at) => listExecutions(at, { type: preheatJob }));
  await until(async () => (await history()).length === 0);
  deepEqual(await withSnapshot(store, (reader) => listPolicies(reader, null)), []);
  deepEqual(await schedules(), []);
});

test("a policy whose filter matches only TAG-esgz preheats the copy when it is made", async (t) => {
  const { store, call, push, policy, provider, until } = await startWorld(t);
  await call(`POST ${policies}`, 201, policy("lazy", { tag: "*-esgz", trigger: "event_based" }));
  const digest = (await push("team/app", "v1")) as Digest;
  const copy = await attachCopy(store, "team/app", { digest });
  await until(() => provider.posts.length > 0);
  match(
    JSON.stringify(provider.posts[0]?.json),
    new RegExp(`manifests/(?:v1-esgz|${copy.digest})`),
  );
});

test("a damaged policy delays only itself, and misses no push", async (t) => {
  const { store, call, push, policy, provider, until } = await startWorld(t);
  for (const name of ["damaged", "sound"]) {
    await call(`POST ${policies}`, 201, policy(name, { trigger: "event_based" }));
  }
  const [first] = await withSnapshot(store, (reader) => listPolicies(reader, null));
  ok(first);
  await store.transact(async (at) => at.put(preheatPolicies.key(first), Buffer.from("{")));
  await push("team/app", "v1");
  await until(() => provider.posts.length === 1);
  await store.transact(async (at) => preheatPolicies.put(at, first, first));
  await until(() => provider.posts.length === 2);
});

test("neither a policy nor a request preheats a blocked image", async (t) => {
  const { call, push, policy, ended, provider } = await startWorld(t);
  await push("team/app", "v1");
  const good = await push("team/app", "v2");
  await call("POST /api/v2.0/system/blocks", 201, { image: "team/app:v1", reason: "malware" });
  await call(`POST ${policies}`, 201, policy("all"));
  await ended((await call(`POST ${policies}/all`, 201, {})).location);
  deepEqual(
    provider.posts.map(({ json }) => json.args.url.split("/").at(-1)),
    [good],
  );
  const image = { repository: "team/app", tag: "v1" };
  match((await call("POST /api/v2.0/system/p2p/preheats", 412, image)).text, /is blocked/);
});
