// What a replicated deletion removes, at a Sampan and at another product.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { deletePage, listValues } from "../../../base/meta/table-scans.ts";
import { damageAndRepair } from "../../../base/meta/testing/repair.ts";
import { replicationPolicies } from "../policies/policies.store.ts";
import {
  caughtUp,
  openPeer,
  openPlainPeer,
  openSite,
  runPolicy,
  type Site,
  until,
} from "../testing/sites.ts";
import { policyCopies } from "./copies.store.ts";

const app = "library/app";
const signatureTag = ({ digest }: { digest: Digest }) => `${digest.replace(":", "-")}.att`;

for (const [product, open] of [
  ["Sampan", openPeer],
  ["another product", openPlainPeer],
] as const) {
  async function openSites(t: TestContext) {
    const [a, b] = await Promise.all([openSite(t), open(t)]);
    /** Returns those of the references that the destination has. */
    const left = async (references: readonly string[]) => {
      const digests = await Promise.all(references.map((each) => b.digestOf(app, each)));
      return references.filter((_, index) => digests[index] !== null);
    };
    return { a, b, left };
  }

  test(`${product}: an image goes with its accessories, unless a tag there needs it`, async (t) => {
    const { a, b, left } = await openSites(t);
    const pushSigned = async (tag: string) => {
      const child = await a.push(app, tag);
      const index = await a.pushIndex(`${app}:${tag}`, [child]);
      const referrer = await a.push(app, `referrer of ${tag}`, { subject: child });
      const nested = await a.push(app, `nested of ${tag}`, { subject: referrer });
      const tagged = await a.push(`${app}:${signatureTag(index)}`, `attestation of ${tag}`);
      const digests = [index, child, referrer, nested, tagged].map(({ digest }) => digest);
      return { index, child, referrer, parts: [...digests, signatureTag(index)] };
    };
    const [gone, kept, revoked] = [
      await pushSigned("gone"),
      await pushSigned("kept"),
      await pushSigned("revoked"),
    ];
    const { id } = await a.link(b);
    await caughtUp(a, id);
    await b.pushIndex(`${app}:prod`, [kept.child]);
    for (const { digest } of [gone.index, kept.index, revoked.referrer])
      await a.remove(app, digest);
    await caughtUp(a, id);
    assert.deepEqual(await left(["gone", "kept", ...gone.parts, revoked.referrer.digest]), []);
    assert.deepEqual(await left(["prod", ...kept.parts]), ["prod", ...kept.parts]);
  });

  test(`${product}: an image that is deleted and pushed again keeps its accessories`, async (t) => {
    const { a, b, left } = await openSites(t);
    const image = await a.push(`${app}:v1`, "image");
    const referrer = await a.push(app, "referrer", { subject: image });
    await a.push(`${app}:${signatureTag(image)}`, "attestation");
    const { id } = await a.link(b);
    await caughtUp(a, id);
    await b.push(`${app}:prod`, "image");
    await a.api("PUT", "/jobservice/queues/REPLICATION", { action: "pause" });
    await a.remove(app, image.digest);
    const deletedMs = Date.now();
    await until(async () => Date.now() > deletedMs);
    await a.push(`${app}:v2`, "image");
    await a.api("PUT", "/jobservice/queues/REPLICATION", { action: "resume" });
    await caughtUp(a, id);
    const kept = ["prod", "v2", referrer.digest, signatureTag(image)];
    assert.deepEqual(await left(["v1", ...kept]), kept);
  });

  test(`${product}: an image that was deleted there returns with its accessory tag`, async (t) => {
    const { a, b, left } = await openSites(t);
    const image = await a.push(`${app}:v1`, "image");
    await a.push(`${app}:${signatureTag(image)}`, "attestation");
    const { id } = await a.link(b);
    await caughtUp(a, id);
    await b.remove(app, image.digest);
    await a.push(`${app}:v2`, "image");
    await caughtUp(a, id);
    assert.deepEqual(await left(["v2", signatureTag(image)]), ["v2", signatureTag(image)]);
    await a.remove(app, signatureTag(image));
    await caughtUp(a, id);
    assert.deepEqual(await left(["v2", signatureTag(image)]), ["v2"]);
  });

  test(`${product}: what was there before stays, and so does a replaced tag`, async (t) => {
    const { a, b, left } = await openSites(t);
    const untagged = await b.push(app, "untagged");
    const before = await b.push(`${app}:before`, "before");
    await until(async () => Date.now() > (await b.pushTimeOf(app, "before")));
    await a.push(`${app}:before`, "before");
    await a.push(`${app}:mine`, "untagged");
    const replaced = await a.push(`${app}:replaced`, "original");
    const { id } = await a.link(b);
    await caughtUp(a, id);
    await runPolicy(a, id);
    await b.push(`${app}:replaced`, "hotfix");
    for (const { digest } of [untagged, before, replaced]) await a.remove(app, digest);
    await caughtUp(a, id);
    const all = [untagged.digest, "before", "replaced", "mine", replaced.digest];
    assert.deepEqual(await left(all), all.slice(0, 3));
  });

  test(`${product}: an older copy of a tag goes, but not one that was never copied`, async (t) => {
    const { a, b, left } = await openSites(t);
    await b.push(`${app}:theirs`, "theirs");
    await b.push(`${app}:forced`, "older");
    await a.push(`${app}:moved`, "first");
    await a.push(`${app}:forced`, "ours");
    const { id } = await a.link(b);
    await caughtUp(a, id);
    await b.push(`${app}:forced`, "newer");
    await runPolicy(a, id);
    await a.api("PUT", "/jobservice/queues/REPLICATION", { action: "pause" });
    for (const tag of ["moved", "theirs"]) await a.push(`${app}:${tag}`, "second");
    for (const tag of ["moved", "theirs", "forced"]) await a.remove(app, tag);
    await a.api("PUT", "/jobservice/queues/REPLICATION", { action: "resume" });
    await caughtUp(a, id);
    assert.deepEqual(await left(["moved", "theirs", "forced"]), ["theirs"]);
  });

  test(`${product}: a copy made by 0.2.0 goes if it still has the deleted digest`, async (t) => {
    const { a, b, left } = await openSites(t);
    const images = [await a.push(`${app}:v1`, "one"), await a.push(`${app}:v2`, "two")];
    const policy = await a.link(b);
    await caughtUp(a, policy.id);
    await a.first.stop();
    await a.store.transact(async (transaction) => {
      await deletePage(transaction, policyCopies.range({ policy: policy.id }));
      const { hasCopyRecords: _, ...old } = policy;
      replicationPolicies.put(transaction, policy.id, old);
    });
    await b.push(`${app}:v2`, "hotfix");
    for (const { digest } of images) await a.remove(app, digest);
    a.startProcess("first");
    await caughtUp(a, policy.id);
    assert.deepEqual(await left(["v1", "v2", ...images.map(({ digest }) => digest)]), ["v2"]);
  });
}

