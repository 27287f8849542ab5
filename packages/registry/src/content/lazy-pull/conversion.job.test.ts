// The conversion job under faults, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, type Digest, parseManifest, type RepositoryName } from "@sampan/oci/model";
import { buildImage, buildIndex, content } from "@sampan/oci/testing";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { createJobWorker } from "../../base/jobs/worker.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import {
  type MetaWorld,
  nowMs,
  repository,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { deleteArtifact } from "../artifacts/deletion/artifact-removal.store.ts";
import { findBlob } from "../blobs/blob-links.ts";
import { findManifest } from "../manifests/manifests.ts";
import { uploadRecords } from "../uploads/uploads.ts";
import { createConversionJobs } from "./conversion.job.ts";
import { whyNoCopy } from "./explanations.ts";
import { removeCopy } from "./removal.ts";
import { requestConversion } from "./requests.ts";
import { lazyPullStates } from "./status.ts";
import { convertInProcess, layerOf, storeImage } from "./testing/images.ts";

const [app, web] = [repository("library/app"), repository("library/web")];
const [base, top, extra] = [layerOf("base"), layerOf("top"), layerOf("extra")];
const image = buildImage([base, top]);
const { digest } = image.manifest;
const by = { actor: "tester", nowMs };

function openWorld(meta: MetaWorld) {
  const { env, store, read } = meta;
  const blobs = createMemoryBlobs(env);
  const stop = new AbortController();
  const running: Promise<void>[] = [];
  const converted: string[] = [];
  const hashed: Digest[] = [];
  const state = async (name: RepositoryName, original: Digest) =>
    (await read((reader) => lazyPullStates(reader, name, [original])))[0] ?? assert.fail();
  return {
    ...meta,
    blobs,
    converted,
    hashed,
    state,
    /** Starts a registry process. One with a store of its own is not waited for. */
    start(during: (layer: string) => Promise<string | null> = async () => null, own?: Store) {
      const convertLayer = convertInProcess((layer) => {
        converted.push(layer);
        return during(layer);
      });
      const hashPieces = async (layer: Digest) => hashed.push(layer);
      const deps = { store: own ?? store, blobs, convertLayer, hashPieces };
      const kinds = createConversionJobs(env, deps);
      const worker = createJobWorker(env, { ...deps, kinds }, { owner: env.random.uuid() });
      const run = runLoops(env, [worker.loop], stop.signal);
      if (own === undefined) running.push(run);
    },
    async request(name: RepositoryName, original: Digest, isBulk = false) {
      const request = { ...by, repository: name, digest: original, trigger: "MANUAL" } as const;
      const body = async (transaction: Parameters<typeof requestConversion>[0]) =>
        ok(await requestConversion(transaction, { ...request, isBulk, nowMs: env.clock.now() }));
      return value(await runTransaction<string, never>(store, body));
    },
    async ended(name: RepositoryName, original: Digest) {
      for (let seconds = 0; seconds < 600; seconds += 1) {
        const now = await state(name, original);
        if (now.status !== "Pending" && now.status !== "Running") return now;
        await env.clock.sleep(1_000);
      }
      return assert.fail("the conversion does not end");
    },
    /** Returns how many uploads are open, and whether the repository has the converted `base`. */
    async leftovers() {
      const doubled = computeDigest(Buffer.concat([base.bytes, base.bytes]));
      const uploads = await read((reader) => entriesOf(reader, uploadRecords.prefix));
      const link = await read((reader) => findBlob(reader, app, doubled));
      return { uploads: uploads.length, hasBase: link !== null };
    },
    async close() {
      stop.abort();
      await Promise.all(running);
    },
  };
}

function check(
  sentence: string,
  body: (world: ReturnType<typeof openWorld>) => Promise<void>,
): void {
  test(sentence, () =>
    withMeta({}, async (meta) => {
      const world = openWorld(meta);
      await storeImage(world, app, image, ["v1"]);
      await body(world).finally(() => world.close());
    }),
  );
}

