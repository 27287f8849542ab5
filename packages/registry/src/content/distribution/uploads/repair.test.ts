// Repair of damaged blobs and manifests by pushing them again, over HTTP and on real files.

import assert from "node:assert/strict";
import { readFile, rm, truncate, writeFile } from "node:fs/promises";
import { mock } from "node:test";
import { IoError } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import type { BlobLocation } from "../../../base/blobs/blobs.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { live } from "../../../base/meta/record-state.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { createStoreCheck } from "../../../operation/storage/check.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { findLocations } from "../../blobs/locations.ts";
import { readBlobRecord, readStoredManifest } from "../../damage/damage.store.ts";
import { manifestContents } from "../../manifests/content-records.ts";
import { manifestInlineBytesMax } from "../../manifests/manifests.ts";
import {
  manifestOf,
  ociManifest,
  type RegistryWorld,
  worldTest,
} from "../testing/registry-world.ts";

const layer = Buffer.alloc(5_000, "layer");
const digest = computeDigest(layer);
const blobPath = `/v2/library/app/blobs/${digest}`;
const mountPath = `/v2/library/other/blobs/uploads/?from=library/app&mount=${digest}`;

async function check({ env, store, blobs, parts }: RegistryWorld): Promise<string[]> {
  const page = await createStoreCheck(env, { store, blobs, hash: parts.hash }).page(null);
  return page.findings.map((finding) => finding.digest);
}

function pathOf(world: RegistryWorld, location: BlobLocation): string {
  const body = world.blobs.body(location, { start: 0, end: 1 });
  assert.ok(body.type === "file");
  return body.path;
}

async function layerFile(world: RegistryWorld): Promise<string> {
  const record = await withSnapshot(world.store, (reader) => readBlobRecord(reader, digest));
  assert.ok(record !== null);
  return pathOf(world, record.location);
}

async function flipBit(path: string): Promise<void> {
  const bytes = await readFile(path);
  bytes.writeUInt8(bytes.readUInt8(100) ^ 1, 100);
  await writeFile(path, bytes);
}

const damages: Readonly<Record<string, (path: string) => Promise<void>>> = {
  "a flipped bit": flipBit,
  "a truncated file": (path) => truncate(path, 100),
  "a missing file": (path) => rm(path),
};

for (const [name, damage] of Object.entries(damages)) {
  worldTest(
    `a blob with ${name} is unknown after a check, until it is pushed`,
    {},
    async (world) => {
      await world.pushBlob("library/app", layer);
      await damage(await layerFile(world));
      assert.deepEqual(await check(world), [digest]);
      await world.restart();
      await world.expect(404, "HEAD", blobPath);
      const upload = await world.expect(202, "POST", mountPath);
      await world.expect(204, "DELETE", String(upload.headers.location));
      await world.pushBlob("library/other", layer);
      await world.expect(200, "HEAD", blobPath);
      assert.deepEqual((await world.expect(200, "GET", blobPath)).body, layer);
      assert.equal((await world.blobs.list(null, 10)).length, 1);
      assert.deepEqual(await check(world), []);
      await world.check();
    },
  );

  worldTest(`a large manifest with ${name} is repaired by a push`, {}, async (world) => {
    const config = Buffer.from("{}");
    await world.pushBlob("library/app", config);
    const annotations = { padding: "x".repeat(manifestInlineBytesMax) };
    const manifest = manifestOf(config, [], { annotations });
    await putManifest(world, manifest);
    const stored = await withSnapshot(world.store, (reader) =>
      readStoredManifest(reader, computeDigest(manifest)),
    );
    assert.ok(stored?.content.type === "location");
    await damage(pathOf(world, stored.content.location));
    await expectManifestRepair(world, manifest);
    assert.equal((await world.blobs.list(null, 10)).length, 2);
  });
}

const manifestPath = "/v2/library/app/manifests/v1";

