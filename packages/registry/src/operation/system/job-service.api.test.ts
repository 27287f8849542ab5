// Jobs over HTTP, as Harbor's portal and scripts use them.

import assert from "node:assert/strict";
import { type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { readEvents } from "../../base/events/log.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { ruleChangedBy } from "../../recovery/journal/events.store.ts";

const gc = "/api/v2.0/system/gc";
const purge = "/api/v2.0/system/purgeaudit";
const service = "/api/v2.0/jobservice";

/** Starts the job, waits for it to finish, and returns its location. */
async function run(api: Api, path: string, parameters: object): Promise<string> {
  const body = { schedule: { type: "Manual" }, parameters };
  const begun = await api.call(`POST ${path}/schedule`, { body });
  assert.equal(begun.status, 201, begun.text);
  const location = begun.headers.get("location") ?? "";
  while ((await api.call(`GET ${location}`)).json.job_status === "Running") {
    await new Promise((resolve) => setTimeout(resolve, 20)); // tidy: real time, as scrypt needs it
  }
  return location;
}

check("a collection is begun, looked at, and tells what it did", async (api) => {
  await pushImage(api.store, repository("library/app"), testImage("untagged"));
  const asked = { delete_untagged: true, dry_run: true, workers: 1 };
  const location = await run(api, gc, asked);
  assert.match(location, /^\/api\/v2\.0\/system\/gc\/\d+$/);
  const { json } = await api.call(`GET ${location}`);
  const { job_name, job_kind, job_status, schedule } = json;
  assert.deepEqual(
    [job_name, job_kind, job_status, schedule.type],
    ["GARBAGE_COLLECTION", "MANUAL", "Success", "Manual"],
  );
  const { delete_untagged, purged_manifests, freed_space } = JSON.parse(json.job_parameters);
  assert.deepEqual([delete_untagged, purged_manifests, freed_space], [true, 1, 14]);
  const log = await api.call(`GET ${location}/log`);
  assert.match(log.text, /would delete untagged library\/app@sha256:/);
  assert.equal(log.headers.get("content-type"), "text/plain; charset=utf-8");
  const { headers, json: history } = await api.call(`GET ${gc}?page=1&page_size=5&sort=-id`);
  assert.deepEqual([headers.get("x-total-count"), history], ["1", [json]]);
  assert.equal((await api.call(`PUT ${location}`)).status, 200);
  for (const request of ["GET", "PUT"]) {
    assert.equal(codeOf(await api.call(`${request} ${gc}/99`)), "404 NOT_FOUND");
  }
  assert.equal(codeOf(await api.call(`GET ${purge}${location.slice(gc.length)}`)), "404 NOT_FOUND");
});

check("recent jobs of all types are listed newest first, and can be filtered", async (api) => {
  await run(api, gc, { dry_run: true });
  await api.call(`PUT ${service}/queues/PURGE_AUDIT_LOG`, { body: { action: "pause" } });
  const parameters = { audit_retention_hour: 1, include_event_types: "other" };
  await api.call(`POST ${purge}/schedule`, { body: { schedule: { type: "Manual" }, parameters } });

  const [pending, finished] = (await api.call(`GET ${service}/jobs`)).json;
  assert.deepEqual(
    [pending.job_type, pending.status, pending.end_time],
    ["PURGE_AUDIT_LOG", "Pending", undefined],
  );
  assert.deepEqual([finished.job_type, finished.status], ["GARBAGE_COLLECTION", "Success"]);
  assert.ok(finished.end_time >= finished.start_time);
  assert.match((await api.call(`GET ${service}/jobs/${finished.id}/log`)).text, /would free/);
  for (const query of ["status=Success", "job_type=garbage_collection", "page=2&page_size=1"]) {
    assert.deepEqual((await api.call(`GET ${service}/jobs?${query}`)).json, [finished], query);
  }
  assert.equal(codeOf(await api.call(`GET ${service}/jobs?status=Done`)), "400 BAD_REQUEST");
});

check("a schedule is set, changed, listed and removed", async ({ call }) => {
  assert.equal((await call(`GET ${gc}/schedule`)).text, "");
  const set = async (method: string, schedule: object) => {
    const body = { schedule, parameters: { delete_untagged: true, workers: 2 } };
    return call(`${method} ${gc}/schedule`, { body });
  };
  assert.equal((await set("POST", { type: "Daily", cron: "0 0 0 * * *" })).status, 201);
  assert.equal((await set("PUT", { type: "Weekly", cron: "0 0 0 * * 0" })).status, 200);
  const { json } = await call(`GET ${gc}/schedule`);
  const { type, cron, next_scheduled_time } = json.schedule;
  assert.deepEqual([type, cron, json.job_kind], ["Weekly", "0 0 0 * * 0", "0 0 0 * * 0"]);
  assert.equal(new Date(next_scheduled_time).getUTCDay(), 0);
  assert.equal(JSON.parse(json.job_parameters).workers, 2);
  const { json: listed } = await call("GET /api/v2.0/schedules");
  assert.equal(listed.length, 1);
  assert.deepEqual([listed[0].vendor_type, listed[0].vendor_id], ["GARBAGE_COLLECTION", -1]);
  for (const cron of ["0 0 * *", "1 0 0 * * *", ""]) {
    assert.equal(codeOf(await set("PUT", { type: "Custom", cron })), "400 BAD_REQUEST");
  }
  assert.equal((await set("PUT", { type: "None" })).status, 200);
  assert.equal((await call(`GET ${gc}/schedule`)).text, "");
});

check("the audit log is purged of what is meant", async (api) => {
  const asked = { audit_retention_hour: 1, include_event_types: "create_artifact,other" };
  const location = await run(api, purge, asked);
  const { json } = await api.call(`GET ${location}`);
  assert.deepEqual([json.job_name, json.job_status], ["PURGE_AUDIT_LOG", "Success"]);
  assert.match((await api.call(`GET ${location}/log`)).text, /purged \d+ events/);
  const wrong = [{}, { ...asked, audit_retention_hour: "x" }, { audit_retention_hour: 240_001 }];
  for (const parameters of wrong) {
    const body = { schedule: { type: "Manual" }, parameters };
    assert.equal(codeOf(await api.call(`POST ${purge}/schedule`, { body })), "400 BAD_REQUEST");
  }
});

check("a schedule without a type changes nothing", async ({ call }) => {
  const parameters = { audit_retention_hour: 1, include_event_types: "create_artifact" };
  const put = (schedule: object) =>
    call(`PUT ${purge}/schedule`, { body: { schedule, parameters } });
  await put({ type: "Daily", cron: "0 0 0 * * *" });
  assert.equal((await put({ cron: "" })).status, 200);
  assert.equal((await call(`GET ${purge}/schedule`)).json.schedule.type, "Daily");
  assert.deepEqual((await call(`GET ${purge}`)).json, []);
});

check("queues are shown, paused and emptied, and so are schedules", async (api) => {
  const { call } = api;
  const act = (queue: string, action: string) =>
    call(`PUT ${service}/queues/${queue}`, { body: { action } });
  const queues = async () => (await call(`GET ${service}/queues`)).json;
  assert.equal((await act("all", "pause")).status, 200);
  assert.deepEqual((await call("GET /api/v2.0/schedules/all/paused")).json, { paused: true });
  const body = { schedule: { type: "Manual" }, parameters: {} };
  const location = (await call(`POST ${gc}/schedule`, { body })).headers.get("location");
  const queue = (await queues()).find(
    ({ job_type }: { job_type: string }) => job_type === "GARBAGE_COLLECTION",
  );
  assert.deepEqual([queue.count, queue.paused], [1, true]);
  const stopped = await call(`PUT ${service}/jobs/1`);
  assert.equal(stopped.headers.get("x-job-status"), "Pending");
  assert.equal((await call(`GET ${location}`)).json.job_status, "Stopped");
  const next = (await call(`POST ${gc}/schedule`, { body })).headers.get("location");
  assert.equal((await act("garbage_collection", "stop")).status, 200);
  assert.equal((await call(`GET ${next}`)).json.job_status, "Stopped");
  assert.equal((await act("all", "resume")).status, 200);
  for (const { count, paused } of await queues()) assert.deepEqual([count, paused], [0, false]);
  assert.equal(codeOf(await act("none", "stop")), "404 NOT_FOUND");
  assert.equal(codeOf(await act("all", "dance")), "400 BAD_REQUEST");
});

check("who asks is told of in the audit log", async ({ call, store, env }) => {
  const schedule = { type: "Daily", cron: "0 0 0 * * *" };
  for (const { type, cron } of [
    schedule,
    { ...schedule, type: "None" },
    { ...schedule, type: "Manual" },
  ]) {
    await call(`POST ${gc}/schedule`, { body: { schedule: { type, cron } } });
  }
  const stop = new AbortController();
  const sequencing = runLoops(
    env,
    [createSequencer(env, { store }, { owner: "test" })],
    stop.signal,
  );
  const path = "/api/v2.0/auditlog-exts?q=resource=GARBAGE_COLLECTION";
  while ((await call(`GET ${path}`)).json.length < 3) {
    await new Promise((resolve) => setTimeout(resolve, 20)); // tidy: real time, as scrypt needs it
  }
  const told = (await call(`GET ${path}`)).json.map(
    (event: { username: string; operation: string; resource_type: string }) =>
      `${event.username} ${event.operation} ${event.resource_type}`,
  );
  assert.deepEqual(told, ["admin create job", "admin delete schedule", "admin create schedule"]);
  stop.abort();
  await sequencing;
});

check("a queue that is full takes no more", async ({ call }) => {
  assert.equal(
    (await call(`PUT ${service}/queues/all`, { body: { action: "pause" } })).status,
    200,
  );
  const ask = () => call(`POST ${gc}/schedule`, { body: { schedule: { type: "Manual" } } });
  for (let count = 0; count < 100; count += 1) assert.equal((await ask()).status, 201);
  assert.equal(codeOf(await ask()), "429 TOO_MANY_REQUEST");
});

check("the workers of this process are shown, and a job's log by its number", async (api) => {
  const { call } = api;
  const [pool] = (await call(`GET ${service}/pools`)).json;
  assert.deepEqual([pool.worker_pool_id, pool.pid], ["test", process.pid]);
  for (const name of ["test", "all"]) {
    const { json } = await call(`GET ${service}/pools/${name}/workers`);
    assert.equal(json.length, pool.concurrency);
  }
  assert.equal(codeOf(await call(`GET ${service}/pools/none/workers`)), "404 NOT_FOUND");
  await run(api, gc, {});
  assert.match((await call(`GET ${service}/jobs/1/log`)).text, /freed 0 bytes/);
  assert.equal(codeOf(await call(`GET ${service}/jobs/x/log`)), "404 NOT_FOUND");
  assert.equal((await call(`PUT ${service}/jobs/all`)).status, 200);
  const statusOf = async (job: number) =>
    (await call(`PUT ${service}/jobs/${job}`)).headers.get("x-job-status");
  assert.deepEqual([await statusOf(1), await statusOf(99)], ["Success", null]);
});

check("who is no administrator may none of it", async ({ call, addUser }) => {
  const guest = await addUser("guest", "projectAdmin");
  for (const path of [gc, `${gc}/schedule`, purge, `${service}/queues`, "/api/v2.0/schedules"]) {
    assert.equal(codeOf(await call(`GET ${path}`, guest)), "403 FORBIDDEN");
  }
  const body = { schedule: { type: "Manual" } };
  assert.equal(codeOf(await call(`POST ${gc}/schedule`, { ...guest, body })), "403 FORBIDDEN");
  assert.equal((await call("GET /api/v2.0/schedules/all/paused", guest)).status, 200);
});

check("the journal counts a stop and a pause as changes that must not be lost", async (api) => {
  const { call, env, store } = api;
  await call(`PUT ${service}/queues/GARBAGE_COLLECTION`, { body: { action: "pause" } });
  await call(`POST ${gc}/schedule`, { body: { schedule: { type: "Manual" }, parameters: {} } });
  await call(`PUT ${service}/jobs/1`);
  const stop = new AbortController();
  const sequencer = createSequencer(env, { store }, { owner: "test" });
  const sequencing = runLoops(env, [sequencer], stop.signal);
  const readChanges = async () => {
    const { events } = await withSnapshot(store, (at) => readEvents(at, { after: 0, limit: 100 }));
    return events.flatMap((event) =>
      event.type === "managed" && event.resource === "job" ? [ruleChangedBy(event)] : [],
    );
  };
  while ((await readChanges()).length < 3) await call(`GET ${service}/queues`);
  stop.abort();
  await sequencing;
  assert.deepEqual(await readChanges(), ["job", null, "job"]);
});
