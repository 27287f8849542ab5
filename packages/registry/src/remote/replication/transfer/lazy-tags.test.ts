// `TAG-esgz` follows `TAG` to other registries.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { computeDigest } from "@sampan/oci/model";
import { tarArchive } from "@sampan/oci/testing";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { attachCopy } from "../../../content/lazy-pull/testing/attach-copy.ts";
import { resolveLazyTag } from "../../../content/tags/lazy-tags.ts";
import {
  caughtUp,
  openPeer,
  openPlainPeer,
  openSite,
  runPolicy,
  type Site,
  until,
} from "../testing/sites.ts";

const app = "library/app";
const manual = { trigger: { type: "manual" } } as const;
const onlyV1 = { filters: [{ type: "tag", value: "v1", decoration: "matches" }] } as const;
const lazyAt = ({ store }: Pick<Site, "store">) =>
  withSnapshot(store, (at) => resolveLazyTag(at, app as RepositoryName, "v1-esgz" as Tag));

/** A Sampan that does not know the request to convert. */
async function openOlderPeer(t: TestContext) {
  const peer = await openPeer(t);
  peer.faults.intercept = ({ url }, response) =>
    url?.includes("/_sampan/") === true && Boolean(response.writeHead(404).end());
  return peer;
}

function pushImage(site: Site, name: string) {
  const layer = Buffer.from(tarArchive([{ type: "file", path: "file", bytes: Buffer.from(name) }]));
  const rootfs = { type: "layers", diff_ids: [computeDigest(layer)] };
  return site.push(name, layer, {}, { os: "linux", architecture: "amd64", rootfs });
}

test("another registry gets the copy under a real tag, which moves and goes with its tag", async (t) => {
  const [site, ...peers] = await Promise.all([openSite(t), openPlainPeer(t), openOlderPeer(t)]);
  const policies = [await site.link(peers[0], onlyV1), await site.link(peers[1])];
  async function expect(reference: string, digest: string | null) {
    for (const { id } of policies) await caughtUp(site, id);
    for (const peer of peers) assert.equal(await peer.digestOf(app, reference), digest);
  }
  const first = await site.push(`${app}:v1`, "first");
  await expect("v1", first.digest);
  const copy = await attachCopy(site.store, app, first);
  await expect("v1-esgz", copy.digest);
  const second = await site.push(`${app}:v1`, "second");
  await expect("v1-esgz", null);
  const next = await attachCopy(site.store, app, second);
  await expect("v1-esgz", next.digest);
  await site.remove(app, second.digest);
  await expect("v1-esgz", null);
  await expect(next.digest, null);
});

test("a policy leaves a tag that it did not write, and needs no right to delete", async (t) => {
  const [site, peer] = await Promise.all([openSite(t), openPlainPeer(t)]);
  peer.faults.intercept = ({ method }, response) =>
    method === "DELETE" && Boolean(response.writeHead(403).end());
  const own = await peer.push(`${app}:v2-esgz`, "theirs");
  const copy = await attachCopy(site.store, app, await site.push(`${app}:v1`, "first"));
  const unsent = await attachCopy(site.store, app, await site.push(`${app}:v2`, "other"));
  const { id } = await site.link(peer, { ...manual, deletion: false });
  const names = async () => {
    assert.equal((await runPolicy(site, id)).status, "Succeed");
    return Promise.all(
      ["v1-esgz", "v2-esgz", unsent.digest].map((name) => peer.digestOf(app, name)),
    );
  };
  assert.deepEqual(await names(), [copy.digest, own.digest, null]);
  const second = await site.push(`${app}:v1`, "second");
  assert.deepEqual(await names(), [second.digest, own.digest, null]);
  const next = await attachCopy(site.store, app, second);
  assert.deepEqual(await names(), [next.digest, own.digest, null]);

  // The old copy must not come back as a real tag, which would hide the next one.
  await site.push(`${app}:v1`, "third");
  const back = await site.link(peer, {
    ...manual,
    direction: "pull",
    filters: [
      { type: "name", value: app },
      { type: "tag", value: "v1-esgz", decoration: "matches" },
    ],
  });
  assert.equal((await runPolicy(site, back.id)).status, "Succeed");
  assert.equal(await site.digestOf(app, "v1-esgz"), null);
});

test("a new policy takes over the name that a deleted one wrote for an earlier image", async (t) => {
  const [site, peer] = await Promise.all([openSite(t), openPlainPeer(t)]);
  async function expectAfterNewPolicy(digest: string | null) {
    const { id } = await site.link(peer, { ...manual, deletion: false });
    assert.equal((await runPolicy(site, id)).status, "Succeed");
    await site.api("DELETE", `/replication/policies/${id}`);
    assert.equal(await peer.digestOf(app, "v1-esgz"), digest);
  }
  const push = (text: string) => site.push(`${app}:v1`, text);
  const convert = async (text: string) =>
    (await attachCopy(site.store, app, await push(text))).digest;
  await expectAfterNewPolicy(await convert("first"));
  await expectAfterNewPolicy(await convert("second"));
  peer.faults.intercept = ({ method }, response) =>
    method === "DELETE" && Boolean(response.writeHead(405).end());
  await expectAfterNewPolicy((await push("third")).digest);
  await expectAfterNewPolicy(await convert("fourth"));
  peer.faults.intercept = null;
  await site.api("DELETE", "/projects/library/lazy-pull");
  await push("fifth");
  await expectAfterNewPolicy(null);
});

test("a Sampan converts its own replica, whether it is pushed, pushed back or pulled", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  const [there, back] = [await a.link(b, onlyV1), await b.link(a)];
  const image = await pushImage(a, `${app}:v1`);
  const copy = await attachCopy(a.store, app, image);
  const made = await until(() => lazyAt(b));
  await caughtUp(a, there.id);
  await caughtUp(b, back.id);
  assert.equal(made.original, image.digest);
  assert.equal((await lazyAt(a))?.copy, copy.digest);
  assert.deepEqual(
    [await b.digestOf(app, copy.digest), await a.digestOf(app, made.copy)],
    [null, null],
  );

  const filters = [{ type: "name", value: app }] as const;
  const puller = await b.link(a, {
    ...manual,
    direction: "pull",
    filters,
    destNamespace: "pulled",
  });
  assert.equal((await runPolicy(b, puller.id)).status, "Succeed");
  await until(async () => (await b.digestOf("pulled/app", "v1-esgz")) === made.copy);
  assert.equal(await b.digestOf("pulled/app", copy.digest), null);
});

test("a proxy cache of a Sampan serves the name of a copy, and never an outdated one", async (t) => {
  const [site, upstream] = await Promise.all([openSite(t), openPeer(t)]);
  const registry_id = await site.api("POST", "/registries", {
    name: "up",
    type: "docker-registry",
    url: upstream.url,
  });
  await site.api("POST", "/projects", { project_name: "cache", registry_id });
  const served = async () => {
    const response = await fetch(`${site.url}/v2/cache/${app}/manifests/v1-esgz`);
    await response.arrayBuffer();
    return response.headers.get("docker-content-digest");
  };
  const copy = await attachCopy(upstream.store, app, await upstream.push(`${app}:v1`, "first"));
  assert.equal(await served(), copy.digest);
  await until(() => site.digestOf(`cache/${app}`, "v1-esgz"));
  await upstream.push(`${app}:v1`, "second");
  await until(async () => (await served()) === null);
});
