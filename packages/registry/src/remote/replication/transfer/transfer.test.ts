// What a copy preserves, and what it costs.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import type { ApiJobQueue } from "../../../base/schema/index.ts";
import { lastPushMs } from "../../../content/manifests/repeated-pushes.ts";
import {
  caughtUp,
  ended,
  openPeer,
  openPlainPeer,
  openSite,
  runPolicy,
  type Site,
  startPolicy,
  until,
} from "../testing/sites.ts";

const app = "library/app";
const trigger = { type: "manual" } as const;
/** Neither the lexical nor the numeric order. */
const tags = ["m", "z9", "a", "z10", "k", "b"];

/** The oldest image is the largest, so it would be the last to arrive. */
async function pushInOrder(site: Pick<Site, "push" | "pushTimeOf">): Promise<void> {
  for (const tag of tags) {
    await site.push(`${app}:${tag}`, randomBytes(tag === tags[0] ? 500_000 : 10));
    const pushedMs = await site.pushTimeOf(app, tag);
    await until(() => Date.now() > pushedMs);
  }
}

const timesAt = (site: Pick<Site, "pushTimeOf">, references: readonly string[] = tags) =>
  Promise.all(references.map((reference) => site.pushTimeOf(app, reference)));

const manifestRequests = ({ requests }: Pick<Site, "requests">) =>
  requests
    .splice(0)
    .filter((request) => request.includes("/manifests/"))
    .sort();

test("a copy has the source's push times, also if an earlier copy was made without them", async (t) => {
  const [a, c, d] = await Promise.all([openSite(t), openPeer(t), openPeer(t)]);
  await pushInOrder(a);
  const { digest } = await a.push(app, "untagged");
  const all = [...tags, digest];
  const startMs = Date.now();
  await runPolicy(a, (await a.link(c, { trigger })).id);
  assert.deepEqual(await timesAt(c, all), await timesAt(a, all));
  const of = { repository: app as RepositoryName, digest };
  assert.ok(((await withSnapshot(c.store, (at) => lastPushMs(at, of))) ?? 0) >= startMs);

  const { id } = await a.link(d, { trigger });
  d.faults.intercept = ({ headers }) => {
    headers["sampan-push-time"] &&= String(Date.now());
    return false;
  };
  await runPolicy(a, id);
  assert.notDeepEqual(await timesAt(d, all), await timesAt(a, all));
  d.faults.intercept = null;
  await runPolicy(a, id);
  assert.deepEqual(await timesAt(d, all), await timesAt(a, all));
});

for (const type of ["manual", "event_based"] as const) {
  test(`a copy reaches another product in push order despite a retry (${type})`, async (t) => {
    const [a, b] = await Promise.all([openSite(t), openPlainPeer(t)]);
    await pushInOrder(a);
    let refusals = 1;
    b.faults.intercept = ({ method, url = "" }, response) =>
      method === "PUT" &&
      url.endsWith("/z9") &&
      refusals-- > 0 &&
      Boolean(response.writeHead(409).end());
    const { id } = await a.link(b, { trigger: { type } });
    await (type === "manual" ? runPolicy(a, id) : caughtUp(a, id));
    const times = await timesAt(b);
    assert.deepEqual(times, [...new Set(times)].sort());
  });
}

test("a copy from Harbor's API has the untagged images and the listed push times", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  await pushInOrder(b);
  const { digest } = await b.push(app, "untagged");
  b.faults.intercept = ({ headers }) => !delete headers["sampan-tag-version"];
  const source = { url: b.url, type: "harbor" };
  const filters = [{ type: "tag", value: "z*", decoration: "matches" }] as const;
  await runPolicy(a, (await a.link(source, { trigger, direction: "pull", filters })).id);
  assert.equal(await a.digestOf(app, digest), null);
  await runPolicy(a, (await a.link(source, { trigger, direction: "pull" })).id);
  assert.deepEqual(await timesAt(a, [...tags, digest]), await timesAt(b, [...tags, digest]));
});

test("a copy that is unchanged costs one HEAD, and still gets later signatures", async (t) => {
  const [a, b, c] = await Promise.all([openSite(t), openPlainPeer(t), openPlainPeer(t)]);
  const child = await b.push(app, "child");
  await b.pushIndex(`${app}:multi`, [child]);
  await b.push(`${app}:v1`, "one");
  const filters = [{ type: "resource", value: "image" }] as const;
  const pull = await a.link(b, { trigger, direction: "pull", filters });
  const push = await a.link(c, { trigger });
  const heads = ["multi", "v1"].map((tag) => `HEAD /v2/${app}/manifests/${tag}`);
  for (const [policy, peer] of [
    [pull, b],
    [push, c],
  ] as const) {
    await runPolicy(a, policy.id);
    manifestRequests(peer);
    assert.equal((await runPolicy(a, policy.id)).status, "Succeed");
    assert.deepEqual(manifestRequests(peer), heads);
  }
  const signature = await b.push(app, "signature", { subject: child });
  for (const policy of [pull, push]) await runPolicy(a, policy.id);
  assert.equal(await c.digestOf(app, signature.digest), signature.digest);
});

