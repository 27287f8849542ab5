import assert from "node:assert/strict";
import { test } from "node:test";
import { createMemoryCodec } from "@sampan/delta";
import type { DeltaBases, Tag } from "@sampan/oci/model";
import {
  bytesSource,
  type DeltaPair,
  type RemoteDeltas,
  type RemoteRepository,
} from "@sampan/oci/remote";
import { buildIndex } from "@sampan/oci/testing";
import { openDeltaWorld, push, type Version, versionsOf } from "./testing/delta-world.ts";

const [v1, v2, v3] = versionsOf(1);
const [unrelated] = versionsOf(2);
const waitMs = 120_000;

const deltasOf = (repository: RemoteRepository): RemoteDeltas => repository.deltas ?? assert.fail();
const pairOf = (base: Version, { layer }: Version): DeltaPair => ({
  base: base.layer.digest,
  digest: layer.digest,
  size: layer.bytes.length,
});

async function listBases(from: RemoteRepository, { layer }: Version): Promise<DeltaBases | null> {
  const found = await deltasOf(from).listBases(layer.digest);
  return found.ok ? found.value : null;
}

async function fetchDelta(from: RemoteRepository, pair: DeltaPair): Promise<Buffer | null> {
  const delta = await deltasOf(from).get(pair, waitMs);
  return delta.ok ? Buffer.concat(await Array.fromAsync(delta.value.stream)) : null;
}

async function upload(to: RemoteRepository, pair: DeltaPair, delta: Uint8Array): Promise<boolean> {
  async function* open(): AsyncGenerator<Uint8Array> {
    yield delta;
  }
  return (await deltasOf(to).put(pair, { bytes: delta.length, open })).ok;
}

async function makeDelta(base: Version, { layer }: Version): Promise<Buffer> {
  const request = { base: base.layer.bytes, target: layer.bytes, bytesMax: layer.bytes.length };
  const made = await createMemoryCodec().make(request);
  assert.ok(made.ok);
  return Buffer.concat(await Array.fromAsync(made.value.read()));
}

for (const inMemory of [false, true]) {
  test(`a delta is made once, from blobs ${inMemory ? "without files" : "in files"}`, async (t) => {
    const world = await openDeltaWorld(t, { inMemory });
    const app = world.repository("library/app");
    await push(app, "1", v1);
    await push(app, "2", v2);
    assert.equal(world.hooks.made, 0);
    assert.ok(deltasOf(app).isOffered());
    assert.deepEqual(await listBases(app, v2), {
      size: v2.layer.bytes.length,
      bases: [{ digest: v1.layer.digest, size: v1.layer.bytes.length }],
    });
    const deltas = await Promise.all([1, 2, 3].map(() => fetchDelta(app, pairOf(v1, v2))));
    const expected = await makeDelta(v1, v2);
    assert.ok(deltas.every((delta) => delta?.equals(expected)));
    assert.ok((await fetchDelta(app, pairOf(v1, v2)))?.equals(expected));
    assert.equal(world.hooks.made, 1);
  });
}

test("once a client has asked, the delta of a new image is made at its push", async (t) => {
  const world = await openDeltaWorld(t);
  const app = world.repository("library/app");
  await push(app, "1", v1);
  assert.deepEqual((await listBases(app, v1))?.bases, []);
  await push(app, "2", v2);
  while (world.hooks.made < 1) await world.env.clock.sleep(10);
  assert.notEqual(await fetchDelta(app, pairOf(v1, v2)), null);
  assert.equal(world.hooks.made, 1);
});

test("the base of an image in an index comes from the same platform", async (t) => {
  const app = (await openDeltaWorld(t)).repository("library/app");
  for (const [tag, amd64, arm64] of [["1", v1, unrelated] as const, ["2", v2, v3] as const]) {
    const manifests = [];
    for (const [architecture, version] of Object.entries({ amd64, arm64 })) {
      await push(app, `${tag}-${architecture}`, version);
      assert.ok(
        (await app.deleteManifest({ type: "tag", tag: `${tag}-${architecture}` as Tag })).ok,
      );
      manifests.push({ ...version.image, platform: { os: "linux", architecture } });
    }
    assert.ok(
      (await app.putManifest({ type: "tag", tag: tag as Tag }, buildIndex(manifests).manifest)).ok,
    );
  }
  const found = await listBases(app, v2);
  assert.deepEqual(
    found?.bases.map(({ digest }) => digest),
    [v1.layer.digest],
  );
});

test("unrelated layers have no delta, and are compared only once", async (t) => {
  const world = await openDeltaWorld(t);
  const app = world.repository("library/app");
  await push(app, "1", unrelated);
  await push(app, "2", v2);
  assert.equal(await fetchDelta(app, pairOf(unrelated, v2)), null);
  while (world.hooks.made < 1) await world.env.clock.sleep(10);
  assert.equal(await fetchDelta(app, pairOf(unrelated, v2)), null);
  assert.equal(world.hooks.made, 1);
});

