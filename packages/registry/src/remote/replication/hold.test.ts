import assert from "node:assert/strict";
import { test } from "node:test";
import { readEvents } from "../../base/events/log.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { setHold } from "../../base/meta/testing/holds.ts";
import { replicationStuck } from "./replication.health.ts";
import {
  by,
  caughtUp,
  ended,
  openPeer,
  openSite,
  type Site,
  startPolicy,
  until,
} from "./testing/sites.ts";
import { policyActivities } from "./workers/changes.store.ts";

/** Waits until the worker has left changes to the hold, and has given up its lease. */
function leaves(site: Site, policyId: number, pending?: number) {
  return until(async () => {
    const status = await site.replication.status(policyId);
    const activity = await withSnapshot(site.store, (at) => policyActivities.get(at, policyId));
    const isLeft = pending === undefined || status?.pending === pending;
    return isLeft && status?.unreadEvents === 0 && activity?.heldBy;
  });
}

test("after a loss only new pushes and deletions are replicated, until it is settled", async (t) => {
  const [site, replica] = await Promise.all([openSite(t), openPeer(t)]);
  const tags = ["unsent", "labelled", "deleted-before", "deleted-after", "new"];
  async function replicated(): Promise<string[]> {
    const digests = await Promise.all(tags.map((tag) => replica.digestOf("library/app", tag)));
    return tags.filter((_, index) => digests[index] !== null);
  }
  const label = await site.api("POST", "/labels", { name: "other", scope: "g" });
  await site.api("POST", "/labels", { name: "secret", scope: "g" });
  const labelled = await site.push("library/app:labelled", "labelled");
  for (const tag of ["deleted-before", "deleted-after"]) await site.push(`library/app:${tag}`, tag);
  const { id } = await site.link(replica, {
    filters: [{ type: "label", value: ["secret"], decoration: "excludes" }],
  });
  await caughtUp(site, id);
  await replica.remove("library/app", labelled.digest);

  await site.first.stop();
  await site.push("library/app:unsent", "unsent");
  await site.remove("library/app", "deleted-before");
  const lostMs = by().nowMs;
  await setHold(site.store, "loss", lostMs);
  await until(() => by().nowMs > lostMs);
  site.startProcess("second");
  await site.api("POST", "/projects/library/repositories/app/artifacts/labelled/labels", {
    id: label,
  });
  const signature = await site.push("library/app", "signature", { subject: labelled });
  await site.remove("library/app", "deleted-after");
  await site.push("library/app:new", "new");
  const full = await startPolicy(site, id);
  await until(() => replica.digestOf("library/app", "new"));
  await leaves(site, id, 4);
  assert.deepEqual(await replicated(), ["deleted-before", "new"]);
  assert.equal(await replica.digestOf("library/app", signature.digest), null);
  assert.match((await site.replication.findExecution(full))?.statusText ?? "", /accept-loss/);
  assert.match((await site.replication.status(id))?.held ?? "", /accept-loss/);
  const later = { ...site.env, clock: { ...site.env.clock, now: () => lostMs + 3_600_000 } };
  assert.deepEqual(await replicationStuck.run({ env: later, store: site.store }, t.signal), []);

  await setHold(site.store, "loss", null);
  assert.equal((await ended(site, full)).status, "Succeed");
  await caughtUp(site, id);
  assert.deepEqual(await replicated(), ["unsent", "labelled", "new"]);
});

for (const hasLabels of [true, false]) {
  const outcome = hasLabels ? "waits if labels filter" : "is replicated if no label filters";
  test(`after a loss a new tag of an older image ${outcome}`, async (t) => {
    const [site, replica] = await Promise.all([openSite(t), openPeer(t)]);
    await site.api("POST", "/labels", { name: "secret", scope: "g" });
    const old = await site.push("library/app:old", "old");
    const { id } = await site.link(replica, {
      filters: hasLabels ? [{ type: "label", value: ["secret"], decoration: "excludes" }] : [],
    });
    await caughtUp(site, id);
    await replica.remove("library/app", old.digest);
    const lostMs = by().nowMs;
    await setHold(site.store, "loss", lostMs);
    await until(() => by().nowMs > lostMs);
    await site.api("POST", "/projects/library/repositories/app/artifacts/old/tags", {
      name: "added",
    });
    await site.push("library/app:pushed", "old");
    await site.push("library/app:new", "new");
    await until(() => replica.digestOf("library/app", "new"));
    await leaves(site, id);
    const read = () =>
      Promise.all(["added", "pushed"].map((tag) => replica.digestOf("library/app", tag)));
    assert.deepEqual(await read(), hasLabels ? [null, null] : [old.digest, old.digest]);
    await setHold(site.store, "loss", null);
    await caughtUp(site, id);
    assert.deepEqual(await read(), [old.digest, old.digest]);
  });
}

test("after a loss a comparison waits, and a waiting run can be stopped", async (t) => {
  const [site, replica] = await Promise.all([openSite(t), openPeer(t)]);
  const old = await site.push("library/app:old", "old");
  // A policy also queues an earlier push whose event has not reached the log yet.
  await until(async () => {
    const { events } = await withSnapshot(site.store, (at) =>
      readEvents(at, { after: 0, limit: 100 }),
    );
    return events.some(({ type }) => type === "artifact.pushed");
  });
  await setHold(site.store, "loss", by().nowMs);
  const { id } = await site.link(replica);
  const full = await startPolicy(site, id);
  await leaves(site, id, 0);
  const queues = await fetch(`${site.url}/api/v2.0/jobservice/queues`);
  assert.match(await queues.text(), /"job_type":"REPLICATION"[^}]*"hold":"on hold until/);
  await site.replication.stop(full, by());
  assert.equal((await ended(site, full)).status, "Stopped");
  assert.equal(await replica.digestOf("library/app", "old"), null);
  await setHold(site.store, "loss", null);
  await caughtUp(site, id);
  assert.equal(await replica.digestOf("library/app", "old"), old.digest);
});

