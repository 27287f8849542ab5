// Pulls through a proxy cache project, with an upstream that fails in various ways.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get as httpGet, type IncomingMessage, type ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import { mediaTypes, probeHeader } from "@sampan/oci/model";
import { buildArtifact, buildImage, buildIndex, content, descriptorOf } from "@sampan/oci/testing";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { findIncompleteIndexes } from "../../content/damage/missing-children.store.ts";
import { errorCodes, jsonOf } from "../../content/distribution/testing/http-client.ts";
import { manifestContents } from "../../content/manifests/content-records.ts";
import { imageOf, layerOf, openProxyWorld } from "./testing/proxy-world.ts";

const one = imageOf("one");
const two = imageOf("two");

function disconnect(_: string, response: ServerResponse): boolean {
  response.destroy();
  return true;
}

function json(mediaType: string, value: unknown) {
  return { mediaType, bytes: Buffer.from(JSON.stringify(value)) };
}

test("a cached tag is revalidated with HEAD and follows the upstream", async (context) => {
  const { upstream, pull, stored, get, api } = await openProxyWorld(context);
  upstream.add(one, "v1");
  await pull("v1", one);
  await stored("v1");
  assert.equal(upstream.requests.splice(0).length, 3);
  await pull("v1", one);
  await pull(one.manifest.digest, one);
  assert.deepEqual(upstream.requests, ["HEAD team/app/manifests/v1"]);
  upstream.add(two, "v1");
  await pull("v1", two);
  await stored(two.manifest.digest);

  upstream.contents.delete("team/app/manifests/v1");
  assert.equal((await get("manifests/v1")).status, 404);
  await api("PUT", "/projects/hub", { metadata: { proxy_cache_local_on_not_found: "true" } });
  await pull("v1", two);
});

test("a probe fetches no image, and neither passes nor violates a policy", async (context) => {
  const { upstream, pull, stored, send, api, env } = await openProxyWorld(context);
  const path = `/v2/hub/team/app/manifests/${one.manifest.digest}`;
  const probe = async (method = "HEAD") =>
    (await send(method, path, { headers: { [probeHeader]: "true" } })).status;
  upstream.add(one, "v1");
  assert.deepEqual([await probe(), await probe()], [200, 200]);
  assert.deepEqual(
    upstream.requests.map((each) => each.split(" ")[0]),
    ["HEAD", "HEAD"],
  );
  await pull("v1", one);
  await stored("v1");
  assert.equal(await probe(), 200);
  await api("PUT", "/projects/hub", { metadata: { enable_content_trust_cosign: "true" } });
  const isCounted = async () =>
    (await env.renderMetrics()).includes("pull_policy_violations_total{");
  assert.deepEqual([await probe(), await isCounted()], [412, false]);
  assert.deepEqual([await probe("GET"), await isCounted()], [412, true]);
});

test("one platform of an index is served again at once without the upstream", async (context) => {
  const { upstream, pull, stored, get, store } = await openProxyWorld(context);
  const index = buildIndex([one, two]).manifest;
  upstream.add(one);
  upstream.add(two);
  upstream.contents.set("team/app/manifests/v1", index);
  for (const intercept of [() => false, disconnect]) {
    upstream.intercept = intercept;
    assert.ok((await get("manifests/v1")).body.equals(index.bytes));
    await pull(one.manifest.digest, one);
  }
  assert.ok(!upstream.requests.join().includes(two.manifest.digest));
  assert.equal((await get(`manifests/${two.manifest.digest}`)).status, 503);
  await stored(one.manifest.digest);
  assert.deepEqual(await findIncompleteIndexes(store, index.digest), []);
});

test("the cached copy is served if the upstream returns an error", async (context) => {
  const { upstream, pull, stored, get } = await openProxyWorld(context);
  upstream.add(one, "v1");
  await pull("v1", one);
  await stored("v1");
  for (const [status, revalidations, missStatus] of [
    [500, 2, 503],
    [401, 2, 404],
    [429, 1, 429],
  ] as const) {
    upstream.requests.length = 0;
    upstream.intercept = (_, response) => {
      response.writeHead(status, { "retry-after": "300" }).end();
      return true;
    };
    await pull("v1", one);
    await pull("v1", one);
    assert.equal(upstream.requests.length, revalidations);
    assert.equal((await get("manifests/v2")).status, missStatus);
  }
});

test("during a rate limit, a miss gets 429 without reaching the upstream", async (context) => {
  const { upstream, get } = await openProxyWorld(context, { stopsClock: true });
  upstream.intercept = (_, response) =>
    Boolean(response.writeHead(429, { ratelimit: "a;r=0;t=77" }).end());
  for (const tag of ["v1", "v2"]) {
    const { headers, status } = await get(`manifests/${tag}`);
    assert.deepEqual([status, headers["retry-after"], upstream.requests.length], [429, "77", 1]);
  }
});