const nothingLeft = { uploads: 0, hasBase: false };

check(
  "a layer that two repositories share is converted once, also by two processes",
  async (world) => {
    const other = buildImage([base, extra]);
    await storeImage(world, web, other, ["v1"]);
    const slowly = () => world.env.clock.sleep(5_000).then(() => null);
    await world.request(app, digest);
    world.start(slowly);
    await world.env.clock.sleep(300);
    assert.equal(await world.request(app, digest), "in-progress");
    await world.request(web, other.manifest.digest);
    world.start(slowly);
    assert.deepEqual((await world.ended(web, other.manifest.digest)).tags, ["v1-esgz"]);
    assert.deepEqual((await world.ended(app, digest)).tags, ["v1-esgz"]);
    assert.deepEqual(world.converted.sort(), [base.digest, top.digest, extra.digest].sort());
    assert.equal(new Set(world.hashed).size, 3);
    assert.equal(await world.request(app, digest), "converted");
  },
);

check("an index gets copies of its Linux images, and keeps the others", async (world) => {
  const windows = buildImage([extra], { platform: { architecture: "amd64", os: "windows" } });
  const index = buildIndex([image, windows]);
  await storeImage(world, app, windows);
  await storeImage(world, app, index, ["all"]);
  await world.request(app, index.manifest.digest);
  await world.request(app, windows.manifest.digest);
  world.start();
  const copy = (await world.ended(app, index.manifest.digest)).digest as Digest;
  const found = await world.read((reader) =>
    findManifest(reader, app, { type: "digest", digest: copy }),
  );
  assert.ok(found?.content.type === "inline");
  const manifest = value(parseManifest(found.content.bytes, found.mediaType));
  assert.deepEqual(manifest.type === "index" && manifest.children.map((child) => child.digest), [
    (await world.state(app, digest)).digest,
    windows.manifest.digest,
  ]);
  assert.match(
    (await world.ended(app, windows.manifest.digest)).error ?? "",
    /not an image for Linux/,
  );
  assert.equal(await world.request(app, copy), "not-convertible");
  const child = { ...by, repository: app, digest };
  assert.equal(value(await removeCopy(world.store, child)).outcome, "kept");
  assert.equal(
    value(await removeCopy(world.store, { ...child, withIndexes: true })).outcome,
    "removed",
  );
  assert.equal((await world.state(app, index.manifest.digest)).status, "None");
});

check("an index fails if it would keep a child with a pushed table of contents", async (world) => {
  const windows = buildImage([extra], { platform: { architecture: "amd64", os: "windows" } });
  const json = JSON.parse(Buffer.from(windows.manifest.bytes).toString());
  json.layers[0].annotations = { "containerd.io/snapshot/stargz/toc.digest": digest };
  const manifest = content(windows.manifest.mediaType, Buffer.from(JSON.stringify(json)));
  const index = buildIndex([image, { ...windows, manifest }]);
  await storeImage(world, app, { ...windows, manifest });
  await storeImage(world, app, index, ["all"]);
  await world.request(app, index.manifest.digest);
  world.start();
  const { error = "" } = await world.ended(app, index.manifest.digest);
  assert.match(error, /cannot check the tables of contents/);
  assert.deepEqual(await world.leftovers(), nothingLeft);
});

check("a bulk conversion gives way to the others after its current layer", async (world) => {
  const [old, first, second] = [layerOf("old"), layerOf("first"), layerOf("second")];
  const [waiting, pushed] = [buildImage([old]), buildImage([first, second])];
  await world.request(app, digest, true);
  for (const each of [waiting, pushed]) {
    await storeImage(world, app, each);
    await world.request(app, each.manifest.digest, true);
  }
  world.start(() => world.env.clock.sleep(20_000).then(() => null));
  await world.env.clock.sleep(5_000);
  assert.equal(await world.request(app, pushed.manifest.digest), "queued");
  assert.equal(await world.request(app, pushed.manifest.digest, true), "in-progress");
  assert.equal((await world.ended(app, waiting.manifest.digest)).status, "Success");
  assert.deepEqual(
    world.converted,
    [base, first, second, top, old].map((layer) => layer.digest),
  );
});

