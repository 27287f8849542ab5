// Ranges of a layer that a proxy cache has yet to download.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get as httpGet, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { IoError } from "@sampan/env";
import { memoryBudget, overdraftsMax } from "@sampan/env/memory";
import { checkParts } from "@sampan/oci/testing";
import { lingerMs } from "./blob-downloads.ts";
import { Spool } from "./spool.ts";
import { layerOf, openProxyWorld, type ProxyWorldOptions } from "./testing/proxy-world.ts";

const layer = layerOf("a layer that is read lazily", 100_000);
const remotePath = `team/app/blobs/${layer.digest}`;
const path = `/v2/hub/${remotePath}`;

async function open(context: TestContext, options: ProxyWorldOptions = {}) {
  const world = await openProxyWorld(context, options);
  world.upstream.contents.set(remotePath, layer);
  const read = (ranges: string) =>
    world.send("GET", path, { headers: { range: `bytes=${ranges}` } });
  return { ...world, read };
}

for (const [name, options] of [
  ["on disk", { onDisk: true }],
  ["beyond the quota", { storageLimit: 2_000 }],
] as const) {
  test(`a HEAD downloads nothing, and all ranges cost one download (${name})`, async (context) => {
    const { upstream, send, read } = await open(context, options);
    assert.equal((await send("HEAD", path)).headers["content-length"], "100000");
    assert.deepEqual(upstream.requests.splice(0), [`HEAD ${remotePath}`]);
    for (let round = 0; round < 2; round++) {
      const [one, several] = await Promise.all([read("10-19"), read("0-1,90000-90009")]);
      assert.deepEqual([one.status, one.body], [206, layer.bytes.subarray(10, 20)]);
      const { body, headers } = several;
      assert.equal(checkParts(headers["content-type"], body, layer.bytes), "0-1,90000-90009");
    }
    assert.deepEqual(upstream.requests, [`GET ${remotePath}`]);
  });
}

test("no range of wrong bytes is served, and a resumed pull of them does not complete", async (context) => {
  const { upstream, origin, read } = await open(context);
  let finish = (): void => {};
  upstream.intercept = (_, response) => {
    response.writeHead(200, { "content-length": 100_000 }).write(Buffer.alloc(50_000));
    finish = () => {
      upstream.intercept = (_, later) => Boolean(later.end(Buffer.alloc(100_000)));
      response.end(Buffer.alloc(50_000));
    };
    return true;
  };
  const ranges = Promise.all(["0-1", "0-1,10-19", "0-1,100000-", "-51"].map(read));
  const request = httpGet(origin + path, { agent: false, headers: { range: "bytes=100-" } });
  const resumed: IncomingMessage = (await once(request, "response"))[0];
  assert.equal(resumed.statusCode, 206);
  finish();
  await assert.rejects(buffer(resumed));
  for (const { status } of await ranges) assert.equal(status, 503);
});

test("if the storage fails, a range gets the whole layer, which can be verified", async (context) => {
  const { blobs, read, send } = await open(context);
  blobs.create = () => Promise.reject(new IoError("disk-full", "no space is left"));
  const { status, body } = await read("10-19");
  assert.ok(status === 200 && body.equals(layer.bytes));
  // Ollama ignores the status, and checks the digest itself.
  const part = await send("GET", `${path}?client=ollama`, { headers: { range: "bytes=10-19" } });
  assert.deepEqual(part.body, layer.bytes.subarray(10, 20));
});

test("a pull that waits for memory until the download has ended gets the stored layer", async (context) => {
  const { env, send, upstream } = await open(context);
  const budget = memoryBudget(env);
  const all = await budget.take("download", budget.bytes);
  const [, , project = ""] = path.split("/");
  for (let count = 0; count < overdraftsMax.perOwner; count += 1)
    await budget.takeFor(project, "download", 1);
  const sleep = env.clock.sleep.bind(env.clock);
  context.mock.method(env.clock, "sleep", (ms: number, signal?: AbortSignal) =>
    sleep(ms === lingerMs ? 0 : ms, signal),
  );
  const { release } = Spool.prototype;
  context.mock.method(Spool.prototype, "release", function (this: Spool) {
    return release.call(this).finally(all.release);
  });
  assert.ok((await send("GET", path)).body.equals(layer.bytes));
  assert.deepEqual(upstream.requests, [`GET ${remotePath}`]);
});
