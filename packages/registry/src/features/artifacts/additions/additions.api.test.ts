// The additions and accessories of an artifact.

import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { mediaTypes } from "@sampan/oci/model";
import { pack } from "tar-stream";
import { check, codeOf } from "../../../management/testing/api-world.ts";
import { pushContent } from "../../../management/testing/content.ts";

const artifacts = "/api/v2.0/projects/library/repositories/app/artifacts";

const history = [{ created_by: "COPY app /" }, { created_by: "CMD app", empty_layer: true }];
const image = { mediaType: mediaTypes.ociConfig, bytes: JSON.stringify({ history }) };

check("an image has a build history, and no vulnerabilities before a scan", async (api) => {
  await pushContent(api, { config: image }, ["v1"]);
  const get = (addition: string) => api.call(`GET ${artifacts}/v1/additions/${addition}`);
  assert.deepEqual((await get("build_history")).json, history);
  assert.deepEqual((await get("vulnerabilities")).json, {});
  assert.equal(codeOf(await get("values.yaml")), "400 BAD_REQUEST");
  const none = await api.call(`GET ${artifacts}/v2/additions/build_history`);
  assert.equal(codeOf(none), "404 NOT_FOUND");
});

const dependencies = [{ name: "redis", version: "1.x", repository: "https://example.com" }];
const chart = {
  mediaType: "application/vnd.cncf.helm.config.v1+json",
  bytes: JSON.stringify({ name: "app", version: "1.0.0", dependencies }),
};
const chartLayer = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";

async function chartOf(files: Readonly<Record<string, string>>): Promise<Uint8Array> {
  const archive = pack();
  for (const [name, text] of Object.entries(files)) archive.entry({ name }, text);
  archive.finalize();
  return gzipSync(await buffer(archive));
}

check("a Helm chart has values, a readme and dependencies", async (api) => {
  const files = {
    "app/charts/redis/README.md": "another's",
    "app/README.md": "# App",
    "app/values.yaml": "replicas: 2",
  };
  const layers = [{ mediaType: chartLayer, bytes: await chartOf(files) }];
  await pushContent(api, { config: chart, layers }, ["1.0.0"]);
  const get = (addition: string) => api.call(`GET ${artifacts}/1.0.0/additions/${addition}`);
  const readme = await get("readme.md");
  assert.equal(readme.text, "# App");
  assert.equal(readme.headers.get("content-type"), "text/markdown; charset=utf-8");
  assert.equal((await get("VALUES.YAML")).text, "replicas: 2");
  assert.deepEqual((await get("dependencies")).json, dependencies);
  const { json } = await api.call(`GET ${artifacts}/1.0.0`);
  assert.deepEqual([json.type, json.extra_attrs.version], ["CHART", "1.0.0"]);
  assert.equal(Object.keys(json.addition_links).length, 3);
});

check("a file that a chart does not have is empty", async (api) => {
  const layers = [
    { mediaType: chartLayer, bytes: await chartOf({ "app/Chart.yaml": "name: app" }) },
  ];
  await pushContent(api, { config: chart, layers }, ["v1"]);
  for (const file of ["readme.md", "values.yaml"]) {
    const { status, text } = await api.call(`GET ${artifacts}/v1/additions/${file}`);
    assert.deepEqual([status, text], [200, ""]);
  }
});

check("a chart that is none, or made to burst, has nothing to read", async (api) => {
  const bombs = [
    Buffer.from("no archive"),
    gzipSync("no tar"),
    gzipSync(Buffer.alloc(40 * 1024 * 1024)),
  ];
  for (const [index, bytes] of bombs.entries()) {
    const layers = [{ mediaType: chartLayer, bytes }];
    await pushContent(api, { config: chart, layers }, [`v${index}`]);
    const answer = await api.call(`GET ${artifacts}/v${index}/additions/readme.md`);
    assert.equal(codeOf(answer), "404 NOT_FOUND");
  }
});

check("accessories are listed page by page", async (api) => {
  const subject = await pushContent(api, { config: image }, ["v1"]);
  for (const artifactType of ["application/vnd.cncf.notary.signature", "text/a", "text/b"]) {
    await pushContent(api, { config: image, more: { subject, artifactType } });
  }
  const page = await api.call(`GET ${artifacts}/v1/accessories?page_size=2`);
  assert.deepEqual([page.json.length, page.headers.get("x-total-count")], [2, "3"]);
  const some = await api.call(`GET ${artifacts}/v1/accessories?q=type=signature.notation`);
  assert.deepEqual([some.json.length, some.json[0].subject_artifact_digest], [1, subject.digest]);
});
