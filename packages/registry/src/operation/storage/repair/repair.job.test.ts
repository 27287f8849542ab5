// Repairs by whole registries on loopback. The cases run together, because each waits for a poll.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { computeDigest, type Digest } from "@sampan/oci/model";
import { buildImage, buildIndex } from "@sampan/oci/testing";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { repository } from "../../../base/meta/testing/meta-world.ts";
import { sbomRecords } from "../../../content/assessments/sbom-records.store.ts";
import { findStored, listStored } from "../../../content/damage/stored.store.ts";
import { damage, listMarked } from "../../../content/damage/testing/damaging.ts";
import { reportSuspect } from "../../../content/damage/verification.ts";
import { layerOf, storeImage } from "../../../content/lazy-pull/testing/images.ts";
import { findCopy } from "../../../content/manifests/lazy-copies.ts";
import {
  openPeer,
  openSite,
  runPolicy,
  type Site,
  until,
} from "../../../remote/replication/testing/sites.ts";

const manual = { trigger: { type: "manual" }, deletion: false } as const;
const digestOf = (text: string) => computeDigest(Buffer.from(text));
const app = repository("library/app");
const image = buildImage([layerOf("base"), layerOf("top")]);

async function mark(site: Site, digests: readonly Digest[]): Promise<void> {
  for (const digest of digests) {
    await damage(site, digest, "alter");
    assert.ok(await reportSuspect(site.env, site, digest));
  }
}

async function expectRepair(site: Site, digests: readonly Digest[]): Promise<void> {
  await mark(site, digests);
  await until(async () => (await listMarked(site)).every((each) => !digests.includes(each)));
  for (const digest of digests) assert.equal(await reportSuspect(site.env, site, digest), false);
}

async function listDigests({ store }: Site): Promise<Digest[]> {
  const records = await withSnapshot(store, (at) => listStored(at, { after: null, limit: 100 }));
  return records.map(({ digest }) => digest);
}

async function generateSbom(site: Site) {
  const { digest } = image.manifest;
  const path = `/projects/library/repositories/app/artifacts/${digest}/scan`;
  await site.api("POST", path, { scan_type: "sbom" });
  return until(() => findGenerated(site));
}

async function findGenerated({ store }: Site) {
  const of = { repository: app, digest: image.manifest.digest };
  const record = await withSnapshot(store, (reader) => sbomRecords.get(reader, of));
  return record?.type === "image" && record.documents ? { of, record, ...record.documents } : null;
}

const cases: Record<string, (t: TestContext) => Promise<void>> = {
  "from replication partners, which learn no other name": async (t) => {
    const [site, peer, liar] = await Promise.all([openSite(t), openPeer(t), openPeer(t)]);
    liar.faults.intercept = (_, response) => Boolean(response.end("wrong!"));
    await peer.push("library/deep/tool:1", "pulled");
    const pull = { ...manual, direction: "pull", destNamespace: "library/in" } as const;
    await runPolicy(site, (await site.link(peer, pull)).id);
    await site.link(peer, { ...pull, destNamespace: "" });
    const { digest } = await site.push("library/app:1", "pushed");
    const filters = [{ type: "name", value: "library/app" }] as const;
    await site.link(liar, { ...manual, filters });
    await site.link(peer, { ...manual, enabled: false });
    const push = await site.link(peer, { ...manual, filters, destNamespace: "library/copies" });
    await runPolicy(site, push.id);
    await site.push("library/secret:1", "secret");

    await mark(site, [digestOf("secret")]);
    await expectRepair(site, [digestOf("pulled"), digestOf("pushed"), digest]);
    assert.deepEqual(await listMarked(site), [digestOf("secret")]);
    assert.match(liar.requests.join(), new RegExp(digestOf("pushed")));
    assert.doesNotMatch([...peer.requests, ...liar.requests].join(), /secret/);
  },

  "from the upstream of a proxy cache, without a pull": async (t) => {
    const [site, peer] = await Promise.all([openSite(t), openPeer(t)]);
    await peer.push("library/app:1", "cached");
    const endpoint = { name: "up", type: "docker-registry", url: peer.url };
    const id = await site.api("POST", "/registries", endpoint);
    await site.api("POST", "/projects", { project_name: "hub", registry_id: id });
    const digest = digestOf("cached");
    await (await fetch(`${site.url}/v2/hub/library/app/blobs/${digest}`)).text();
    await until(async () => (await withSnapshot(site.store, (at) => findStored(at, digest)))[0]);
    await expectRepair(site, [digest]);
  },

  "by making every part of an eStargz copy and an SBOM again": async (t) => {
    const site = await openSite(t);
    const index = buildIndex([image]).manifest;
    await storeImage(site, app, image);
    await storeImage(site, app, { manifest: index }, ["1"]);
    const pushed = await listDigests(site);
    const original = { repository: app, digest: index.digest };
    await site.api("POST", "/projects/library/repositories/app/artifacts/1/lazy-pull");
    await generateSbom(site);
    await until(() => withSnapshot(site.store, (reader) => findCopy(reader, original)));
    const derived = (await listDigests(site)).filter((digest) => !pushed.includes(digest));
    assert.equal(derived.length, 10);
    await expectRepair(site, derived);
  },

  "by a new SBOM, if another release wrote the old one": async (t) => {
    const site = await openSite(t);
    await storeImage(site, app, image, ["1"]);
    const { of, record, spdx, cyclonedx } = await generateSbom(site);
    const older = { ...record, documents: { spdx, cyclonedx, version: "0" } };
    await site.store.transact(async (transaction) => sbomRecords.put(transaction, of, older));
    await mark(site, [spdx]);
    await until(async () => (await findGenerated(site))?.spdx !== spdx);
    assert.equal((await findGenerated(site))?.version, "1");
  },
};

test("damaged content is repaired", { concurrency: true }, async (t) => {
  await Promise.all(Object.entries(cases).map(([name, body]) => t.test(name, body)));
});
