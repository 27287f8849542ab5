// Manual and scheduled executions between two registries.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { buildModel, testModelFormats } from "@sampan/oci/testing";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { readEvents } from "../../../base/events/log.ts";
import { jobSchedules } from "../../../base/jobs/records.store.ts";
import { beginScheduled } from "../../../base/jobs/schedules.ts";
import { featurePrefix, under } from "../../../base/meta/keys.ts";
import { encodeJson } from "../../../base/meta/record-bytes.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { findProject } from "../../../base/settings/projects/projects.store.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { apiEvent } from "../../../operation/audit/event.api.ts";
import { findPolicy, replicationPolicies } from "../policies/policies.store.ts";
import {
  by,
  ended,
  openPeer,
  openSite,
  runPolicy,
  type Site,
  startPolicy,
  until,
} from "../testing/sites.ts";
import { executionsRetained } from "./history.ts";

const trigger = { type: "manual" } as const;

/** Waits for `count` entries about executions. */
function auditedResults({ store }: Site, count: number): Promise<string[]> {
  return until(async () => {
    const { events } = await withSnapshot(store, (at) => readEvents(at, { after: 0, limit: 100 }));
    const entries = events.map(apiEvent).filter(({ details }) => details?.includes("execution"));
    const lines = entries.map(
      (each) => `${each.operation} ${each.operation_result} ${each.details}`,
    );
    return lines.length >= count ? lines.sort() : null;
  });
}

test("the filter model selects every format, and image selects what it always did", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const tags = ["image", ...testModelFormats];
  for (const [site, name] of [
    [a, "library/push"],
    [b, "library/pull"],
  ] as const) {
    await site.push(`${name}:image`, "layer");
    for (const format of testModelFormats)
      await site.pushModel(`${name}:${format}`, buildModel(format));
  }
  for (const [direction, target] of [
    ["push", b],
    ["pull", a],
  ] as const) {
    for (const [value, expected] of [
      ["image", ["image", "ollama"]],
      ["model", testModelFormats],
    ] as const) {
      const filters = [
        { type: "name", value: `library/${direction}` },
        { type: "resource", value },
      ] as const;
      const destination = { destNamespace: `library/${value}`, destNamespaceReplaceCount: 1 };
      // The config of the Ollama model says linux/amd64.
      const platforms = ["linux/arm64"];
      const { id } = await a.link(b, { trigger, direction, filters, platforms, ...destination });
      assert.equal((await runPolicy(a, id)).status, "Succeed");
      const digests = await Promise.all(
        tags.map((tag) => target.digestOf(`library/${value}/${direction}`, tag)),
      );
      assert.deepEqual(
        tags.filter((_, index) => digests[index] !== null),
        expected,
      );
      const stored = await withSnapshot(a.store, (at) => findPolicy(at, id));
      const guard = { type: "name", value: "-", isGuard: true };
      const guarded = encodeJson(2, { ...stored, filters: [...filters, guard] });
      assert.deepEqual(replicationPolicies.decode(guarded).filters, filters);
    }
  }
});

test("a run copies what the filters select, as its dry run predicts", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const image = await a.push("library/team/app:v1", "one");
  const signature = await a.push("library/team/app", "signature", { subject: image });
  await a.push("library/team/app:dev", "two");
  await a.push("library/team/app:v-chart", "three", { artifactType: "application/x-chart" });
  await a.push("library/other:v1", "four");
  const { id } = await a.link(b, {
    trigger,
    destNamespace: "library/mirror",
    destNamespaceReplaceCount: 1,
    filters: [
      { type: "name", value: "library/team/**" },
      { type: "tag", value: "v*", decoration: "matches" },
      { type: "resource", value: "image" },
    ],
  });
  const copy = "library/mirror/team/app";
  const dry = await a.replication.dryRun(id);
  assert.ok(dry.ok);
  const predicted = dry.value.items.map((item) => [
    item.action,
    item.destinationRepository,
    item.reference,
  ]);
  assert.deepEqual(predicted, [["copy", copy, "v1"]]);
  assert.equal(await b.digestOf(copy, "v1"), null);

  const execution = await runPolicy(a, id);
  assert.deepEqual([execution.status, execution.total, execution.succeed], ["Succeed", 1, 1]);
  assert.equal(await b.digestOf(copy, "v1"), image.digest);
  assert.equal(await b.digestOf(copy, signature.digest), signature.digest);
  assert.equal(await b.digestOf(copy, "dev"), null);
  assert.equal(await b.digestOf(copy, "v-chart"), null);
  assert.match((await a.replication.readLog(execution.id, 1)) ?? "", /app:v1: copied sha256:/);
  const again = await a.replication.dryRun(id);
  assert.deepEqual(again, { ok: true, value: { items: [], upToDate: 1, isTruncated: false } });
});

test("a run pulls into a new project, and replaces a newer tag only with override", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const theirs = await b.push("library/app:v1", "theirs");
  const policy = await a.link(b, {
    trigger,
    direction: "pull",
    destNamespace: "new",
    override: false,
  });
  assert.equal((await runPolicy(a, policy.id)).status, "Succeed");
  assert.equal(await a.digestOf("new/app", "v1"), theirs.digest);
  await a.remove("new/app", "v1");
  await runPolicy(a, policy.id);
  assert.equal(await a.digestOf("new/app", "v1"), theirs.digest);
  const ours = await a.push("new/app:v1", "ours");
  await runPolicy(a, policy.id);
  assert.equal(await a.digestOf("new/app", "v1"), ours.digest);
  assert.ok((await a.replication.updatePolicy(policy.id, { ...policy, override: true }, by())).ok);
  await runPolicy(a, policy.id);
  assert.equal(await a.digestOf("new/app", "v1"), theirs.digest);
});

