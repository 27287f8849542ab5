// Event-based policies between two registries.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { readEvents } from "../../../base/events/log.ts";
import { createSequencer } from "../../../base/events/sequencer.ts";
import { loggedEvents } from "../../../base/events/tables.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { setQuota } from "../../../content/quotas/quotas.store.ts";
import type { PolicyFields } from "../policies/policy.core.ts";
import type { PolicyStatus } from "../replication.ts";
import { apiStatus } from "../replies.api.ts";
import { by, ended, openPeer, openSite, runPolicy, type Site, until } from "../testing/sites.ts";

const app = "library/app";

async function arrives(
  site: Pick<Site, "digestOf">,
  reference: string,
  digest: string | null,
): Promise<void> {
  await until(async () => (await site.digestOf(app, reference)) === digest);
}

function statusWhen(site: Site, id: number, holds: (status: PolicyStatus) => boolean) {
  return until(async () => {
    const status = await site.replication.status(id);
    return status !== null && holds(status) ? status : null;
  });
}

const isIdle = ({ pending, isComparing, lastExecution }: PolicyStatus): boolean =>
  pending === 0 && !isComparing && lastExecution?.status !== "InProgress";

/** Links the sites once the push of `v1` is in the log, so that only the comparison copies it. */
async function linkAfterEvents(
  a: Site,
  b: { readonly url: string },
  given: Partial<PolicyFields> = {},
) {
  await until(async () => {
    const page = await withSnapshot(a.store, (at) => readEvents(at, { after: 0, limit: 100 }));
    return page.events.some((event) => "tags" in event && event.tags[0] === "v1");
  });
  return await a.link(b, given);
}

test("a policy copies existing images, later signatures and deletions under a tag filter", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const image = await a.push(`${app}:v1`, "one");
  const other = await a.push(`${app}:dev`, "two");
  const { id } = await a.link(b, {
    filters: [{ type: "tag", value: "v*", decoration: "matches" }],
  });
  await arrives(b, "v1", image.digest);
  const unwanted = await a.push(app, "unwanted", { subject: other });
  const referrer = await a.push(app, "referrer", { subject: image });
  const tag = `${image.digest.replace(":", "-")}.att`;
  const attestation = await a.push(`${app}:${tag}`, "attestation");
  await arrives(b, referrer.digest, referrer.digest);
  await arrives(b, tag, attestation.digest);
  await a.remove(app, referrer.digest);
  await arrives(b, referrer.digest, null);
  await a.remove(app, image.digest);
  await arrives(b, image.digest, null);
  const { lastExecution } = await statusWhen(a, id, isIdle);
  assert.equal(lastExecution?.trigger, "event_based");
  assert.equal(await b.digestOf(app, unwanted.digest), null);
  assert.equal(await b.digestOf(app, "dev"), null);
});

test("a policy copies an image once it gets the label", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const image = await a.push(`${app}:v1`, "one");
  await a.push(`${app}:v2`, "two");
  const { id } = await a.link(b, {
    filters: [{ type: "label", value: ["ok"], decoration: "matches" }],
  });
  await statusWhen(a, id, isIdle);
  const label = await a.api("POST", "/labels", { name: "ok", scope: "g" });
  await a.api("POST", "/projects/library/repositories/app/artifacts/v1/labels", { id: label });
  await arrives(b, "v1", image.digest);
  assert.equal(await b.digestOf(app, "v2"), null);
});

test("a policy shows its lag in an outage, and catches up without failed executions", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await a.link(b);
  a.startProcess("second");
  await statusWhen(a, id, isIdle);
  b.faults.intercept = (_request, response) => Boolean(response.writeHead(500).end());
  const first = await a.push(`${app}:v1`, "one");
  const outage = apiStatus(await statusWhen(a, id, ({ error }) => error.includes("500")));
  assert.deepEqual([outage.state, outage.failing], ["waiting_for_registry", 0]);
  const second = await a.push(`${app}:v1`, "two");
  await a.push(`${app}:v2`, "three");
  const status = await statusWhen(a, id, ({ pending }) => pending === 2);
  assert.ok(status.lagMs > 0);
  const gauge = /^sampan_replication_pending\{.*policy="policy-1".*\} 2$/m;
  await until(async () => gauge.test(await a.env.renderMetrics()));
  b.faults.intercept = null;
  await arrives(b, "v1", second.digest);
  await arrives(b, first.digest, first.digest);
  await statusWhen(a, id, (each) => isIdle(each) && each.error === "" && each.lagMs === 0);
  for (const { id: execution } of await a.replication.listExecutions(id)) {
    assert.equal((await ended(a, execution)).status, "Succeed");
  }
});

