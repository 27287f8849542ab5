// The tag list of a repository, and the layers of an artifact.

import assert from "node:assert/strict";
import { mediaTypes } from "@sampan/oci/model";
import { scanBatch } from "../../../access/api/listing.ts";
import { type Api, check } from "../../../access/api/testing/api-world.ts";
import { pushContent, pushJson } from "../../../access/api/testing/content.ts";
import type { ApiRepositoryTag } from "../../../base/schema/index.ts";

const app = "/api/v2.0/projects/library/repositories/app";
const config = (bytes: string) => ({ mediaType: mediaTypes.ociConfig, bytes });

async function names({ call }: Api, query: string): Promise<string> {
  const { status, json, text } = await call(`GET ${app}/tags?${query}`);
  assert.equal(status, 200, text);
  return json.map(({ name }: ApiRepositoryTag) => name).join(" ");
}

check("a repository's tags are sorted and filtered, each with its artifact", async (api) => {
  const small = await pushContent(api, { config: config("{}") }, ["1.10", "1.9"]);
  const large = await pushContent(api, { config: config("{}".padEnd(500)) }, ["Edge"]);
  await pushContent(api, { config: config("{ }") });
  await api.call(`POST ${app}/artifacts/1.9/tags`, { body: { name: "stable" } });
  await api.call("POST /api/v2.0/labels", { body: { name: "approved", scope: "g" } });
  const [{ id }] = (await api.call("GET /api/v2.0/labels?scope=g")).json;
  await api.call(`POST ${app}/artifacts/Edge/labels`, { body: { id } });

  const expected = {
    "": "stable 1.9 1.10 Edge",
    "sort=name": "1.9 1.10 Edge stable",
    "sort=-name&page=2&page_size=3": "1.9",
    "sort=-size": "Edge 1.9 1.10 stable",
    "q=name=~edg": "Edge",
    [`q=label_id=${id}`]: "Edge",
    [`q=label_id=${id},name=~1`]: "",
  };
  for (const [query, tags] of Object.entries(expected)) {
    assert.equal(await names(api, query), tags, query);
  }
  const { json, headers } = await api.call(`GET ${app}/tags?sort=name&page_size=3`);
  assert.equal(headers.get("x-total-count"), "4");
  assert.deepEqual(
    json.map(({ artifact }: ApiRepositoryTag) => artifact.digest),
    [small.digest, small.digest, large.digest],
  );
  assert.equal((await api.call(`GET ${app}/tags?q=colour=red`)).status, 400);
  assert.equal((await api.call(`GET ${app}-missing/tags`)).status, 404);
});

check("the tag list leaves out signatures, but not an image named after a digest", async (api) => {
  const image = await pushContent(api, { config: config("{}") }, ["v1"]);
  const mirrored = `sha256-${"a".repeat(64)}`;
  await pushContent(api, { config: config("{ }") }, [mirrored]);
  const layers = [{ mediaType: "application/vnd.dev.cosign.simplesigning.v1+json", bytes: "{}" }];
  const signatureTag = `${image.digest.replace(":", "-")}.sig`;
  await pushContent(api, { config: config("{}"), layers }, [signatureTag]);
  assert.equal(await names(api, "sort=name"), `${mirrored} v1`);
});

check("the tag list reads past the first batch", async (api) => {
  const tags = Array.from({ length: scanBatch + 1 }, (_, index) => `v${index}`);
  for (let start = 0; start < tags.length; start += 50) {
    await pushContent(api, { config: config("{}") }, tags.slice(start, start + 50));
  }
  const { headers } = await api.call(`GET ${app}/tags`);
  assert.equal(headers.get("x-total-count"), String(tags.length));
});

check("the layers of an artifact are listed in order, and an index has none", async (api) => {
  const layers = ["long text", "a"].map((bytes) => ({ mediaType: "text/plain", bytes }));
  const image = await pushContent(api, { config: config("{}"), layers }, ["v1"]);
  await pushJson(api, mediaTypes.ociIndex, { manifests: [image] }, ["all"]);
  const { json } = await api.call(`GET ${app}/artifacts/v1/layers`);
  assert.deepEqual(
    json.map((layer: { media_type: string; size: number }) => `${layer.media_type} ${layer.size}`),
    ["text/plain 9", "text/plain 1"],
  );
  assert.deepEqual((await api.call(`GET ${app}/artifacts/all/layers`)).json, []);
});