test("a run creates no project in read-only mode", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  await b.push("library/app:v1", "one");
  const { id } = await a.link(b, { trigger, direction: "pull", destNamespace: "new" });
  assert.ok((await changeConfiguration(a.store, { ...by(), change: { read_only: true } })).ok);
  const execution = await runPolicy(a, id);
  assert.equal(await withSnapshot(a.store, (at) => findProject(at, "new" as ProjectName)), null);
  assert.match(execution.statusText, /read-only mode/);
});

test("a run fails the task whose source sends wrong bytes, and goes on with the others", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  await b.push("library/bad:v1", "right");
  const good = await b.push("library/good:v1", "other");
  const { id } = await a.link(b, { trigger, direction: "pull" });
  b.faults.intercept = ({ method, url }, response) => {
    if (method !== "GET" || !url?.startsWith("/v2/library/bad/blobs/")) return false;
    response.end("wrong");
    return true;
  };
  const execution = await runPolicy(a, id);
  assert.deepEqual([execution.status, execution.failed, execution.succeed], ["Failed", 1, 1]);
  assert.match(execution.statusText, /^library\/bad:v1: /);
  assert.equal(await a.digestOf("library/bad", "v1"), null);
  assert.equal(await a.digestOf("library/good", "v1"), good.digest);
  assert.deepEqual(await auditedResults(a, 4), [
    `create true execution ${execution.id}`,
    `fail false execution ${execution.id}`,
    `replicate false failed in execution ${execution.id}`,
    `replicate true succeeded in execution ${execution.id}`,
  ]);
});

test("a run that fails before it has a task is a failure in the audit log", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await a.link(b, { trigger, direction: "pull" });
  b.faults.intercept = (_, response) => Boolean(response.writeHead(403).end());
  const execution = await runPolicy(a, id);
  assert.deepEqual([execution.status, execution.total], ["Failed", 0]);
  assert.ok((await auditedResults(a, 2)).includes(`fail false execution ${execution.id}`));
});

test("a run fails the task whose source lacks a blob", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  await b.push("library/app:v1", "one");
  const { id } = await a.link(b, { trigger, direction: "pull" });
  b.faults.intercept = ({ url = "" }, response) =>
    url.includes("/blobs/") && Boolean(response.writeHead(404).end());
  assert.equal((await runPolicy(a, id)).status, "Failed");
  assert.equal(await a.digestOf("library/app", "v1"), null);
});

test("a run is stopped in mid transfer, and excludes a second one if it is single", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  await a.push("library/app:v1", randomBytes(1024 * 1024));
  const { id } = await a.link(b, { trigger, speed: 1, singleActiveReplication: true });
  const executionId = await startPolicy(a, id);
  await until(() => b.requests.some((request) => request.includes("/blobs/uploads/")));
  assert.match((await runPolicy(a, id)).statusText, /skipped/);
  const deleted = await a.replication.deletePolicy(id, by());
  assert.equal(deleted.ok || deleted.error.code, "policy-busy");
  assert.ok((await a.replication.stop(executionId, by())).ok);
  const execution = await ended(a, executionId);
  assert.deepEqual([execution.status, execution.stopped, execution.inProgress], ["Stopped", 1, 0]);
  assert.equal(await b.digestOf("library/app", "v1"), null);
});

test("a run continues in another process", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const image = await a.push("library/app:v1", "one");
  const { id } = await a.link(b, { trigger });
  let isHeld = false;
  b.faults.intercept = ({ method, url }) => {
    if (method !== "PUT" || !url?.includes("/manifests/")) return false;
    isHeld = true;
    return true;
  };
  const executionId = await startPolicy(a, id);
  await until(() => isHeld);
  await a.first.stop();
  b.faults.intercept = null;
  a.startProcess("second");
  const execution = await ended(a, executionId);
  assert.deepEqual([execution.status, execution.total], ["Succeed", 1]);
  assert.equal(await b.digestOf("library/app", "v1"), image.digest);
});

test("a run is started by a schedule; history is bounded and goes with the policy", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await a.link(b, { trigger: { type: "scheduled", cron: "0 0 0 1 1 *" } });
  const vendor = { type: "REPLICATION", id };
  const schedule = () => withSnapshot(a.store, (reader) => jobSchedules.get(reader, vendor));
  const due = await schedule();
  assert.ok(due !== null);
  // The job is due at the time that starts it, so the schedule is moved to the present.
  await a.store.transact(async (transaction) =>
    jobSchedules.put(transaction, due.vendor, { ...due, nextMs: 0 }),
  );
  await beginScheduled(a.store, vendor, Date.now());
  await until(async () => (await a.replication.listExecutions(id))[0]?.trigger === "scheduled");
  for (let run = 0; run <= executionsRetained; run += 1) await runPolicy(a, id);
  await until(async () => {
    const all = await a.replication.listExecutions(id);
    return all.filter((each) => each.trigger === "manual").length === executionsRetained;
  });
  await until(async () => (await a.replication.deletePolicy(id, by())).ok);
  assert.equal(await schedule(), null);
  const range = {
    start: under(featurePrefix("replication", 0)).start,
    end: under(featurePrefix("replication", 255)).end,
  };
  await until(() =>
    withSnapshot(a.store, async (at) => (await at.scan(range, { limit: 1 })).length === 0),
  );
});
