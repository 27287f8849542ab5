// The setting and the routes of conversions, with the real converter.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { computeDigest } from "@sampan/oci/model";
import { buildImage } from "@sampan/oci/testing";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { pushContent } from "../../access/api/testing/content.ts";
import { countDue, repository } from "../../base/meta/testing/meta-world.ts";
import { readMetadata } from "../../base/settings/projects/project-metadata.api.ts";
import { openSite, until } from "../../remote/replication/testing/sites.ts";
import { attachCopy } from "./testing/attach-copy.ts";
import { layerOf, storeImage } from "./testing/images.ts";

const project = "/api/v2.0/projects/library";
const artifacts = `${project}/repositories/app/artifacts`;
const app = repository("library/app");
const layer = layerOf("hello");

function ended(api: Api, reference: string) {
  return until(async () => {
    const { json } = await api.call(`GET ${artifacts}/${reference}/lazy-pull`);
    return /Pending|Running/.test(json.status) ? null : json;
  });
}

test("with the setting, a pushed image is served and listed as TAG-esgz", async (t) => {
  const site = await openSite(t);
  const get = (path: string, method = "GET") =>
    fetch(`${site.url}/v2/library/app/${path}`, { method });
  const config = { rootfs: { diff_ids: [layer.diffId] } };
  await site.api("PUT", "/projects/library", { metadata: { lazy_pull: "estargz" } });
  const original = await site.push("library/app:v1", gunzipSync(layer.bytes), {}, config);
  const digest = await until(() => site.digestOf("library/app", "v1-esgz"));
  const bytes = Buffer.from(await (await get("manifests/v1-esgz")).arrayBuffer());
  assert.equal(computeDigest(bytes), digest);
  const [converted] = JSON.parse(bytes.toString()).layers;
  assert.match(converted.annotations["containerd.io/snapshot/stargz/toc.digest"], /^sha256:/);
  const blob = Buffer.from(await (await get(`blobs/${converted.digest}`)).arrayBuffer());
  assert.equal(computeDigest(blob), converted.digest);
  assert.equal(await site.digestOf("library/app", "v1"), original.digest);
  assert.deepEqual(await (await get("tags/list")).json(), {
    name: "library/app",
    tags: ["v1", "v1-esgz"],
  });
  const refused = await get("manifests/v1-esgz", "DELETE");
  assert.equal(refused.status, 405);
  assert.match(await refused.text(), /names the eStargz copy of v1/);
  await site.api("PUT", "/projects/library", { metadata: { lazy_pull: "off" } });
  await site.push("library/app:v2", "other");
  const missing = await get("manifests/v2-esgz");
  assert.equal(missing.status, 404);
  assert.match(await missing.text(), /MANIFEST_UNKNOWN.*lazy pull is off/);
  const own = await site.push("library/app:v1-esgz", "own");
  assert.equal(await site.digestOf("library/app", "v1-esgz"), own.digest);
  await site.remove("library/app", "v1-esgz");
  assert.equal(await site.digestOf("library/app", "v1-esgz"), digest);

  await site.api("PUT", "/quotas/1", { hard: { storage: 1 } });
  const upload = () =>
    fetch(`${site.url}/v2/library/app/blobs/uploads/?digest=${layer.digest}`, {
      method: "POST",
      body: Buffer.from(layer.bytes),
    });
  const full = await until(async () => {
    const response = await upload();
    return response.status === 403 ? response.text() : null;
  });
  assert.match(full, /includes eStargz copies.*sampan artifact convert library --remove/);
  await site.api("DELETE", "/projects/library/lazy-pull");
  assert.doesNotMatch(await (await upload()).text(), /eStargz/);
});