for (const status of [403, 412, 500]) {
  test(`what a HEAD answered with ${status} hides is not taken for the policy's own`, async (t) => {
    const [a, b] = await Promise.all([openSite(t), openPlainPeer(t)]);
    const { digest } = await b.push(`${app}:theirs`, "theirs");
    for (const tag of ["theirs", "added"]) await a.push(`${app}:${tag}`, "theirs");
    let isRefusing = true;
    b.faults.intercept = ({ method, url = "" }, response) => {
      if (isRefusing && method === "HEAD" && /\/manifests\/(theirs|sha256:)/.test(url)) {
        return Boolean(response.writeHead(status, { "retry-after": "0" }).end());
      }
      return false;
    };
    const { id } = await a.link(b);
    const refusals = () => b.requests.filter((each) => each.endsWith("/theirs")).length;
    await (status === 500 ? until(() => refusals() > 6) : caughtUp(a, id));
    isRefusing = false;
    await runPolicy(a, id);
    await a.remove(app, digest);
    await caughtUp(a, id);
    const left = await Promise.all(["theirs", "added"].map((tag) => b.digestOf(app, tag)));
    assert.deepEqual(left, [digest, null]);
    assert.deepEqual(await recorded(a, id), []);
  });
}

test("a tag that a Harbor blocks keeps its own image, and does not hold up other deletions", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPlainPeer(t)]);
  const [kept, gone] = [await a.push(app, "kept"), await a.push(app, "gone")];
  b.faults.intercept = ({ url = "" }, response) => {
    if (url.endsWith("/manifests/blocked")) return Boolean(response.writeHead(412).end());
    const artifacts = [{ digest: kept.digest, tags: [{ name: "blocked" }] }];
    return url.startsWith("/api/") && Boolean(response.end(JSON.stringify(artifacts)));
  };
  const { id } = await a.link({ url: b.url, type: "harbor" });
  await caughtUp(a, id);
  await b.push(`${app}:blocked`, "kept");
  for (const { digest } of [kept, gone]) await a.remove(app, digest);
  await caughtUp(a, id);
  const left = await Promise.all([kept, gone].map(({ digest }) => b.digestOf(app, digest)));
  assert.deepEqual(left, [kept.digest, null]);
  assert.deepEqual(await recorded(a, id), []);
});

