// A proxy cache serves what it can when the new image of a moved tag cannot be fetched or stored.

import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { type TestContext, test } from "node:test";
import { IoError } from "@sampan/env";
import { buildIndex, type TestImage } from "@sampan/oci/testing";
import { imageOf, openProxyWorld, type ProxyWorldOptions } from "./testing/proxy-world.ts";

const [one, two, other] = ["one", "two", "other"].map((text) => imageOf(text)) as [
  TestImage,
  TestImage,
  TestImage,
];
const full = () => Promise.reject(new IoError("io", "no space left on device"));

type Intercept = (request: string, response: ServerResponse) => boolean;

function answer(pattern: RegExp, status: number, body = ""): Intercept {
  return (request, response) => {
    if (pattern.test(request)) response.writeHead(status).end(body);
    return pattern.test(request);
  };
}

/** The cache holds `one` under the tag, which has moved to `two` upstream. */
async function withMovedTag(context: TestContext, options?: ProxyWorldOptions) {
  const world = await openProxyWorld(context, { stopsClock: true, ...options });
  world.upstream.add(one, "v1");
  await world.pull("v1", one);
  await world.stored("v1");
  world.upstream.add(two, "v1");
  world.upstream.requests.length = 0;
  return world;
}

test("the cached image is served until the upstream can deliver the new one", async (context) => {
  const { upstream, pull, skip } = await withMovedTag(context);
  const failures = [
    ...[404, 403, 429, 503].map((status) => answer(/^GET .*manifests/, status)),
    ...[404, 403, 429, 503].map((status) => answer(/blobs/, status)),
    answer(/blobs/, 200, "wrong"),
  ];
  for (const intercept of failures) {
    upstream.intercept = intercept;
    await pull("v1", one);
    await pull("v1", one);
    skip(300_000);
  }
  upstream.intercept = () => false;
  await pull("v1", two);
  // Four attempts failed at the manifest. After the fifth, the cache had it in memory.
  assert.equal(upstream.requests.filter((each) => /^GET .*manifests/.test(each)).length, 5);
});

test("the cached image is served if the new manifest is invalid", async (context) => {
  const { upstream, pull } = await withMovedTag(context);
  upstream.contents.set("team/app/manifests/v1", { ...two.manifest, ...two.config });
  await pull("v1", one);
});

test("the cached image is served while the new image's download hangs", async (context) => {
  const { upstream, pull } = await withMovedTag(context, { revalidationWaitMs: 100 });
  upstream.intercept = (request) => request.includes("blobs");
  await pull("v1", one);
  await pull("v1", one);
});

test("a tag moves to a new index only with the platforms that it had", async (context) => {
  const { upstream, pull, get, stored, skip } = await withMovedTag(context);
  const arm = imageOf("arm", 1_000, "arm64");
  let served = one.manifest;
  // The tag is first an image, and then an index.
  for (const image of [two, other]) {
    const index = buildIndex([arm, image]).manifest;
    upstream.add(image);
    upstream.contents.set("team/app/manifests/v1", index);
    for (const pattern of [/manifests\/sha256/, /blobs/]) {
      upstream.intercept = answer(pattern, 404);
      assert.ok((await get("manifests/v1")).body.equals(served.bytes));
      skip(300_000);
    }
    upstream.intercept = () => false;
    assert.ok((await get("manifests/v1")).body.equals(index.bytes));
    await stored(index.digest);
    upstream.intercept = answer(/./, 503);
    await pull(image.manifest.digest, image);
    served = index;
  }
  assert.ok(!upstream.requests.join().includes(arm.manifest.digest));
});

test("an image beyond the quota is passed through, unless its blobs fail", async (context) => {
  const { upstream, pull, get, skip } = await withMovedTag(context, { storageLimit: 2_000 });
  upstream.intercept = answer(/blobs/, 503);
  assert.equal((await get(`blobs/${two.config.digest}`)).status, 503);
  await pull("v1", one);
  upstream.intercept = () => false;
  skip(300_000);
  await pull("v1", two);
});

test("with a pull policy, the cached image is served only if it passes", async (context) => {
  const { pull, get, api } = await withMovedTag(context, { storageLimit: 2_400 });
  await api("PUT", "/projects/hub", { metadata: { enable_content_trust_cosign: "true" } });
  assert.match((await get("manifests/v1")).body.toString(), /blocked by the signature policy/);
  const metadata = { enable_content_trust_cosign: "false", prevent_vul: "true" };
  await api("PUT", "/projects/hub", { metadata });
  assert.match((await get("manifests/v1")).body.toString(), /has not been scanned/);
  await api("PUT", "/projects/hub", { metadata: { prevent_vul: "false" } });
  await pull("v1", two);
});

test("on a full disk, a moved tag keeps its image and a new one is passed through", async (context) => {
  const { upstream, pull, blobs, send, skip } = await withMovedTag(context);
  const create = blobs.create.bind(blobs);
  const failingAt = (step: "append" | "commit") => async () => {
    const upload = await create();
    context.mock.method(upload, step, full);
    return upload;
  };
  for (const [index, failing] of [full, failingAt("append"), failingAt("commit")].entries()) {
    blobs.create = failing;
    await pull("v1", one);
    const image = imageOf(`new ${index}`, 200_000);
    upstream.add(image, `new${index}`);
    await pull(`new${index}`, image);
    const path = `/v2/hub/team/app/blobs/${image.layers[0]?.digest}`;
    const part = await send("GET", path, { headers: { range: "bytes=100000-100009" } });
    // Only a failed commit leaves a verified copy. Without one, only the whole blob can be verified.
    const hasCopy = index === 2;
    const whole = Buffer.from(image.layers[0]?.bytes ?? []);
    assert.equal(part.status, hasCopy ? 206 : 200);
    assert.ok(part.body.equals(hasCopy ? whole.subarray(100_000, 100_010) : whole));
    skip(300_000);
  }
});

test("wrong bytes are not completed when they are passed through", async (context) => {
  const { upstream, get, blobs } = await openProxyWorld(context);
  blobs.create = full;
  const { digest, bytes, mediaType } = one.config;
  upstream.contents.set(`team/app/blobs/${digest}`, {
    mediaType,
    bytes: Buffer.alloc(bytes.length),
  });
  const served = await get(`blobs/${digest}`).catch(() => null);
  assert.notEqual(served?.status, 200);
});

test("if commits fail, a moved tag keeps its image and a new one is passed through", async (context) => {
  const { upstream, pull, store } = await withMovedTag(context);
  context.mock.method(store, "transact", full);
  await pull("v1", one);
  upstream.add(other, "v2");
  await pull("v2", other);
  context.mock.restoreAll();
});
