import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest, createPieceHasher, pieceHashesHeader } from "@sampan/oci/model";
import type { BlobStore } from "../../base/blobs/blobs.ts";
import { overriding } from "../../base/blobs/overriding.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { locateBlob } from "../blobs/blob-links.ts";
import { pieceHashRecords } from "../blobs/piece-hashes.ts";
import { PieceHashing } from "./piece-hashing.ts";
import {
  manifestOf,
  ociManifest,
  type RegistryWorld,
  worldTest,
} from "./testing/registry-world.ts";
import { HashPool } from "./uploads/hash-pool.ts";

const repository = "library/app";
const layer = Buffer.alloc(1_500_001, createSimulatedRandom(1, "layer").bytes(4099));
const digest = computeDigest(layer);
const path = `/v2/${repository}/_sampan/pieces/${digest}`;
const onlyStored = { headers: { "cache-control": "only-if-cached" } };
const hasher = createPieceHasher(layer.length);
hasher.update(layer);
const expected = Buffer.from(hasher.finish());

/** `reads` returns how often the whole layer was read. */
function check(
  name: string,
  body: (world: RegistryWorld, reads: () => number) => Promise<void>,
): void {
  let reads = 0;
  const wrapBlobs = (blobs: BlobStore): BlobStore =>
    overriding(blobs, {
      body(location, range) {
        if (range.end - range.start === layer.length) reads++;
        return blobs.body(location, range);
      },
    });
  worldTest(name, { wrapBlobs }, async (world) => {
    await world.pushBlob(repository, layer);
    await body(world, () => reads);
  });
}

/** A slow machine may need more than one request. */
async function hashesOf(world: RegistryWorld): Promise<Buffer | number> {
  for (;;) {
    const { status, body } = await world.send("GET", path);
    if (status !== 202) return status === 200 ? body : status;
  }
}

const recordOf = ({ store }: RegistryWorld) =>
  withSnapshot(store, (reader) => reader.get(pieceHashRecords.key(digest)));

check("the hashes are computed once, and survive a restart", async (world, reads) => {
  await world.expect(404, "GET", path, onlyStored);
  assert.deepEqual(await Promise.all([hashesOf(world), hashesOf(world)]), [expected, expected]);
  await world.restart();
  assert.deepEqual((await world.expect(200, "GET", path, onlyStored)).body, expected);
  assert.equal(reads(), 1);
  await world.check();
});

check("a HEAD or a range of a large blob announces them", async (world) => {
  const small = await world.pushBlob(repository, Buffer.from("small"));
  const offerOf = async (method: string, blob: string, headers = {}) =>
    (await world.send(method, `/v2/${repository}/blobs/${blob}`, { headers })).headers[
      pieceHashesHeader
    ];
  assert.equal(await offerOf("HEAD", digest), "sha256");
  assert.equal(await offerOf("GET", digest, { range: "bytes=0-0" }), "sha256");
  assert.equal(await offerOf("GET", digest), undefined);
  assert.equal(await offerOf("HEAD", small), undefined);
  await world.expect(404, "GET", `/v2/${repository}/_sampan/pieces/${small}`);
});

check("without a swarm, only the push of a lazy layer hashes it", async (world, reads) => {
  const config = Buffer.from("{}");
  await world.pushBlob(repository, config);
  const push = (annotations: object) => {
    const mediaType = "application/vnd.oci.image.layer.v1.tar+gzip";
    const layers = [{ mediaType, digest, size: layer.length, annotations }];
    const asked = {
      headers: { "content-type": ociManifest },
      body: manifestOf(config, [], { layers }),
    };
    return world.expect(201, "PUT", `/v2/${repository}/manifests/v1`, asked);
  };
  await push({});
  await world.expect(404, "GET", path, onlyStored);
  assert.equal(reads(), 0);
  await push({ "containerd.io/snapshot/stargz/toc.digest": digest });
  while ((await world.send("GET", path, onlyStored)).status === 404);
  assert.equal(reads(), 1);
});