test("a copy interrupts its transfers, and sends nothing until it is connected", async (t) => {
  const [site, replica] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await site.link(replica);
  await caughtUp(site, id);
  let isHanging = false;
  replica.faults.intercept = () => {
    isHanging = true;
    return true;
  };
  await site.push("library/app:running", "running");
  await until(() => isHanging);
  await setHold(site.store, "found", by().nowMs);
  await leaves(site, id, 1);
  replica.faults.intercept = null;
  const { digest } = await site.push("library/app:new", "new");
  await leaves(site, id, 2);
  const read = () =>
    Promise.all(["running", "new"].map((tag) => replica.digestOf("library/app", tag)));
  assert.deepEqual(await read(), [null, null]);
  await setHold(site.store, "found", null);
  await caughtUp(site, id);
  assert.deepEqual(
    (await read()).map((each) => each && each === digest),
    [false, true],
  );
});

test("a restored registry only adds at its replica, and catches up once it is confirmed", async (t) => {
  const [site, replica] = await Promise.all([openSite(t), openPeer(t)]);
  const stable = await site.push("library/app:stable", "first");
  const gone = await site.push("library/app:gone", "gone");
  const { id } = await site.link(replica);
  await caughtUp(site, id);
  await setHold(site.store, "restored", by().nowMs);
  await site.remove("library/app", "gone");
  const moved = await site.push("library/app:stable", "second");
  const added = await site.push("library/app:new", "new");
  const read = () =>
    Promise.all(["stable", "gone", "new"].map((tag) => replica.digestOf("library/app", tag)));
  await until(() => replica.digestOf("library/app", "new"));
  const failure = await until(async () => (await site.replication.status(id))?.failures[0]);
  assert.match(failure.message, /replacing the tag stable is on hold until `sampan store connect`/);
  assert.match((await site.replication.status(id))?.held ?? "", /sampan store connect/);
  assert.equal((await ended(site, await startPolicy(site, id))).status, "Failed");
  assert.deepEqual(await read(), [stable.digest, gone.digest, added.digest]);

  await setHold(site.store, "restored", null);
  await caughtUp(site, id);
  // The refused change is in the queue of failures, which `caughtUp` does not read.
  await until(async () => (await site.replication.status(id))?.failures.length === 0);
  assert.deepEqual(await read(), [moved.digest, null, added.digest]);
});

const changedText = "the replication policy or its registry's URL was changed; run it again";

async function startConfirmed(site: Site, policyId: number): Promise<number> {
  const base = `${site.url}/api/v2.0/replication`;
  const shown = await fetch(`${base}/policies/${policyId}`);
  const started = await fetch(`${base}/executions`, {
    method: "POST",
    headers: { "Content-Type": "application/json", "If-Match": shown.headers.get("etag") ?? "" },
    body: JSON.stringify({ policy_id: policyId }),
  });
  assert.equal(started.status, 201, await started.text());
  return Number(started.headers.get("location")?.split("/").at(-1));
}

test("a confirmed run fails if its policy selects something else while it waits", async (t) => {
  const [site, replica] = await Promise.all([openSite(t), openPeer(t)]);
  const image = await site.push("library/app:v1", "one");
  const policy = await site.link(replica, {
    trigger: { type: "manual" },
    destNamespace: "library",
  });
  const edit = async (fields: object) =>
    assert.ok((await site.replication.updatePolicy(policy.id, { ...policy, ...fields }, by())).ok);

  await setHold(site.store, "loss", by().nowMs);
  const [outdated, unconfirmed] = [
    await startConfirmed(site, policy.id),
    await startPolicy(site, policy.id),
  ];
  await edit({ destNamespace: "library/other" });
  const { status, statusText, total } = await ended(site, outdated);
  assert.deepEqual([status, statusText, total], ["Failed", changedText, 0]);

  const current = await startConfirmed(site, policy.id);
  await edit({ destNamespace: "library/other", description: "slower", speed: 10_000 });
  await setHold(site.store, "loss", null);
  for (const id of [unconfirmed, current]) assert.equal((await ended(site, id)).status, "Succeed");
  assert.equal(await replica.digestOf("library/other/app", "v1"), image.digest);
});

for (const obstacle of ["a hold", "an outage"]) {
  test(`a confirmed run that waits for ${obstacle} does not follow a new URL`, async (t) => {
    const [site, replica, other] = await Promise.all([openSite(t), openPeer(t), openPeer(t)]);
    const image = await site.push("library/app:v1", "one");
    const { id, registryId } = await site.link(replica, { trigger: { type: "manual" } });
    let refusals = 0;
    replica.faults.intercept = (_request, response) => {
      refusals += 1;
      response.writeHead(503).end();
      return true;
    };
    if (obstacle === "a hold") await setHold(site.store, "loss", by().nowMs);
    const confirmed = await startConfirmed(site, id);
    if (obstacle === "an outage") await until(() => refusals > 0);
    await site.api("PUT", `/registries/${registryId}`, { url: other.url });
    await setHold(site.store, "loss", null);
    const { status, statusText } = await ended(site, confirmed);
    assert.deepEqual([status, statusText], ["Failed", changedText]);
    assert.equal(await other.digestOf("library/app", "v1"), null);

    assert.equal((await ended(site, await startConfirmed(site, id))).status, "Succeed");
    assert.equal(await other.digestOf("library/app", "v1"), image.digest);
  });
}