test("a policy owns nothing at the new host of its registry", async (t) => {
  const [a, b, c] = await Promise.all([openSite(t), openPlainPeer(t), openPlainPeer(t)]);
  const { digest } = await a.push(`${app}:v1`, "image");
  await c.push(`${app}:v1`, "image");
  const { id, registryId } = await a.link(b);
  await caughtUp(a, id);
  await a.api("PUT", `/registries/${registryId}`, { url: c.url });
  await a.remove(app, digest);
  await caughtUp(a, id);
  assert.ok(c.requests.includes(`HEAD /v2/${app}/manifests/v1`));
  assert.equal(await c.digestOf(app, "v1"), digest);
});

for (const type of ["manual", "event_based"] as const) {
  test(`a policy without deletion forgets what the source deletes (${type})`, async (t) => {
    const [a, b] = await Promise.all([openSite(t), openPlainPeer(t)]);
    const [gone, kept] = [await a.push(`${app}:v1`, "one"), await a.push(`${app}:v2`, "two")];
    const { id } = await a.link(b, { deletion: false, trigger: { type } });
    const replicate = () => (type === "manual" ? runPolicy(a, id) : caughtUp(a, id));
    await replicate();
    await a.remove(app, gone.digest);
    await replicate();
    await until(async () => (await recorded(a, id)).length <= 2);
    assert.deepEqual(await recorded(a, id), [kept.digest, "v2"]);
    assert.equal(await b.digestOf(app, "v1"), gone.digest);
  });
}

test("a copy whose record was repaired is not deleted", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { digest } = await a.push(`${app}:v1`, "one");
  await a.push(`${app}:v2`, "two");
  const { id } = await a.link(b);
  await caughtUp(a, id);
  const key = policyCopies.key({ policy: id, repository: app as RepositoryName, reference: "v1" });
  await damageAndRepair(a.store, key, 0);
  for (const tag of ["v1", "v2"]) await a.remove(app, tag);
  await caughtUp(a, id);
  assert.deepEqual([await b.digestOf(app, "v1"), await b.digestOf(app, "v2")], [digest, null]);
});

test("a later run does not claim a copy whose record was repaired", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const { digest } = await a.push(`${app}:v1`, "one");
  const { id } = await a.link(b);
  await caughtUp(a, id);
  for (const reference of ["v1", digest]) {
    const key = policyCopies.key({ policy: id, repository: app as RepositoryName, reference });
    await damageAndRepair(a.store, key, 0);
  }
  await runPolicy(a, id);
  await a.remove(app, digest);
  await caughtUp(a, id);
  assert.equal(await b.digestOf(app, "v1"), digest);
});

async function recorded({ store }: Site, policyId: number): Promise<string[]> {
  const records = await withSnapshot(store, (at) =>
    listValues(at, policyCopies, policyCopies.range({ policy: policyId })),
  );
  return records.map(({ reference }) => reference).sort();
}