test("the cached copy is served whatever the upstream's token service returns", async (context) => {
  const { upstream, pull, stored } = await openProxyWorld(context);
  upstream.add(one, "v1");
  await pull("v1", one);
  await stored("v1");
  for (const status of [404, 500, 200, 429]) {
    upstream.requests.length = 0;
    upstream.intercept = (request, response) => {
      if (request === "GET token") response.writeHead(status).end();
      else response.writeHead(401, { "www-authenticate": 'Bearer realm="/v2/token"' }).end();
      return true;
    };
    await pull("v1", one);
    assert.ok(upstream.requests.includes("GET token"));
  }
});

test("the cached copy is served if the upstream hangs", async (context) => {
  const { upstream, pull, stored } = await openProxyWorld(context, { revalidationWaitMs: 20 });
  upstream.add(one, "v1");
  await pull("v1", one);
  await stored("v1");
  upstream.intercept = () => true;
  await pull("v1", one);
});

for (const onDisk of [false, true]) {
  test(`clients share a download that none of them can stall (disk: ${onDisk})`, async (context) => {
    const { upstream, origin, send } = await openProxyWorld(context, { onDisk });
    const { digest, bytes } = layerOf("a large layer", 12_000_000);
    const path = `/v2/hub/team/app/blobs/${digest}`;
    let finish = (): void => {};
    upstream.intercept = (_, response) => {
      response.writeHead(200, { "content-length": bytes.length }).write(bytes.subarray(0, 1_000));
      finish = () => void response.end(bytes.subarray(1_000));
      return true;
    };
    const open = async () =>
      (await once(httpGet(origin + path, { agent: false }), "response"))[0] as IncomingMessage;
    const [gone, slow, fast] = await Promise.all([open(), open(), open()]);
    gone.destroy();
    const part = await send("GET", path, {
      headers: { range: "bytes=10-19", "user-agent": "sampan/0.3.0" },
    });
    assert.equal(part.headers["content-range"], `bytes 10-19/${bytes.length}`);
    assert.ok(part.body.equals(bytes.subarray(10, 20)));
    finish();
    assert.ok((await buffer(fast)).equals(bytes));
    assert.ok((await buffer(slow)).equals(bytes));
    assert.ok((await send("GET", path)).body.equals(bytes));
    assert.equal(upstream.requests.length, 1);
  });
}

test("a lost layer and a damaged manifest are fetched again in the same request", async (context) => {
  const { upstream, get, send, blobs, store } = await openProxyWorld(context);
  const layer = layerOf("lost");
  const path = `blobs/${layer.digest}`;
  upstream.contents.set(`team/app/${path}`, layer);
  // A range is answered only once the blob is stored, and so is an index.
  await send("GET", `/v2/hub/team/app/${path}`, { headers: { range: "bytes=0-1" } });
  const stored = await blobs.list(null, 10);
  assert.equal(stored.length, 1);
  await blobs.deleteAll(stored);
  assert.ok((await get(path)).body.equals(layer.bytes));

  const index = content(mediaTypes.ociIndex, Buffer.from('{"schemaVersion":2,"manifests":[]}'));
  upstream.contents.set(`team/app/manifests/${index.digest}`, index);
  await get(`manifests/${index.digest}`);
  await store.transact(async (transaction) => {
    const key = manifestContents.key(index.digest);
    const record = Buffer.from((await transaction.get(key)) ?? []);
    record.write("X", record.indexOf("schemaVersion"));
    transaction.put(key, record);
  });
  assert.ok((await get(`manifests/${index.digest}`)).body.equals(index.bytes));
});

test("wrong bytes are neither completed nor stored", async (context) => {
  const { upstream, origin, get, send, blobs } = await openProxyWorld(context);
  const layer = layerOf("right");
  const path = `team/app/blobs/${layer.digest}`;
  let finish = (): void => {};
  upstream.intercept = (_, response) => {
    response.writeHead(200, { "content-length": 1_000 }).write(Buffer.alloc(500));
    finish = () => void response.end(Buffer.alloc(500));
    return true;
  };
  const [response] = await once(httpGet(`${origin}/v2/hub/${path}`, { agent: false }), "response");
  finish();
  await assert.rejects(buffer(response));
  assert.deepEqual(await blobs.list(null, 10), []);

  upstream.intercept = () => false;
  upstream.contents.set(path, layer);
  assert.equal((await send("HEAD", `/v2/hub/${path}`)).headers["content-length"], "1000");
  assert.equal(upstream.requests.at(-1), `HEAD ${path}`);
  assert.ok((await get(`blobs/${layer.digest}`)).body.equals(layer.bytes));
  upstream.contents.set(`team/app/manifests/${one.manifest.digest}`, two.manifest);
  assert.equal((await get(`manifests/${one.manifest.digest}`)).status, 503);
});