test("a delta needs both blobs in a repository that the caller may use", async (t) => {
  const world = await openDeltaWorld(t);
  await world.api("POST", "/projects", { project_name: "secret" });
  const [secret, open] = [world.repository("secret/app"), world.repository("library/app")];
  await push(secret, "1", v1);
  await push(secret, "2", v2);
  await push(open, "2", v2);
  const delta = await fetchDelta(secret, pairOf(v1, v2));
  assert.ok(delta !== null);
  assert.equal(await fetchDelta(world.anonymous("secret/app"), pairOf(v1, v2)), null);
  assert.equal(await listBases(world.anonymous("secret/app"), v2), null);
  assert.equal(await fetchDelta(open, pairOf(v1, v2)), null);
  assert.equal(await upload(open, pairOf(v1, v3), await makeDelta(v1, v3)), false);
  const next = await makeDelta(v2, v3);
  assert.equal(await upload(world.anonymous("library/app"), pairOf(v2, v3), next), false);
  assert.equal(await upload(open, pairOf(v2, v3), next), true);
});

test("an image that the pull policy denies is not offered as a base", async (t) => {
  const world = await openDeltaWorld(t);
  const app = world.repository("library/app");
  await push(app, "1", v1);
  await push(app, "2", v2);
  await world.api("PUT", "/projects/library", {
    metadata: { enable_content_trust_cosign: "true" },
  });
  assert.deepEqual((await listBases(app, v2))?.bases, []);
  assert.equal(await fetchDelta(app, pairOf(v1, v2)), null);
});

test("a delta is made only from a base that the registry offers", async (t) => {
  const world = await openDeltaWorld(t);
  const app = world.repository("library/app");
  await push(app, "1", v1);
  await push(app, "2", v2);
  assert.ok((await app.putBlob(v3.layer.digest, bytesSource(v3.layer.bytes))).ok);
  const anonymous = world.anonymous("library/app");
  for (const pair of [pairOf(v3, v2), pairOf(v2, v3), pairOf(v2, v2)])
    assert.equal(await fetchDelta(anonymous, pair), null);
  assert.equal(world.hooks.made, 0);
  // Like a supernode, this client has not asked for the bases.
  assert.notEqual(await fetchDelta(anonymous, pairOf(v1, v2)), null);
  assert.match(world.logs.join(""), /"deltaBytes":\d+,"durationMs":\d+,"msg":"made a delta"/);
});

test("a cached delta is not served after its base is deleted", async (t) => {
  const app = (await openDeltaWorld(t)).repository("library/app");
  await push(app, "1", v1);
  await push(app, "2", v2);
  assert.notEqual(await fetchDelta(app, pairOf(v1, v2)), null);
  assert.ok((await app.deleteManifest({ type: "digest", digest: v1.image.manifest.digest })).ok);
  assert.deepEqual((await listBases(app, v2))?.bases, []);
  await app.deleteBlob(v1.layer.digest);
  assert.equal(await fetchDelta(app, pairOf(v1, v2)), null);
});

test("a cached delta is not served after its image is purged", async (t) => {
  const world = await openDeltaWorld(t);
  const app = world.repository("library/app");
  await push(app, "1", v1);
  await push(app, "2", v2);
  assert.notEqual(await fetchDelta(app, pairOf(v1, v2)), null);
  await world.api("DELETE", "/projects/library/repositories/app/artifacts/2?permanent=true");
  assert.equal(await fetchDelta(app, pairOf(v1, v2)), null);
});

test("an uploaded delta is stored only if it gives the digest and fits the quota", async (t) => {
  const world = await openDeltaWorld(t);
  const size = v1.layer.bytes.length;
  await world.api("POST", "/projects", {
    project_name: "small",
    storage_limit: Math.round(2.5 * size),
  });
  const app = world.repository("small/app");
  await push(app, "1", v1);
  const [pair, delta] = [pairOf(v1, v2), await makeDelta(v1, v2)];
  const wrong: [DeltaPair, Uint8Array][] = [
    [pair, delta.subarray(0, -9)],
    [pair, Buffer.alloc(300_000, 7)],
    [pair, await makeDelta(v1, v3)],
    [pair, v2.layer.bytes],
    [{ ...pair, size: pair.size - 1 }, delta],
    [{ ...pair, size: 5 * size }, delta],
  ];
  for (const [claimed, bytes] of wrong) assert.equal(await upload(app, claimed, bytes), false);
  assert.equal((await app.headBlob(pair.digest)).ok, false);
  assert.equal(await upload(app, pair, delta), true);
  const stored = await app.getBlob(pair.digest);
  assert.ok(stored.ok);
  assert.ok(Buffer.concat(await Array.fromAsync(stored.value.stream)).equals(v2.layer.bytes));
  assert.equal(await upload(app, pairOf(v1, v3), await makeDelta(v1, v3)), false);
});

test("a registry with little memory offers no deltas", async (t) => {
  const world = await openDeltaWorld(t, { budgetBytes: 64 * 2 ** 20 });
  const app = world.repository("library/app");
  await push(app, "1", v1);
  await push(app, "2", v2);
  assert.equal(deltasOf(app).isOffered(), false);
  assert.equal(await fetchDelta(app, pairOf(v1, v2)), null);
});
