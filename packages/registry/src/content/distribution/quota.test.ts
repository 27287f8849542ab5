// Pushes into a project with a limit, over HTTP.

import assert from "node:assert/strict";
import { mock } from "node:test";
import { trustedTime } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { readQuota } from "../quotas/quotas.store.ts";
import {
  manifestOf,
  ociManifest,
  type RegistryWorld,
  worldTest,
} from "./testing/registry-world.ts";
import { evictionIdleMs } from "./uploads/allowance.ts";

const headers = { "content-type": ociManifest };

async function limit(world: RegistryWorld, storageLimitBytes: number): Promise<void> {
  const name = "small" as ProjectName;
  const project = { name, public: true, storageLimitBytes, actor: "t", nowMs: 0 };
  assert.ok((await createProject(world.store, project)).ok);
}

worldTest("a manifest that does not fit is denied, with the sizes", {}, async (world) => {
  await limit(world, 1_000);
  const config = Buffer.alloc(300, "c");
  const layer = Buffer.alloc(600, "l");
  for (const blob of [config, layer]) await world.pushBlob("small/app", blob);
  const body = manifestOf(config, [layer]);
  const denied = await world.expect(403, "PUT", "/v2/small/app/manifests/v1", { headers, body });
  const [error] = JSON.parse(denied.body.toString()).errors;
  const detail = { added: body.length, used: 900, limit: 1_000 };
  assert.deepEqual([error.code, error.detail], ["DENIED", detail]);
  assert.match(error.message, /storage quota.*adding \d+ B.*usage of 900 B.*limit of 1000 B/);
  await world.expect(404, "GET", "/v2/small/app/manifests/v1");
  await world.check();
});

worldTest("a blob that no manifest could name is denied and freed", {}, async (world) => {
  await limit(world, 1_000);
  const blob = Buffer.alloc(1_001, "b");
  const path = `/v2/small/app/blobs/uploads/?digest=${computeDigest(blob)}`;
  const denied = await world.expect(403, "POST", path, { body: blob });
  assert.match(denied.body.toString(), /DENIED.*storage quota/);
  const upload = await world.begin("small/app");
  await world.expect(403, "PUT", `${upload}?digest=${computeDigest(blob)}`, { body: blob });
  await world.expect(404, "GET", upload);
  assert.deepEqual(await world.blobs.list(null, 10), []);
  await world.pushBlob("small/app", blob.subarray(1));
});

async function used(world: RegistryWorld): Promise<number> {
  const quota = await withSnapshot(world.store, (reader) =>
    readQuota(reader, "small" as ProjectName),
  );
  return quota.usedBytes;
}

function post(world: RegistryWorld, body: Buffer) {
  return world.send("POST", `/v2/small/app/blobs/uploads/?digest=${computeDigest(body)}`, { body });
}

worldTest("of concurrent uploads, only those that fit are stored", {}, async (world) => {
  await limit(world, 1_000);
  const blobs = Array.from({ length: 6 }, (_, number) => Buffer.alloc(300, number));
  const answers = await Promise.all(blobs.map((blob) => post(world, blob)));
  assert.deepEqual(answers.map(({ status }) => status).sort(), [201, 201, 201, 403, 403, 403]);
  assert.equal(await used(world), 900);
  assert.equal((await world.blobs.list(null, 10)).length, 3);
});

worldTest("a mount counts against the quota until its blob is deleted", {}, async (world) => {
  await limit(world, 1_000);
  const first = await world.pushBlob("library/app", Buffer.alloc(600, "a"));
  const second = await world.pushBlob("library/app", Buffer.alloc(600, "b"));
  const mount = "/v2/small/app/blobs/uploads/?from=library/app&mount=";
  await world.expect(201, "POST", mount + first);
  await world.expect(403, "POST", mount + second);
  await world.expect(202, "DELETE", `/v2/small/app/blobs/${first}`);
  assert.equal(await used(world), 0);
  await world.expect(201, "POST", mount + second);
});

worldTest("an image that fills the quota exactly can be replaced at once", {}, async (world) => {
  const sample = await world.pushImage("library/app", "v1", "one");
  const bytes = sample.config.length + sample.layer.length + sample.manifest.length;
  await limit(world, bytes);
  const { digest } = await world.pushImage("small/app", "v1", "one");
  await world.pushImage("small/app", "v1", "one");
  assert.equal(await used(world), bytes);
  await world.expect(202, "DELETE", `/v2/small/app/manifests/${digest}`);
  await world.pushImage("small/app", "v1", "two");
  assert.equal(await used(world), bytes);
  await world.check();
});

const chunk = Buffer.alloc(900, "x");

for (const [form, asked] of [
  ["chunks with a length", { body: chunk }],
  ["streams", { parts: [chunk.subarray(0, 100), chunk.subarray(100)] }],
] as const) {
  worldTest(`unfinished uploads are bounded: ${form}`, {}, async (world) => {
    await limit(world, 1_000);
    const first = await world.begin("small/app");
    const second = await world.begin("small/app");
    for (const upload of [first, second]) await world.expect(202, "PATCH", upload, asked);
    await world.expect(429, "PATCH", await world.begin("small/app"), asked);
    // Two uploads of the same blob are charged once, and each returns its allowance when it ends.
    await world.expect(201, "PUT", `${first}?digest=${computeDigest(chunk)}`);
    const third = await world.begin("small/app");
    await world.expect(202, "PATCH", third, asked);
    await world.expect(201, "PUT", `${second}?digest=${computeDigest(chunk)}`);
    assert.equal(await used(world), 900);
    // One upload cannot grow beyond the limit.
    await world.expect(403, "PATCH", third, asked);
    await world.expect(404, "GET", third);
  });
}

worldTest("a stream that needs several grants arrives complete", {}, async (world) => {
  const parts = Array.from({ length: 40 }, (_, number) => Buffer.alloc(50_000, number));
  await limit(world, 40 * 50_000);
  const upload = await world.begin("small/app");
  await world.expect(202, "PATCH", upload, { parts });
  await world.expect(201, "PUT", `${upload}?digest=${computeDigest(Buffer.concat(parts))}`);
});

worldTest("idle uploads make way when the allowance is used up", {}, async (world) => {
  await limit(world, 1_000);
  const idle = [await world.begin("small/app"), await world.begin("small/app")];
  for (const upload of idle) await world.expect(202, "PATCH", upload, { body: chunk });
  assert.equal((await post(world, chunk)).status, 429);
  const laterMs = world.env.clock.now() + evictionIdleMs + 1_000;
  mock.method(world.env.clock, "now", () => laterMs);
  trustedTime(world.env.clock).confirm();
  assert.equal((await post(world, chunk)).status, 201);
  for (const upload of idle) await world.expect(404, "GET", upload);
});

worldTest("a foreign layer that arrives after its manifest counts once", {}, async (world) => {
  await limit(world, 2_000);
  const config = Buffer.from("{}");
  const mediaType = "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip";
  const layers = [{ mediaType, digest: computeDigest(chunk), size: chunk.length }];
  const body = manifestOf(config, [], { layers });
  await world.pushBlob("small/app", config);
  await world.expect(201, "PUT", "/v2/small/app/manifests/v1", { headers, body });
  await world.pushBlob("small/app", chunk);
  assert.equal(await used(world), config.length + body.length + chunk.length);
  await world.expect(202, "DELETE", `/v2/small/app/manifests/${computeDigest(body)}`);
  assert.equal(await used(world), 0);
  await world.check();
});