async function putManifest(world: RegistryWorld, body: Buffer): Promise<void> {
  await world.expect(201, "PUT", manifestPath, { headers: { "content-type": ociManifest }, body });
}

async function expectManifestRepair(world: RegistryWorld, manifest: Buffer): Promise<void> {
  assert.deepEqual(await check(world), [computeDigest(manifest)]);
  await world.expect(404, "HEAD", manifestPath);
  await putManifest(world, manifest);
  await world.expect(200, "HEAD", manifestPath);
  assert.ok((await world.expect(200, "GET", manifestPath)).body.equals(manifest));
  assert.deepEqual(await check(world), []);
  await world.check();
}

worldTest("a damaged manifest in the metadata store is repaired by a push", {}, async (world) => {
  const image = await world.pushImage("library/app", "v1", "one");
  const content = { type: "inline", bytes: Buffer.from(image.manifest).fill(0, 5, 6) } as const;
  await world.store.transact(async (transaction) => {
    manifestContents.put(transaction, image.digest, { state: live, content });
  });
  await expectManifestRepair(world, image.manifest);
});

worldTest("an upload repairs damage that no check has found", {}, async (world) => {
  await world.pushBlob("library/app", layer);
  await flipBit(await layerFile(world));
  await world.pushBlob("library/app", layer);
  assert.deepEqual((await world.expect(200, "GET", blobPath)).body, layer);
});

worldTest("wrong bytes do not replace a damaged blob or clear its mark", {}, async (world) => {
  await world.pushBlob("library/app", layer);
  const file = await layerFile(world);
  await flipBit(file);
  await check(world);
  const body = Buffer.alloc(layer.length, "wrong");
  await world.expect(400, "POST", `/v2/library/app/blobs/uploads/?digest=${digest}`, { body });
  assert.equal(await layerFile(world), file);
  await world.expect(404, "HEAD", blobPath);
});

for (const [name, clear] of [
  ["the next check", check],
  ["an upload", (world: RegistryWorld) => world.pushBlob("library/app", layer)],
] as const) {
  worldTest(`a file restored from a backup is kept, and unmarked by ${name}`, {}, async (world) => {
    await world.pushBlob("library/app", layer);
    const file = await layerFile(world);
    await flipBit(file);
    await check(world);
    await writeFile(file, layer);
    await clear(world);
    await world.expect(201, "POST", mountPath);
    assert.equal(await layerFile(world), file);
  });
}

worldTest("an outage of the blob store during a check marks nothing", {}, async (world) => {
  await world.pushBlob("library/app", layer);
  const outage = mock.method(world.blobs, "stat", () => {
    throw new IoError("unavailable", "the bucket does not answer");
  });
  assert.deepEqual(await check(world), [digest]);
  outage.mock.restore();
  await world.expect(200, "HEAD", blobPath);
});

worldTest(
  "a repair holds if the process stops before the old file is deleted",
  {},
  async (world) => {
    await world.pushBlob("library/app", layer);
    await flipBit(await layerFile(world));
    await check(world);
    mock.method(world.blobs, "delete", async () => {});
    await world.pushBlob("library/app", layer);
    await world.restart();
    assert.deepEqual((await world.expect(200, "GET", blobPath)).body, layer);
    // No record refers to the old file, so the sweep deletes it.
    const files = await world.blobs.list(null, 10);
    const owners = await withSnapshot(world.store, (reader) => findLocations(reader, files));
    assert.deepEqual(owners.map((owner) => owner?.type ?? "none").sort(), ["blob", "none"]);
  },
);

worldTest("a blob can be repaired in a project whose quota is full", {}, async (world) => {
  const name = "small" as ProjectName;
  const project = { name, public: true, storageLimitBytes: layer.length, actor: "t", nowMs: 0 };
  assert.ok((await createProject(world.store, project)).ok);
  await world.pushBlob("small/app", layer);
  await flipBit(await layerFile(world));
  await check(world);
  await world.pushBlob("small/app", layer);
  assert.deepEqual(await check(world), []);
});
