// The full representation of an artifact: its config fields, its children and its accessories.

import assert from "node:assert/strict";
import { mediaTypes } from "@sampan/oci/model";
import { check } from "../../access/api/testing/api-world.ts";
import { type Content, pushContent, pushJson } from "../../access/api/testing/content.ts";

const artifacts = "/api/v2.0/projects/library/repositories/app/artifacts";

const imageConfig = (fields: object): Content => ({
  mediaType: mediaTypes.ociConfig,
  bytes: JSON.stringify(fields),
});

const config = imageConfig({
  architecture: "arm64",
  os: "linux",
  created: "2026-01-02T03:04:05Z",
  config: { Cmd: ["/app"], User: "", Labels: { maintainer: "ann" } },
  history: [{ created_by: "COPY" }],
  rootfs: { type: "layers" },
});

check("an image says what its config says", async (api) => {
  const annotations = { "org.opencontainers.image.title": "App" };
  await pushContent(api, { config, more: { annotations } }, ["v1"]);
  // The second response comes from the cache.
  for (let count = 0; count < 2; count += 1) {
    const { json } = await api.call(`GET ${artifacts}/v1`);
    assert.deepEqual(json.extra_attrs, {
      architecture: "arm64",
      os: "linux",
      created: "2026-01-02T03:04:05Z",
      author: "ann",
      config: { Cmd: ["/app"], Labels: { maintainer: "ann" } },
    });
    assert.deepEqual(json.annotations, annotations);
    assert.equal(json.type, "IMAGE");
    const { href } = json.addition_links.build_history;
    assert.equal(href, `${artifacts}/${json.digest}/additions/build_history`);
  }
});

check("an index has its children with their platforms, and they are not listed", async (api) => {
  const pushed = await pushContent(api, { config });
  const { json: child } = await api.call(`GET ${artifacts}/${pushed.digest}`);
  const platform = { architecture: "arm64", os: "linux", variant: "v8" };
  const fields = { manifests: [{ ...pushed, platform }] };
  await pushJson(api, mediaTypes.ociIndex, fields, ["latest"]);
  const { json: listed } = await api.call(`GET ${artifacts}`);
  assert.equal(listed.length, 1);
  const [reference] = listed[0].references;
  assert.deepEqual(
    [reference.child_digest, reference.child_id, reference.parent_id, reference.platform],
    [pushed.digest, child.id, listed[0].id, platform],
  );
  assert.equal(listed[0].extra_attrs, undefined);
});

check("signatures and SBOMs are shown with their subject, not beside it", async (api) => {
  const subject = await pushContent(api, { config }, ["v1"]);
  const empty = { mediaType: mediaTypes.ociEmpty, bytes: "{}" };
  for (const artifactType of ["application/vnd.cncf.notary.signature", "application/spdx+json"]) {
    await pushContent(api, { config: empty, more: { subject, artifactType } });
  }
  const signature = { mediaType: "application/vnd.dev.cosign.simplesigning.v1+json", bytes: "{}" };
  const signatureTag = `${subject.digest.replace(":", "-")}.sig`;
  await pushContent(api, { config, layers: [signature] }, [signatureTag]);
  const { json: listed } = await api.call(`GET ${artifacts}`);
  assert.equal(listed.length, 1);
  const types = listed[0].accessories.map(({ type }: { type: string }) => type);
  assert.deepEqual(types.sort(), ["signature.cosign", "signature.notation", "subject.accessory"]);
  const asked = await api.call(`GET ${artifacts}?q=tags%3D~s`);
  assert.deepEqual(asked.json, []);
  const bare = await api.call(`GET ${artifacts}?with_accessory=false&with_tag=false`);
  assert.deepEqual([bare.json[0].accessories, bare.json[0].tags], [undefined, null]);
});

check("an artifact whose config is damaged or gone is shown without it", async (api) => {
  await pushContent(api, { config: { ...config, bytes: "no JSON" } }, ["odd"]);
  assert.equal((await api.call(`GET ${artifacts}/odd`)).json.extra_attrs, undefined);
  const { digest } = await pushContent(api, { config }, ["v1"]);
  for (const location of await api.blobs.list(null, 100)) await api.blobs.delete(location);
  const { status, json } = await api.call(`GET ${artifacts}/v1`);
  assert.deepEqual([status, json.digest, json.extra_attrs], [200, digest, undefined]);
});

check("a child inherits the signatures of its index until it has its own", async (api) => {
  const child = await pushContent(api, { config });
  const index = await pushJson(api, mediaTypes.ociIndex, { manifests: [child] }, ["v1"]);
  const attach = (subject: object, artifactType = "application/vnd.cncf.notary.signature") =>
    pushContent(api, {
      config: { mediaType: mediaTypes.ociEmpty, bytes: "{}" },
      more: { subject, artifactType },
    });
  const inherited = async (query = "?with_inherited_accessory=true") =>
    (await api.call(`GET ${artifacts}/${child.digest}${query}`)).json.inherited_accessories;
  const signature = await attach(index);
  await attach(index, "application/spdx+json");
  const [{ digest, subject_artifact_digest: subject }, ...others] = await inherited();
  assert.deepEqual([digest, subject, others], [signature.digest, index.digest, []]);
  assert.equal(await inherited(""), undefined);
  await attach(child);
  assert.equal(await inherited(), undefined);
});