test("an image beyond the quota is served, but not stored or let past a gate", async (context) => {
  const { upstream, pull, get, api } = await openProxyWorld(context, { storageLimit: 2_000 });
  const large = imageOf("large", 5_000);
  upstream.add(large, "v1");
  await pull("v1", large);
  assert.deepEqual(jsonOf(await api("GET", "/projects/hub/repositories")), []);
  await api("PUT", "/projects/hub", { metadata: { prevent_vul: "true" } });
  assert.match((await get("manifests/v1")).body.toString(), /storage quota is exceeded/);
});

async function enterReadOnly(store: Store): Promise<void> {
  const change = { read_only: true };
  assert.ok((await changeConfiguration(store, { change, actor: "admin", nowMs: 0 })).ok);
}

test("in read-only mode, missing content is served but not stored", async (context) => {
  const { upstream, pull, stored, get, api, store, blobs } = await openProxyWorld(context);
  upstream.add(one, "v1");
  await pull("v1", one);
  await stored("v1");
  const before = await blobs.list(null, 10);
  await enterReadOnly(store);

  upstream.add(two, "v1");
  upstream.add(two, "v2");
  await pull("v1", one);
  await pull("v2", two);
  const index = buildIndex([one, two]).manifest;
  upstream.contents.set("team/app/manifests/v3", index);
  assert.ok((await get("manifests/v3")).body.equals(index.bytes));
  assert.deepEqual(await blobs.list(null, 10), before);
  const artifacts = "/projects/hub/repositories/team%252Fapp/artifacts";
  assert.equal((await api("GET", `${artifacts}/v3`)).status, 404);
});

test("a download that ends in read-only mode is served but not stored", async (context) => {
  const { upstream, origin, store, blobs } = await openProxyWorld(context);
  const { digest, bytes } = layerOf("late");
  let finish = (): void => {};
  upstream.intercept = (_, response) => {
    response.writeHead(200, { "content-length": bytes.length }).write(bytes.subarray(0, 500));
    finish = () => void response.end(bytes.subarray(500));
    return true;
  };
  const url = `${origin}/v2/hub/team/app/blobs/${digest}`;
  const [response] = await once(httpGet(url, { agent: false }), "response");
  await enterReadOnly(store);
  finish();
  assert.ok((await buffer(response)).equals(bytes));
  assert.deepEqual(await blobs.list(null, 10), []);
});

test("read-only mode does not let an uncached image past a gate", async (context) => {
  const metadata = { prevent_vul: "true" };
  const { upstream, get, store } = await openProxyWorld(context, { metadata });
  upstream.add(one, "v1");
  await enterReadOnly(store);
  const refused = await get("manifests/v1");
  assert.equal(refused.status, 503);
  assert.match(refused.body.toString(), /read-only/);
});

test("both gates deny the first pull, and signatures come from the upstream", async (context) => {
  const metadata = { prevent_vul: "true" };
  const { upstream, get, send, api } = await openProxyWorld(context, { metadata });
  upstream.add(one, "v1");
  assert.equal((await send("HEAD", "/v2/hub/team/app/manifests/v1")).status, 412);
  assert.match((await get("manifests/v1")).body.toString(), /has not been scanned/);

  const change = { prevent_vul: "false", enable_content_trust_cosign: "true" };
  await api("PUT", "/projects/hub", { metadata: change });
  upstream.add(two, "v2");
  assert.match((await get("manifests/v2")).body.toString(), /blocked by the signature policy/);
  const artifactType = "application/vnd.dev.sigstore.bundle.v0.3+json";
  const bundle = buildArtifact(
    artifactType,
    content(artifactType, Buffer.from("[]")),
    two.manifest,
  );
  upstream.add(bundle);
  const manifests = [{ ...descriptorOf(bundle.manifest), artifactType }];
  const index = { schemaVersion: 2, mediaType: mediaTypes.ociIndex, manifests };
  const referrers = `team/app/referrers/${two.manifest.digest}`;
  upstream.contents.set(referrers, json(mediaTypes.ociIndex, index));
  // Without trusted signers, any signature is accepted.
  assert.equal((await get("manifests/v2")).status, 200);
  assert.ok(upstream.requests.some((request) => request.endsWith(".sig")));
});