check("a request that finds no list has no other layer hashed", async (world, reads) => {
  const config = Buffer.from("{}");
  await world.pushBlob(repository, config);
  await world.expect(201, "PUT", `/v2/${repository}/manifests/v1`, {
    headers: { "content-type": ociManifest },
    body: manifestOf(config, [layer]),
  });
  const other = await world.pushBlob(repository, layer.subarray(1));
  await world.send("GET", path.replace(digest, other));
  await world.expect(404, "GET", path, onlyStored);
  assert.equal(reads(), 0);
});

check("a damaged record is computed again", async (world) => {
  await hashesOf(world);
  const record = Buffer.from((await recordOf(world)) ?? []);
  await world.store.transact(async (transaction) => {
    transaction.put(pieceHashRecords.key(digest), record.fill(0, record.length - 4));
  });
  assert.deepEqual(await hashesOf(world), expected);
});

check("a damaged blob has no hashes, and is not read once it is marked", async (world, reads) => {
  const blob = await withSnapshot(world.store, (reader) => locateBlob(reader, digest));
  const body = blob && world.blobs.body(blob.location, { start: 0, end: 1 });
  assert.ok(body?.type === "file");
  await writeFile(body.path, (await readFile(body.path)).fill(0, 0, 100));
  assert.deepEqual([await hashesOf(world), await hashesOf(world), reads()], [404, 404, 2]);
});

check("in read-only mode the hashes stay in memory", async (world, reads) => {
  await changeConfiguration(world.store, { change: { read_only: true }, actor: "admin", nowMs: 0 });
  assert.deepEqual([await hashesOf(world), await hashesOf(world)], [expected, expected]);
  assert.deepEqual([await recordOf(world), reads()], [null, 1]);
});

/** Its reports mark nothing, like a verification that has not finished. */
function createHashing({ blobs, env, store }: RegistryWorld): PieceHashing {
  const damage = { report: async () => undefined };
  return new PieceHashing(env, {
    blobs,
    store,
    damage,
    hashes: new HashPool(env, { workersMax: 0 }),
  });
}

check("a suspect keeps its hashes, and stays one until it matches its digest", async (world) => {
  const hashing = createHashing(world);
  await hashesOf(world);
  const blob = await withSnapshot(world.store, (reader) => locateBlob(reader, digest));
  const body = blob && world.blobs.body(blob.location, { start: 0, end: 1 });
  assert.ok(body?.type === "file");
  for (const content of [Buffer.from(layer).fill(0, 0, 100), layer]) {
    await writeFile(body.path, content);
    await hashing.reportDamage(digest, "digest");
    assert.deepEqual((await world.expect(200, "GET", path, onlyStored)).body, expected);
    await hashing.verify(digest);
    assert.equal(hashing.isSuspect(digest), content !== layer);
  }
});

check("wrong hashes of an intact blob are replaced", async (world) => {
  const hashing = createHashing(world);
  await hashing.add({ digest, bytes: layer.length }, Buffer.alloc(expected.length));
  await hashing.reportDamage(digest, "digest");
  while (hashing.isSuspect(digest)) await hashing.verify(digest);
  assert.deepEqual(await hashesOf(world), expected);
});

check("a failed stat keeps the hashes, and reads nothing", async (world, reads) => {
  const hashing = createHashing(world);
  await hashesOf(world);
  await hashing.reportDamage(digest, "size");
  assert.deepEqual(
    [hashing.isSuspect(digest), await hashesOf(world), reads()],
    [false, expected, 1],
  );
});

check("a lazy layer does not wait for one that is hashed ahead", async (world) => {
  const hashing = createHashing(world);
  const other = layer.subarray(1);
  await world.pushBlob(repository, other);
  const ahead = hashing.get(computeDigest(other), "ahead");
  const lazy = hashing.get(digest, "background");
  hashing.pushed.yieldToUploads = async () => void (await lazy);
  assert.deepEqual(await Promise.race([ahead, lazy]), expected);
  await ahead;
});
