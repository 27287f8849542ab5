// Webhooks on whole registries. Every management response is checked against Harbor's Swagger file.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { createHmac } from "node:crypto";
import test, { type TestContext } from "node:test";
import { answerFaults } from "../../access/api/testing/answer-faults.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { readEvents } from "../../base/events/log.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { purgeEventsBefore } from "../../base/events/purge.ts";
import { featurePrefix, under } from "../../base/meta/keys.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { digestOf, repository } from "../../base/meta/testing/meta-world.ts";
import { projectRecords } from "../../base/settings/projects/tables.store.ts";
import { changeBackupSchedule } from "../../recovery/backup/schedule.store.ts";
import { replicationPolicies } from "../../remote/replication/policies/policies.store.ts";
import { openPeer, openSite, runPolicy, until } from "../../remote/replication/testing/sites.ts";
import { payloadOf } from "./payloads.ts";
import { listPolicies, webhookPolicies } from "./policies.store.ts";
import { activeQueues, queueProgress, queueTails } from "./queues.store.ts";
import { announceExpiries } from "./robot-expiry.job.ts";
import { startReceiver } from "./testing/receiver.ts";

const base = "/projects/team/webhook";
const first = `${base}/policies/1`;
const damaged = Buffer.from("{");

async function start(t: TestContext) {
  const site = await openSite(t);
  await site.api("POST", "/projects", { project_name: "team" });
  async function call(what: string, status: number, body?: object): Promise<string> {
    const [method = "", path = ""] = what.split(" ");
    const url = `/api/v2.0${path}`;
    const json = { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    const response = await fetch(site.url + url, { method, ...(body && json) });
    const text = await response.text();
    equal(response.status, status, `${what}: ${text}`);
    deepEqual(answerFaults({ method, url, text, status, headers: response.headers }), []);
    return text;
  }
  const get = async (path: string) => JSON.parse(await call(`GET ${path}`, 200));
  const untilBacklog = (count: number) =>
    until(async () => (await get(first)).targets[0].backlog === count);
  return { site, call, get, untilBacklog };
}

function policy(targets: readonly object[], event_types = ["PUSH_ARTIFACT"]) {
  const typed = targets.map((target) => ({ type: "http", ...target }));
  return { name: "ci", enabled: true, event_types, targets: typed };
}

test("a push is sent in Harbor's three formats, with secrets that are never shown", async (t) => {
  const { site, call, get } = await start(t);
  const { url, received } = await startReceiver(t);
  const plain = { address: `${url}/plain`, auth_header: "Bearer t0ken", secret: "s3cret" };
  const cloud = { address: `${url}/cloud`, payload_format: "CloudEvents" };
  const body = policy([plain, cloud, { type: "slack", address: `${url}/slack` }]);
  await call(`POST ${base}/policies`, 201, body);
  await call(`POST ${base}/policies`, 409, body);
  for (const [wrong, message] of [
    [{ address: "ftp://ci.example" }, /http:\/\/ or https:\/\//],
    [{ address: "https://a:b@ci.example" }, /use auth_header/],
    [{ address: url, auth_header: "a\r\nb: c" }, /one line/],
    [{ address: url, type: "slack", payload_format: "Default" }, /no payload_format/],
    [{ address: "http://[::1]:1" }, /SAMPAN_WEBHOOK_ALLOW/],
  ] as const) {
    match(await call(`PUT ${first}`, 400, policy([wrong])), message);
  }
  match(await call(`PUT ${first}`, 400, policy([plain], ["PUSH"])), /use PUSH_ARTIFACT/);
  await call("GET /projects/library/webhook/policies/1", 404);
  // A client that sends back what it has read keeps the secrets.
  await call(`PUT ${first}`, 200, await get(first));
  const stored = await withSnapshot(site.store, (reader) => listPolicies(reader, null));
  doesNotMatch(JSON.stringify([stored, await get(`${base}/policies`)]), /t0ken|s3cret/);

  await site.push("library/other:v0", "other");
  const { digest } = await site.push("team/tools/app:v1", "one");
  await until(async () => (await get(`${first}/executions?q=status=Success`)).length === 3);
  const [toCloud, toPlain, toSlack] = received.toSorted((a, b) => a.path.localeCompare(b.path));
  ok(toCloud && toPlain && toSlack && received.length === 3);
  const payload = JSON.parse(toPlain.body);
  const { occur_at } = payload;
  const { date_created } = payload.event_data.repository;
  ok(date_created <= occur_at && occur_at <= site.env.clock.now() / 1_000);
  const names = { name: "tools/app", namespace: "team", repo_full_name: "team/tools/app" };
  const event_data = {
    resources: [{ digest, tag: "v1", resource_url: `${new URL(site.url).host}/team/tools/app:v1` }],
    repository: { date_created, ...names, repo_type: "private" },
  };
  deepEqual(payload, { type: "PUSH_ARTIFACT", occur_at, operator: "admin", event_data });
  equal(toPlain.headers.authorization, "Bearer t0ken");
  const signature = createHmac("sha256", "s3cret").update(toPlain.body).digest("hex");
  equal(toPlain.headers["x-sampan-signature-256"], `sha256=${signature}`);
  equal(toCloud.headers["content-type"], "application/cloudevents+json");
  deepEqual(JSON.parse(toCloud.body), {
    specversion: "1.0",
    id: toCloud.headers["x-sampan-delivery"],
    requestid: toCloud.headers["x-sampan-delivery"],
    source: `/projects/${stored[0]?.projectId}/webhook/policies/1`,
    type: "harbor.artifact.pushed",
    datacontenttype: "application/json",
    time: new Date(occur_at * 1_000).toISOString().replace(".000", ""),
    operator: "admin",
    data: event_data,
  });
  equal(JSON.parse(toSlack.body).blocks[1].text.text, "*event_type:* PUSH_ARTIFACT");

  const jobs = await get(`${base}/jobs?policy_id=1&status=Success,Error&sort=id`);
  deepEqual([jobs.length, jobs[0].job_detail, jobs[2].notify_type], [3, toPlain.body, "slack"]);
  deepEqual(await get(`${base}/jobs?policy_id=1&status=Error`), []);
  equal((await get(`${first}/executions/1/tasks`))[0].run_count, 1);
  match(await call(`GET ${first}/executions/1/tasks/1/log`, 200), /attempt 1: .* status 200\n$/);
  ok((await get(`${base}/lasttrigger`))[0].last_trigger_time);
  equal((await get(`${base}/events`)).event_type.length, 11);

  await call(`POST ${first}/executions/1/redeliver`, 201);
  equal((await until(() => received[3])).body, toPlain.body);
  const logged = await until(async () => (await get("/auditlog-exts?q=operation=redeliver"))[0]);
  deepEqual([logged.resource_type, logged.details], ["webhook-policy", "delivery 1"]);
  await call(`PUT ${first}`, 200, policy([{ address: `${url}/elsewhere` }]));
  const [{ has_auth_header, has_secret }] = (await get(first)).targets;
  deepEqual([has_auth_header, has_secret], [false, false]);
});

test("two registries send a backlog in order, after a purge of the log and a new address", async (t) => {
  const { site, call, get, untilBacklog } = await start(t);
  site.startProcess("second");
  const down = await startReceiver(t, (response) => response.writeHead(503).end("private"));
  const live = await startReceiver(t);
  const fixed = await startReceiver(t);
  const tagsAt = ({ payloads }: typeof live) =>
    payloads().map(({ event_data }) => event_data.resources[0].tag);
  await call(`POST ${base}/policies`, 201, policy([{ address: down.url }, { address: live.url }]));
  const tags = Array.from({ length: 25 }, (_, n) => `v${n}`);
  for (const tag of tags) await site.push(`team/app:${tag}`, "same");
  await until(() => live.received.length >= tags.length);
  deepEqual(tagsAt(live), tags);
  const error = await until(async () => (await get(first)).targets[0].last_error);
  equal(error, "the target answered with status 503");
  deepEqual([...new Set(tagsAt(down))], ["v0"]);

  const purge = { beforeMs: Number.MAX_SAFE_INTEGER, isMeant: () => true, dryRun: false };
  ok((await purgeEventsBefore(site.env, site.store, purge, t.signal)).purged > tags.length);
  await call(`POST ${first}/executions/3/redeliver`, 412);
  await call(`POST ${first}/executions/3/stop`, 200);
  const skipped = await until(async () => (await get("/auditlog-exts?q=operation=skip"))[0]);
  equal(skipped.details, "delivery 3");
  await call(`PUT ${first}`, 200, policy([{ address: fixed.url }, { address: live.url }]));
  await untilBacklog(0);
  deepEqual(tagsAt(fixed), tags.toSpliced(1, 1));

  await call("DELETE /projects/team/repositories/app", 200);
  await call("DELETE /projects/team", 200);
  const all = under(featurePrefix("webhooks", 1).slice(0, -1));
  await until(async () => {
    return (await withSnapshot(site.store, (at) => at.scan(all, { limit: 1 }))).length === 0;
  });
});

test("replications, deletions and quotas are reported with Harbor's fields", async (t) => {
  const { site, call, get } = await start(t);
  const peer = await openPeer(t);
  const { url, payloads } = await startReceiver(t);
  const types = ["REPLICATION", "DELETE_ARTIFACT", "QUOTA_WARNING"];
  await call(`POST ${base}/policies`, 201, policy([{ address: url }], types));
  const [quota] = await get("/quotas?sort=-id");
  await call(`PUT /quotas/${quota.id}`, 200, { hard: { storage: 10_000 } });
  const { digest } = await site.push("team/app:v1", "x".repeat(9_000));
  const linked = await site.link(peer, { trigger: { type: "manual" }, destNamespace: "library" });
  const execution = await runPolicy(site, linked.id);
  await site.remove("team/app", digest);
  await until(() => payloads().length === 3);
  const [warned, replicated, deleted] = payloads();
  deepEqual(warned.event_data.resources, [{ digest, tag: "v1" }]);
  equal(warned.event_data.repository.repo_full_name, "team/app");
  match(warned.event_data.custom_attributes.Details, /of 10000 bytes/);
  const name_tag = "app [1 item(s) in total]";
  deepEqual(replicated.event_data.replication, {
    harbor_hostname: "127.0.0.1",
    job_status: "Success",
    artifact_type: "image",
    override_mode: true,
    trigger_type: "MANUAL",
    policy_creator: "admin",
    execution_timestamp: Math.floor((execution?.startMs ?? 0) / 1_000),
    src_resource: { registry_type: "harbor", endpoint: site.url, namespace: "team" },
    dest_resource: {
      registry_name: "policy-1",
      registry_type: "docker-registry",
      endpoint: peer.url,
      namespace: "library",
    },
    successful_artifact: [{ type: "image", status: "Success", name_tag, references: ["v1"] }],
    execution_id: execution?.id,
    task_id: 1,
  });
  deepEqual([deleted.type, deleted.event_data.resources[0].digest], ["DELETE_ARTIFACT", digest]);

  // A damaged replication policy only removes its fields from the payload.
  await site.store.transact(async (at) => at.put(replicationPolicies.key(linked.id), damaged));
  const reduced = await withSnapshot(site.store, async (reader) => {
    const { events } = await readEvents(reader, { after: 0, limit: 100 });
    const event = events.find(({ type }) => type === "replication.finished");
    ok(event);
    return payloadOf(reader, event, { type: "REPLICATION", project: null, origin: site.url });
  });
  match(JSON.stringify(reduced), /"job_status":"Success"/);
  doesNotMatch(JSON.stringify(reduced), /policy_creator/);
});

for (const [name, keyOf, isServed] of [
  ["policy", (projectId: number) => webhookPolicies.key({ projectId, id: 1 }), false],
  ["end of a queue", () => queueTails.key(1), true],
  ["progress", () => queueProgress.key(1), true],
  ["progress of a queue without new events", () => queueProgress.key(9), true],
  ["record of pending work", () => activeQueues.key(9), true],
] as const) {
  test(`a damaged ${name} delays no other webhook`, async (t) => {
    const { site, call, get } = await start(t);
    const [one, other] = [await startReceiver(t), await startReceiver(t)];
    await call(`POST ${base}/policies`, 201, policy([{ address: one.url }]));
    await call(`POST ${base}/policies`, 201, { ...policy([{ address: other.url }]), name: "b" });
    const projectId: number = (await get(first)).project_id;
    await site.store.transact(async (at) => {
      activeQueues.put(at, 9, { policy: { projectId, id: 1 }, targetId: 9 });
      at.put(keyOf(projectId), damaged);
    });
    await site.push("team/app:v1", "one");
    await until(() => other.received.length === 1 && one.received.length === Number(isServed));
  });
}

test("a damaged project delays no webhook of another project", async (t) => {
  const { site, call } = await start(t);
  const receiver = await startReceiver(t);
  await call(`POST ${base}/policies`, 201, policy([{ address: receiver.url }]));
  await site.store.transact(async (at) => {
    at.put(projectRecords.key("other" as ProjectName), damaged);
    const outbox = createOutbox(at, { actor: "tester", occurredMs: Date.now() });
    const artifact = { repository: repository("other/app"), digest: digestOf("a"), mediaType: "" };
    outbox.add({ type: "artifact.pushed", ...artifact, tags: [] });
  });
  await site.push("team/app:v1", "one");
  await until(() => receiver.received.length === 1);
});

test("expiries are announced once, and only the system hears of its robots and backups", async (t) => {
  const { site, call, get } = await start(t);
  const [slack, teams] = [await startReceiver(t), await startReceiver(t)];
  const permissions = [
    {
      kind: "project",
      namespace: "team",
      repositories: ["app"],
      access: [{ resource: "repository", action: "pull" }],
    },
  ];
  for (const [name, level, duration] of [
    ["ci", "project", 3],
    ["ops", "system", 3],
    ["late", "project", 30],
  ]) {
    await call("POST /robots", 201, { name, level, duration, permissions });
  }
  const announce = () => announceExpiries(site.store, site.env.clock.now());
  await announce();
  const events = ["ROBOT_EXPIRING", "PUSH_ARTIFACT"];
  const all = policy([{ type: "teams", address: teams.url }], [...events, "BACKUP_FAILED"]);
  const target = { type: "slack", address: slack.url };
  match(await call(`POST ${base}/policies`, 400, all), /only a webhook of the system/);
  await call(
    `POST ${base}/policies`,
    201,
    policy([{ ...target, payload_format: "Message" }], events),
  );
  // Harbor's clients omit the format of a Slack target.
  await call(`PUT ${first}`, 200, policy([target], events));
  await call("POST /system/webhook/policies", 201, all);
  await call(`GET ${base}/policies/2`, 404);

  await Promise.all([announce(), announce()]);
  await announce();
  await call("PUT /robots/1", 200, { ...(await get("/robots/1")), duration: 4 });
  await announce();
  for (const failures of [1, 1, 2]) {
    const state = { createdMs: 1, succeededMs: null, failedMs: 1, lease: null, error: "disk full" };
    await changeBackupSchedule(site.store, "/backups", () => ({ ...state, failures }));
  }
  const { digest } = await site.push("team/app:v1", "one");
  await until(() =>
    [slack, teams].every(({ received }) => received.at(-1)?.body.includes("pushed")),
  );
  const short = (text: string) =>
    text.replace(/^The robot account (\S+) expires on .* UTC\.$/, "$1");
  const pushed = "admin pushed team/app:v1.";
  deepEqual(
    slack.payloads().map(({ text }) => short(text)),
    ["team+ci", "team+ci", pushed],
  );
  const cards = teams.payloads().map(({ attachments }) => attachments[0].content);
  deepEqual(
    cards.map(({ body }) => short(body[0].inlines[0].text)),
    ["team+ci", "ops", "team+ci", "The backup to /backups failed: disk full.", pushed],
  );
  equal(cards.at(-1).actions[0].url, `${site.url}/projects/team/artifacts/app@${digest}`);
});