test("scan on push covers a platform that is cached after its index", async (context) => {
  const options = { metadata: { auto_scan: "true" }, runsJobs: true };
  const { upstream, pull, get, api, env } = await openProxyWorld(context, options);
  const hasScan = async (reference: string) => {
    const path = `/projects/hub/repositories/team%252Fapp/artifacts/${reference}`;
    return (await api("GET", `${path}?with_scan_overview=true`)).body.includes("scan_status");
  };
  upstream.add(one);
  upstream.add(two, "later");
  upstream.contents.set("team/app/manifests/v1", buildIndex([one]).manifest);
  await get("manifests/v1");
  // Events are handled in order, so this scan shows that the index was seen without its platform.
  await pull("later", two);
  while (!(await hasScan("later"))) await env.clock.sleep(20);
  await pull(one.manifest.digest, one);
  while (!(await hasScan(one.manifest.digest))) await env.clock.sleep(20);
  assert.ok(await hasScan("v1"));
});

test("tags are merged with the upstream's, and referrers if the project asks", async (context) => {
  const { upstream, pull, stored, get, api } = await openProxyWorld(context);
  upstream.add(one, "b");
  await pull("b", one);
  await stored("b");
  upstream.contents.set("team/app/tags/list", json("application/json", { tags: ["c", "a"] }));
  const page = await get("tags/list?n=2");
  assert.deepEqual(jsonOf(page), { name: "hub/team/app", tags: ["a", "b"] });
  assert.match(String(page.headers["link"]), /last=b/);

  const manifests = [descriptorOf(two.manifest)];
  const index = { schemaVersion: 2, mediaType: mediaTypes.ociIndex, manifests };
  const path = `referrers/${one.manifest.digest}`;
  upstream.contents.set(`team/app/${path}`, json(mediaTypes.ociIndex, index));
  assert.deepEqual(jsonOf(await get(path)), { ...index, manifests: [] });
  await api("PUT", "/projects/hub", { metadata: { proxy_referrer_api: "true" } });
  assert.deepEqual(jsonOf(await get(path)), index);
  upstream.intercept = disconnect;
  assert.deepEqual(jsonOf(await get("tags/list")), { name: "hub/team/app", tags: ["b"] });
});

test("the limits on connections and speed apply to downloads", async (context) => {
  const metadata = { max_upstream_conn: "1", proxy_speed_kb: "1000" };
  const { upstream, pull, env } = await openProxyWorld(context, { metadata });
  const image = buildImage([layerOf("a", 12_800), layerOf("b", 12_800)]);
  upstream.add(image, "v1");
  const startMs = env.clock.monotonic();
  await pull("v1", image);
  // Each layer takes at least 100 ms, and they do not overlap. A busy machine only adds to that.
  assert.ok(env.clock.monotonic() - startMs > 190);
});

test("the repository filter hides other repositories, and must be valid", async (context) => {
  const { upstream, get, api } = await openProxyWorld(context);
  upstream.add(one, "v1");
  const set = async (pattern: string, kind: string) => {
    const metadata = { proxy_cache_filter_pattern: pattern, proxy_cache_filter_kind: kind };
    return (await api("PUT", "/projects/hub", { metadata })).status;
  };
  for (const [pattern, kind, status] of [
    ["team/*", "doublestar", 200],
    ["library/**", "doublestar", 404],
    ["team/(app|db)", "regex", 200],
    ["team|app", "regex", 404],
    ["", "regex", 200],
  ] as const) {
    assert.equal(await set(pattern, kind), 200);
    assert.equal((await get("manifests/v1")).status, status, pattern);
    assert.equal((await get(`blobs/${one.config.digest}`)).status, status, pattern);
  }
  for (const pattern of ["(", "a)|(b", "(a)\\1", "(?!a)b"]) {
    assert.equal(await set(pattern, "regex"), 400, pattern);
  }
  assert.equal(await set("a", "glob"), 400);
});

test("a proxy project refuses pushes, and keeps its registry until it is deleted", async (context) => {
  const { send, api } = await openProxyWorld(context);
  assert.deepEqual(errorCodes(await send("POST", "/v2/hub/app/blobs/uploads/")), ["DENIED"]);
  assert.deepEqual(errorCodes(await send("PUT", "/v2/hub/app/manifests/v1")), ["DENIED"]);
  assert.match((await api("GET", "/projects/hub")).body.toString(), /"registry_id":1/);
  assert.match((await api("GET", "/projects/hub/summary")).body.toString(), /"name":"up"/);
  for (const [method, path, body, status] of [
    ["POST", "/projects/hub/repositories/app/artifacts?from=library/a:1", undefined, 405],
    ["POST", "/projects", { project_name: "other", registry_id: 9 }, 400],
    ["PUT", "/projects/library", { registry_id: 1 }, 400],
    ["PUT", "/projects/hub", { registry_id: 1 }, 200],
    ["PUT", "/projects/hub", { metadata: { proxy_speed_kb: "fast" } }, 400],
    ["DELETE", "/registries/1", undefined, 412],
    ["DELETE", "/projects/hub", undefined, 200],
    ["DELETE", "/registries/1", undefined, 200],
  ] as const) {
    assert.equal((await api(method, path, body)).status, status, `${method} ${path}`);
  }
});