test("a copy of a partly cached index is completed from the upstream, once", async (t) => {
  const [a, upstream, b] = await Promise.all([openSite(t), openPeer(t), openPeer(t)]);
  const children = [await upstream.push(app, "amd64"), await upstream.push(app, "arm64")];
  const index = await upstream.pushIndex(`${app}:v1`, children);
  const registry = { name: "upstream", type: "docker-registry", url: upstream.url };
  const registry_id = await a.api("POST", "/registries", registry);
  await a.api("POST", "/projects", { project_name: "cache", registry_id });
  await (await fetch(`${a.url}/v2/cache/${app}/manifests/v1`)).arrayBuffer();
  await until(() => a.digestOf(`cache/${app}`, "v1"));
  const { id } = await a.link(b, { trigger, destNamespace: "library" });
  assert.equal((await runPolicy(a, id)).status, "Succeed");
  assert.equal(await b.digestOf(app, "v1"), index.digest);
  manifestRequests(upstream);
  assert.equal((await runPolicy(a, id)).status, "Succeed");
  assert.deepEqual(manifestRequests(upstream), []);
});

test("a copy and a deletion wait while the queue is paused, and are dropped if it is stopped", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const act = (action: string) => a.api("PUT", "/jobservice/queues/REPLICATION", { action });
  const statusHas = (holds: (pending: number, failing: number) => boolean) =>
    until(async () => {
      const status = await a.replication.status(id);
      return status !== null && holds(status.pending, status.failing);
    });
  const old = await a.push(`${app}:old`, "old");
  const { id } = await a.link(b);
  await caughtUp(a, id);
  await act("pause");
  b.requests.length = 0;
  const image = await a.push(`${app}:new`, "new");
  await a.remove(app, "old");
  const execution = await startPolicy(a, id);
  await statusHas((pending) => pending === 2);
  const queues = (await (
    await fetch(`${a.url}/api/v2.0/jobservice/queues`)
  ).json()) as ApiJobQueue[];
  assert.equal(queues.find(({ job_type }) => job_type === "REPLICATION")?.count, 3);
  await act("stop");
  assert.equal((await ended(a, execution)).status, "Stopped");
  await statusHas((_, failing) => failing >= 2);
  assert.deepEqual(b.requests, []);

  const later = await a.push(`${app}:later`, "later");
  await act("resume");
  await caughtUp(a, id);
  const digests = () => Promise.all(["old", "new", "later"].map((tag) => b.digestOf(app, tag)));
  assert.deepEqual(await digests(), [old.digest, null, later.digest]);
  await runPolicy(a, id);
  await statusHas((pending) => pending === 0);
  assert.deepEqual(await digests(), [null, image.digest, later.digest]);
});

test("a source without the referrers API gives its referrers, and then costs no GET", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPlainPeer(t)]);
  b.faults.intercept = ({ url = "" }, response) =>
    url.includes("/referrers/") && Boolean(response.writeHead(404).end());
  await b.push(`${app}:unsigned`, "unsigned");
  const image = await b.push(`${app}:v1`, "one");
  const signature = await b.push(app, "signature", { subject: image });
  await b.pushIndex(`${app}:${image.digest.replace(":", "-")}`, [signature]);
  const { id } = await a.link(b, { trigger, direction: "pull" });
  await runPolicy(a, id);
  assert.equal(await a.digestOf(app, signature.digest), signature.digest);
  manifestRequests(b);
  assert.equal((await runPolicy(a, id)).status, "Succeed");
  assert.deepEqual(
    manifestRequests(b).filter((request) => request.startsWith("GET")),
    [],
  );
});

test("the platforms of an excluded index are not copied as untagged images", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPlainPeer(t)]);
  const child = await b.push(app, "child");
  const index = await b.pushIndex(`${app}:dev-1`, [child]);
  const release = await b.push(`${app}:v1`, "release");
  const manifest = {
    [child.digest]: { tag: [] },
    [index.digest]: { tag: ["dev-1"] },
    [release.digest]: { tag: ["v1"] },
  };
  b.faults.intercept = ({ url = "" }, response) =>
    url.includes("/tags/list") &&
    Boolean(response.end(JSON.stringify({ tags: ["dev-1", "v1"], manifest })));
  const filters = [
    { type: "name", value: app },
    { type: "tag", value: "dev-*", decoration: "excludes" },
  ] as const;
  const source = { url: b.url, type: "google-gcr" };
  await runPolicy(a, (await a.link(source, { trigger, direction: "pull", filters })).id);
  const copied = await Promise.all([child, release].map(({ digest }) => a.digestOf(app, digest)));
  assert.deepEqual(copied, [null, release.digest]);
});