test("a pushed TAG-esgz gives way to the copy once TAG has moved, even without the bin", async (t) => {
  const site = await openSite(t);
  const served = (reference: string) => site.digestOf(app, reference);
  await site.push(`${app}:latest`, "old");
  const pushed = await site.push(`${app}:latest-esgz`, "converted in CI");
  const copy = await attachCopy(site.store, app, await site.push(`${app}:v2`, "new"));
  const current = await site.push(`${app}:v2-esgz`, "also converted in CI");
  await site.api("PUT", "/projects/library", {
    metadata: { lazy_pull: "estargz", trash_retention: "off" },
  });
  await site.push(`${app}:latest`, "new");
  await until(async () => (await served("latest-esgz")) === copy.digest);
  assert.equal(await served(pushed.digest), pushed.digest);
  assert.equal(await served("v2-esgz"), current.digest);
  const state = await fetch(`${site.url}${artifacts}/v2/lazy-pull`);
  assert.match(await state.text(), /served instead of the copy: v2-esgz"/);

  // The name must not serve the old image even if the new one never gets a copy.
  await site.push(`${app}:v2`, "not an archive");
  await until(async () => (await served("v2-esgz")) === null);
});

check(
  "a full quota fails a conversion, and removing copies gives their space back",
  async (api) => {
    const setLimit = (storage: number) =>
      api.call("PUT /api/v2.0/quotas/1", { body: { hard: { storage } } });
    const used = async () => (await api.call("GET /api/v2.0/quotas/1")).json.used.storage;
    await setLimit(1_000_000);
    await countDue(api.store);
    const image = buildImage([layer]);
    await storeImage(api, app, image, ["v1"]);
    await storeImage(api, app, buildImage([layerOf("untagged")]));
    await pushContent(api, { config: { mediaType: "application/x.chart", bytes: "{}" } }, [
      "chart",
    ]);
    const before = await used();
    await setLimit(before + 10);
    const item = { repository: app, digest: image.manifest.digest, tag: "v1" };
    const queued = await api.call(`POST ${project}/lazy-pull`);
    assert.deepEqual(queued.json, { artifacts: [{ ...item, outcome: "queued" }] });
    assert.match((await ended(api, "v1")).error, /storage quota is exceeded/);
    assert.equal(await used(), before);
    assert.match((await api.call(`GET ${artifacts}/v1-esgz`)).text, /conversion failed.*quota/);
    // A robot may have the permission to delete, and no other.
    const unexplained = await api.call(`DELETE ${artifacts}/v1-esgz`);
    assert.equal(unexplained.status, 404);
    assert.doesNotMatch(unexplained.text, /conversion/);

    await setLimit(1_000_000);
    await api.call(`POST ${project}/repositories/app/lazy-pull`);
    const state = await ended(api, "v1");
    assert.deepEqual(state.tags, ["v1-esgz"]);
    assert.equal(await used(), before + state.size);
    assert.deepEqual(
      (await api.call(`GET ${artifacts}/v1?with_lazy_pull=true`)).json.lazy_pull,
      state,
    );
    const copy = (await api.call(`GET ${artifacts}/v1-esgz?with_lazy_pull=true`)).json;
    assert.deepEqual([copy.digest, copy.lazy_pull.original], [state.digest, item.digest]);
    assert.equal((await api.call(`POST ${artifacts}/chart/lazy-pull`)).status, 400);
    assert.equal(
      (await api.call(`POST ${project}/lazy-pull?after=team/app@${item.digest}`)).status,
      400,
    );

    const untagged = await api.call(`DELETE ${artifacts}/v1-esgz/tags/v1-esgz`);
    assert.equal(untagged.status, 405);
    assert.match(untagged.text, /sampan artifact convert library\/app:v1 --remove/);
    const removed = await api.call(`DELETE ${artifacts}/v1-esgz/lazy-pull`);
    assert.deepEqual(removed.json, { artifacts: [{ ...item, outcome: "removed" }] });
    assert.equal(await used(), before);
    assert.equal((await api.call(`GET ${artifacts}/v1-esgz`)).status, 404);
  },
);

check("proxy cache and virtual projects refuse the setting and conversions", async (api) => {
  const create = (body: object) => api.call("POST /api/v2.0/projects", { body });
  const metadata = { lazy_pull: "estargz" };
  const all = { project_name: "all", virtual_members: ["library"] };
  assert.match((await create({ ...all, metadata })).text, /virtual project stores nothing/);
  assert.equal((await create(all)).status, 201);
  const set = await api.call("POST /api/v2.0/projects/all/metadatas/", { body: metadata });
  assert.match(set.text, /virtual project stores nothing/);
  assert.match((await api.call("POST /api/v2.0/projects/all/lazy-pull")).text, /stores nothing/);
  assert.match(JSON.stringify(readMetadata("lazy_pull", "estargz", true)), /proxy cache project/);
  assert.deepEqual(readMetadata("lazy_pull", "off", true), { ok: true, value: "off" });
});