check("the reason for a missing copy follows its conversion", async (world) => {
  const why = async (name = "v1-esgz") =>
    String(await world.read((reader) => whyNoCopy(reader, app, name)));
  assert.match(await why(), /lazy pull is off.*sampan artifact convert library\/app:v1$/);
  assert.deepEqual([await why("v2-esgz"), await why("v2")], ["null", "null"]);
  await world.request(app, digest);
  assert.match(await why(), /is queued/);
  world.start(() => world.env.clock.sleep(10_000).then(() => "it is no tar archive"));
  await world.env.clock.sleep(5_000);
  assert.match(await why(), /is running/);
  await world.ended(app, digest);
  assert.match(await why(), /failed .*it is no tar archive/);
});

check("a bad layer fails the job at once with the cause, and leaves nothing", async (world) => {
  await world.request(app, digest);
  world.start(async (layer) => (layer === top.digest ? "it is no tar archive" : null));
  assert.deepEqual(await world.ended(app, digest), {
    status: "Error",
    error: `cannot convert the layer ${top.digest}: it is no tar archive`,
  });
  assert.equal(world.converted.length, 2);
  assert.deepEqual(await world.leftovers(), nothingLeft);
  assert.equal(await world.request(app, digest), "queued");
});

check("a passing fault is retried, and finished layers are not converted again", async (world) => {
  await world.request(app, digest);
  world.start(async () => {
    if (world.converted.length === 2) throw new IoError("unavailable", "the bucket is down");
    return null;
  });
  assert.equal((await world.ended(app, digest)).status, "Success");
  assert.deepEqual(world.converted, [base.digest, top.digest, top.digest]);
  assert.deepEqual(await world.leftovers(), { uploads: 0, hasBase: true });
});

check("another process resumes the job of a killed one, and discards its upload", async (world) => {
  const never = new Promise<never>(() => {});
  let isKilled = false;
  const { store } = world;
  const mortal: Store = {
    snapshot: (at) => (isKilled ? never : store.snapshot(at)),
    transact: (body) => (isKilled ? never : store.transact(body)),
    outlive: () => store.outlive(),
    close: async () => {},
  };
  await world.request(app, digest);
  world.start(async (layer) => {
    isKilled = layer === top.digest;
    return isKilled ? never : null;
  }, mortal);
  await world.env.clock.sleep(5_000);
  assert.deepEqual(await world.state(app, digest), { status: "Running" });
  assert.deepEqual(await world.leftovers(), { uploads: 1, hasBase: true });
  world.start();
  assert.equal((await world.ended(app, digest)).status, "Success");
  assert.deepEqual(world.converted, [base.digest, top.digest, top.digest]);
  assert.deepEqual(await world.leftovers(), { uploads: 0, hasBase: true });
});

for (const [what, end] of [
  ["deleting the original", deleteArtifact],
  ["removing the copy", removeCopy],
] as const) {
  check(`${what} during a conversion ends it, and leaves nothing`, async (world) => {
    await world.request(app, digest);
    world.start(async (layer) => {
      if (layer === top.digest) {
        assert.ok((await end(world.store, { ...by, repository: app, digest })).ok);
      }
      return null;
    });
    await world.env.clock.sleep(10_000);
    assert.equal(world.converted.length, 2);
    assert.deepEqual(await world.state(app, digest), { status: "None" });
    assert.deepEqual(await world.leftovers(), nothingLeft);
  });
}

check("a conversion waits while the registry is read-only", async (world) => {
  const setReadOnly = async (read_only: boolean) =>
    value(await changeConfiguration(world.store, { ...by, change: { read_only } }));
  await world.request(app, digest);
  await setReadOnly(true);
  world.start();
  await world.env.clock.sleep(25_000);
  assert.deepEqual(world.converted, []);
  await setReadOnly(false);
  assert.equal((await world.ended(app, digest)).status, "Success");
});
