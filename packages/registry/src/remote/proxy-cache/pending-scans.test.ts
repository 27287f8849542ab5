// A proxy cache with a vulnerability policy, between storing an image and scanning it.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { buildImage, buildIndex } from "@sampan/oci/testing";
import { filesLayer } from "@sampan/scanner/testing";
import { imageOf, openProxyWorld } from "./testing/proxy-world.ts";

const release = (version: string) => buildImage([filesLayer({ version })]);
const [one, two, three] = [release("1"), release("2"), release("3")];

/** The project does not have scan on push. */
async function withApprovedImage(context: TestContext) {
  const metadata = { prevent_vul: "true", prevent_vul_allow_not_covered: "true" };
  const world = await openProxyWorld(context, { metadata, runsJobs: true });
  world.upstream.add(one, "v1");
  await world.pull("v1", one);
  return world;
}

test("a pull waits for the first scan of an image or index, and gets its verdict", async (context) => {
  const { upstream, pull, get } = await withApprovedImage(context);
  const index = buildIndex([two]).manifest;
  upstream.add(two);
  upstream.contents.set("team/app/manifests/v1", index);
  assert.ok((await get("manifests/v1")).body.equals(index.bytes));
  await pull(two.manifest.digest, two);
  upstream.add(imageOf("not an archive"), "v1");
  assert.match((await get("manifests/v1")).body.toString(), /could not be scanned/);
});

test("while scans are behind, a moved tag serves its earlier image if that passes", async (context) => {
  const { upstream, pull, get, api, stored, skip } = await withApprovedImage(context);
  const paused = await api("PUT", "/jobservice/queues/IMAGE_SCAN", { action: "pause" });
  assert.equal(paused.status, 200);
  for (const image of [two, three]) {
    upstream.add(image, "v1");
    await Promise.all([pull("v1", one), stored(image.manifest.digest).then(() => skip(20_000))]);
    assert.equal((await get(`manifests/${image.manifest.digest}`)).status, 412);
  }
  await api("PUT", "/projects/hub", { metadata: { prevent_vul_allow_not_covered: "false" } });
  assert.equal((await get("manifests/v1")).status, 412);
});
