// Signatures that the upstream of a proxy cache deletes.

import { equal } from "node:assert/strict";
import { test } from "node:test";
import { mediaTypes } from "@sampan/oci/model";
import { buildArtifact, buildImage, buildIndex, content, descriptorOf } from "@sampan/oci/testing";
import { signatureTag } from "../../content/artifacts/accessories/accessories.store.ts";
import { imageOf, openProxyWorld } from "./testing/proxy-world.ts";

const image = imageOf("signed");
const index = buildIndex([image]).manifest;
const artifactType = "application/vnd.dev.sigstore.bundle.v0.3+json";
const bundle = buildArtifact(artifactType, content(artifactType, Buffer.from("[]")), index);
const referrers = content(
  mediaTypes.ociIndex,
  Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: mediaTypes.ociIndex,
      manifests: [{ ...descriptorOf(bundle.manifest), artifactType }],
    }),
  ),
);
const payload = content("application/vnd.dev.cosign.simplesigning.v1+json", Buffer.from("{}"));
const tagged = buildImage([{ ...payload, diffId: payload.digest }]);

for (const [place, path, signature, listing] of [
  ["a referrer", `referrers/${index.digest}`, bundle, referrers],
  ["cosign's tag", `manifests/${signatureTag(index.digest)}`, tagged, tagged.manifest],
] as const) {
  test(`a signature in ${place} stops counting when the upstream deletes it`, async (context) => {
    const metadata = { enable_content_trust_cosign: "true" };
    const { upstream, get, api, skip } = await openProxyWorld(context, { metadata });
    const keepDeleted = (value: string) =>
      api("PUT", "/projects/hub", { metadata: { proxy_cache_local_on_not_found: value } });
    async function pullLater() {
      skip(61_000);
      return (await get(`manifests/${image.manifest.digest}`)).status;
    }
    for (const each of [image, signature]) upstream.add(each);
    upstream.contents.set("team/app/manifests/v1", index);
    upstream.contents.set(`team/app/${path}`, listing);
    equal((await get("manifests/v1")).status, 200);
    equal(await pullLater(), 200);

    upstream.contents.delete(`team/app/${path}`);
    upstream.intercept = (_, response) => Boolean(response.writeHead(401).end());
    equal(await pullLater(), 200);
    upstream.intercept = () => false;
    await keepDeleted("true");
    equal(await pullLater(), 200);
    await keepDeleted("false");
    equal(await pullLater(), 412);

    upstream.contents.set(`team/app/${path}`, listing);
    equal(await pullLater(), 200);
  });
}