test("a policy reports a full target, and retries without holding up other images", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await a.link(b);
  await statusWhen(a, id, isIdle);
  const quota = { ...by(), project: "library" as ProjectName, estimateBytes: 0 };
  assert.ok((await setQuota(b.store, { ...quota, hardBytes: 10_000 })).ok);
  const large = await a.push(`${app}:large`, randomBytes(20_000));
  const { failures } = await statusWhen(a, id, ({ failing }) => failing === 1);
  assert.equal(failures[0]?.reference, "large");
  assert.match(failures[0].message, /quota|limit/i);
  await arrives(b, "small", (await a.push(`${app}:small`, "small")).digest);
  assert.ok((await setQuota(b.store, { ...quota, hardBytes: 100_000 })).ok);
  await arrives(b, "large", large.digest);
  await statusWhen(a, id, isIdle);
});

test("a policy leaves a stopped change until a manual execution", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await a.link(b);
  await statusWhen(a, id, isIdle);
  b.faults.intercept = () => true;
  const image = await a.push(`${app}:v1`, "one");
  const { lastExecution } = await statusWhen(a, id, (each) => each.lastExecution !== null);
  assert.ok(lastExecution !== null && (await a.replication.stop(lastExecution.id, by())).ok);
  assert.equal((await ended(a, lastExecution.id)).status, "Stopped");
  assert.equal((await a.replication.status(id))?.failures[0]?.retryAtMs, null);
  b.faults.intercept = null;
  await runPolicy(a, id);
  assert.equal(await b.digestOf(app, "v1"), image.digest);
  await statusWhen(a, id, isIdle);
});

test("a policy resumes a stopped deletion when the policy changes", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const image = await a.push(`${app}:v1`, "one");
  const policy = await linkAfterEvents(a, b);
  await arrives(b, "v1", image.digest);
  await statusWhen(a, policy.id, isIdle);
  b.faults.intercept = () => true;
  await a.remove(app, "v1");
  const { lastExecution } = await statusWhen(
    a,
    policy.id,
    (each) => each.lastExecution?.status === "InProgress",
  );
  assert.ok(lastExecution !== null && (await a.replication.stop(lastExecution.id, by())).ok);
  await statusWhen(a, policy.id, ({ failing }) => failing === 1);
  b.faults.intercept = null;
  assert.ok((await a.replication.updatePolicy(policy.id, policy, by())).ok);
  await statusWhen(a, policy.id, ({ isComparing }) => !isComparing);
  assert.notEqual((await a.replication.status(policy.id))?.failures[0]?.retryAtMs, null);
  await arrives(b, "v1", null);
});

test("a policy catches up with pushes and deletions whose events were purged", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await a.link(b);
  await arrives(b, "old", (await a.push(`${app}:old`, "one")).digest);
  await statusWhen(a, id, isIdle);
  await a.first.stop();
  await a.remove(app, "old");
  const image = await a.push(`${app}:new`, "two");
  const end = new AbortController();
  const sequencing = runLoops(
    a.env,
    [createSequencer(a.env, { store: a.store }, { owner: "first" })],
    end.signal,
  );
  const events = await until(async () => {
    const page = await withSnapshot(a.store, (at) => readEvents(at, { after: 0, limit: 100 }));
    return page.events.some((event) => "tags" in event && event.tags[0] === "new")
      ? page.events
      : null;
  }).finally(() => end.abort());
  await sequencing;
  await a.store.transact(async (transaction) => {
    for (const { seq } of events) transaction.delete(loggedEvents.key(seq));
  });
  a.startProcess("first");
  await arrives(b, "new", image.digest);
  await arrives(b, "old", null);
});

test("a policy converges in both directions", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  await Promise.all([a.push(`${app}:v1`, "at a"), b.push(`${app}:v1`, "at b")]);
  const [there, back] = await Promise.all([a.link(b), b.link(a)]);
  await until(async () => (await a.digestOf(app, "v1")) === (await b.digestOf(app, "v1")));
  await arrives(a, "v1", (await b.push(`${app}:v1`, "last")).digest);
  await a.remove(app, "v1");
  await arrives(b, "v1", null);
  await statusWhen(a, there.id, isIdle);
  await statusWhen(b, back.id, isIdle);
  assert.equal(await a.digestOf(app, "v1"), null);
});
