import assert from "node:assert/strict";
import { rename, rm, truncate, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { IoError, ok } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { computeDigest } from "@sampan/oci/model";
import { copyArtifact } from "@sampan/oci/remote";
import { overriding } from "../../base/blobs/overriding.ts";
import { readBlobBody } from "../../base/blobs/whole-body.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { repository, tag, value } from "../../base/meta/testing/meta-world.ts";
import { createArtifactContent } from "../../content/artifacts/artifact-content.ts";
import { deleteArtifact } from "../../content/artifacts/deletion/artifact-removal.store.ts";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { readBlobRecord } from "../../content/damage/damage.store.ts";
import { listDamaged } from "../../content/damage/stored.store.ts";
import { listSuspects } from "../../content/damage/suspects.store.ts";
import { damage as damageContent } from "../../content/damage/testing/damaging.ts";
import { reportSuspect } from "../../content/damage/verification.ts";
import {
  manifestOf,
  ociManifest,
  type RegistryWorld,
  worldTest,
} from "../../content/distribution/testing/registry-world.ts";
import { tagRecords } from "../../content/manifests/manifest-records.ts";
import { deleteManifest } from "../../content/manifests/manifest-removal.ts";
import { saveTrashSettings } from "../../content/trash/period/period.store.ts";
import { createHold } from "../../recovery/backup/holds.store.ts";
import { readHeldBlob } from "../../recovery/backup/reading.ts";
import { createStoreCheck } from "./check.ts";
import { blobStoreEmpty, contentDamaged } from "./damage.health.ts";

/** It is large enough to have piece hashes. */
const layer = Buffer.alloc(1_500_000, "layer");
const digest = computeDigest(layer);
const app = repository("library/app");
const blobPath = `/v2/library/app/blobs/${digest}`;
const tagPath = "/v2/library/app/manifests/v1";

async function push(world: RegistryWorld): Promise<void> {
  await world.pushBlob("library/app", layer);
  const headers = { "content-type": ociManifest };
  await world.expect(201, "PUT", tagPath, { body: manifestOf(layer, []), headers });
}

async function shown(
  world: Pick<RegistryWorld, "env" | "store" | "blobs">,
  check = contentDamaged,
): Promise<string> {
  const { env, store, blobs } = world;
  const problems = await check.run(
    { env, store, blobs, verifying: new SingleFlight() },
    new AbortController().signal,
  );
  return problems.map(({ message }) => message).join("\n");
}

const storeCheck = ({ env, store, blobs, parts }: RegistryWorld) =>
  createStoreCheck(env, { store, blobs, hash: parts.hash }).page(null);

async function backUp({ env, store, blobs }: RegistryWorld): Promise<void> {
  value(await createHold(env, store, { id: "b", actor: "tester" }));
  const blob = { digest, bytes: layer.length, location: "" };
  await assert.rejects(readHeldBlob(env, { store, blobs, version: "1" }, "b", blob));
}

type Step = (world: RegistryWorld, path: string) => Promise<unknown>;
const overwrite: Step = (_, path) => writeFile(path, Buffer.alloc(layer.length));
const cases: readonly [name: string, damage: Step, find: Step, message: RegExp][] = [
  [
    "a lost file in a GET",
    (_, path) => rm(path),
    (world) => world.expect(500, "GET", blobPath),
    /^A blob is missing from the blob store. It is used by library\/app:v1.$/,
  ],
  [
    "a short file in a HEAD",
    (_, path) => truncate(path, 9),
    (world) => world.expect(404, "HEAD", blobPath),
    /has the wrong size/,
  ],
  ["a lost file in a backup", (_, path) => rm(path), backUp, /is missing/],
  ["a changed file in a store check", overwrite, storeCheck, /does not match its digest/],
  [
    "a changed file in a request for piece hashes",
    overwrite,
    (world) => world.expect(404, "GET", `/v2/library/app/_sampan/pieces/${digest}`),
    /does not match its digest/,
  ],
  [
    "a changed file in a repeated download",
    overwrite,
    async (world) => {
      while ((await marked(world)).length === 0) await world.send("GET", blobPath);
    },
    /does not match its digest/,
  ],
  [
    "a changed file in a replication",
    overwrite,
    async ({ parts }) => {
      const blob = value(await parts.localRepository(app, "tester").getBlob(digest));
      await assert.rejects(buffer(blob.stream));
    },
    /does not match its digest/,
  ],
  [
    "a changed file in a chart download",
    overwrite,
    async ({ parts }) => {
      const caller = { identity: { type: "anonymous" }, clientAddress: null } as const;
      const { body } = await parts.pullFor(caller, app, {})("blobs", digest);
      assert.ok(body !== null);
      await assert.rejects(readBlobBody(body), /is damaged/);
    },
    /does not match its digest/,
  ],
  [
    "a changed file in an addition",
    overwrite,
    (world) =>
      withSnapshot(world.store, (reader) =>
        createArtifactContent(world.env, world).blob(reader, { digest, size: layer.length }),
      ),
    /does not match its digest/,
  ],
  [
    "an unreadable record in a store check",
    ({ store }) => store.transact(async (it) => it.put(blobRecords.key(digest), Uint8Array.of(1))),
    storeCheck,
    /cannot read the record/,
  ],
];

for (const [name, damage, find, message] of cases) {
  worldTest(`${name} is a finding until the blob is pushed again`, {}, async (world) => {
    await push(world);
    const record = await withSnapshot(world.store, (reader) => readBlobRecord(reader, digest));
    const body = record && world.blobs.body(record.location, { start: 0, end: 1 });
    assert.ok(body?.type === "file");
    await damage(world, body.path);
    await find(world, body.path);
    await world.restart();
    assert.match(await shown(world), message);
    await storeCheck(world);
    assert.notEqual(await shown(world), "");
    await push(world);
    assert.equal(await shown(world), "");
    assert.deepEqual(
      await withSnapshot(world.store, (it) => listSuspects(it, { after: null, limit: 9 })),
      [],
    );
  });
}

worldTest(
  "an unreadable tag in a pull is a finding until it is pushed again",
  {},
  async (world) => {
    await push(world);
    const key = tagRecords.key({ repository: repository("library/app"), tag: tag("v1") });
    await world.store.transact(async (transaction) => transaction.put(key, Uint8Array.of(1)));
    await world.expect(500, "GET", tagPath);
    assert.match(await shown(world), /cannot read the record of .*library\/app:v1/);
    await push(world);
    assert.equal(await shown(world), "");
  },
);

const child = Buffer.from(manifestOf(layer, []));
const ociIndex = "application/vnd.oci.image.index.v1+json";
const manifests = [{ mediaType: ociManifest, digest: computeDigest(child), size: child.length }];
const index = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: ociIndex, manifests }));
const indexPath = `/v2/library/app/manifests/${computeDigest(index)}`;
const indexRemedies: Record<string, (world: RegistryWorld) => Promise<unknown>> = {
  "its child is pushed again": push,
  "it is deleted": (world) => world.expect(202, "DELETE", indexPath),
};

for (const [name, remedy] of Object.entries(indexRemedies)) {
  worldTest(`an incomplete index is a finding until ${name}`, {}, async (world) => {
    await push(world);
    await world.expect(201, "PUT", indexPath, {
      body: index,
      headers: { "content-type": ociIndex },
    });
    // This skips the rule that protects children, as the first release did.
    const target = { repository: repository("library/app"), digest: computeDigest(child) };
    const by = { actor: "admin", nowMs: world.env.clock.now() };
    value(await deleteManifest(world.store, { ...target, ...by }));
    await storeCheck(world);
    assert.match(await shown(world), /references sha256:\w+, which is missing from library\/app/);
    await remedy(world);
    assert.equal(await shown(world), "");
    await storeCheck(world);
    assert.equal(await shown(world), "");
  });
}

async function pathOf(world: RegistryWorld, blob = digest): Promise<string> {
  const record = await withSnapshot(world.store, (reader) => readBlobRecord(reader, blob));
  const body = record && world.blobs.body(record.location, { start: 0, end: 1 });
  assert.ok(body?.type === "file");
  return body.path;
}

async function marked({ store }: RegistryWorld) {
  return (await withSnapshot(store, (it) => listDamaged(it, { after: null, limit: 99 }))).records;
}

worldTest("a lost blob that no image uses is marked, but not reported", {}, async (world) => {
  await push(world);
  const spare = Buffer.from("spare");
  await world.pushBlob("library/app", spare);
  await rm(await pathOf(world, computeDigest(spare)));
  const unused = async () => (await storeCheck(world)).findings.map((each) => each.unused);
  assert.deepEqual(await unused(), [true]);
  assert.equal(await shown(world), "");
  assert.equal((await marked(world)).length, 1);
  await world.expect(404, "HEAD", `/v2/library/app/blobs/${computeDigest(spare)}`);
  await world.pushBlob("library/app", spare);
  assert.deepEqual(await unused(), []);

  await overwrite(world, await pathOf(world));
  const by = { actor: "admin", nowMs: world.env.clock.now() };
  value(await saveTrashSettings(world.store, { retentionMs: 86_400_000 }));
  const target = { repository: app, digest: computeDigest(child) };
  value(await deleteArtifact(world.store, { ...target, ...by }));
  assert.deepEqual(await unused(), [undefined]);
  assert.match(await shown(world), /in the recycle bin/);
});

worldTest("no request uses a marked blob until its bytes are back", {}, async (world) => {
  await push(world);
  const allPath = "/v2/library/app/manifests/all";
  await world.expect(201, "PUT", allPath, { body: index, headers: { "content-type": ociIndex } });
  const path = await pathOf(world);
  await overwrite(world, path);
  const [finding] = (await storeCheck(world)).findings;
  assert.match(finding?.detail ?? "", /used by library\/app:v1, library\/app:all$/);
  await world.expect(500, "GET", blobPath, { headers: { range: "bytes=0-9" } });
  for (const each of [blobPath, tagPath, allPath]) await world.expect(404, "HEAD", each);
  await world.expect(200, "HEAD", allPath, { headers: { "user-agent": "containerd/2.0" } });
  await world.expect(202, "POST", `/v2/library/b/blobs/uploads/?mount=${digest}&from=library/app`);
  await world.expect(404, "PUT", `${tagPath}1`, {
    body: child,
    headers: { "content-type": ociManifest },
  });
  await writeFile(path, layer);
  await world.expect(200, "GET", blobPath);
  await world.expect(200, "HEAD", allPath);
  assert.equal(await shown(world), "");
});

worldTest("a copy sends the damaged layer of an image that the target has", {}, async (world) => {
  await push(world);
  await overwrite(world, await pathOf(world));
  await storeCheck(world);
  const target = world.parts.localRepository(app, "tester");
  const getBlob = async () => ok({ bytes: layer.length, stream: Readable.from([layer]) });
  const reference = { type: "tag", tag: tag("v1") } as const;
  const copied = await copyArtifact(
    {
      repository: { ...target, getBlob },
      reference,
      platform: null,
      referrers: false,
      signal: undefined,
    },
    { repository: target, reference, existing: "keep", mountFrom: null, blobsAtOnce: 1 },
    { planned() {}, moved() {}, finished() {} },
  );
  assert.equal(value(copied).blobs.copied, 1);
  assert.deepEqual((await storeCheck(world)).findings, []);
});

worldTest("an empty volume marks nothing, but any number of lost files do", {}, async (world) => {
  await push(world);
  const others = Array.from({ length: 70 }, (_, at) => Buffer.from(`blob ${at}`));
  await Promise.all(others.map((each) => world.pushBlob("library/app", each)));
  const volume = dirname(dirname(await pathOf(world)));
  await rename(volume, `${volume}.away`);
  await world.expect(500, "GET", blobPath);
  assert.equal(await shown(world), "");
  assert.match(await shown(world, blobStoreEmpty), /has none of the blobs/);
  assert.match(blobStoreEmpty.remedy, /bucket, container or mounted directory/);
  assert.deepEqual(await marked(world), []);
  await rename(`${volume}.away`, volume);
  assert.equal(await shown(world, blobStoreEmpty), "");
  for (const each of others) await rm(await pathOf(world, computeDigest(each)));
  for (const each of others) await reportSuspect(world.env, world, computeDigest(each));
  assert.equal((await marked(world)).length, others.length);
  assert.equal(await shown(world), "");

  let nowMs = 0;
  const clock = Object.create(world.env.clock, { monotonic: { value: () => (nowMs += 5_000) } });
  const { store, blobs } = world;
  const late = { env: { ...world.env, clock }, store, blobs };
  assert.match(await shown(late), /may have missed a damaged image/);
});

worldTest("an unmounted volume marks nothing, even if it has new blobs", {}, async (world) => {
  await push(world);
  await rm(await pathOf(world));
  await world.pushBlob("library/app", Buffer.from("new"));
  const blobs = overriding(world.blobs, { isDetached: async () => true });
  assert.equal(await reportSuspect(world.env, { store: world.store, blobs }, digest), false);
  assert.equal(await reportSuspect(world.env, world, digest), true);
});

worldTest("a manifest that changes after it was served is refused", {}, async (world) => {
  await push(world);
  await world.expect(200, "GET", tagPath);
  await damageContent(world, computeDigest(child), "alter");
  await world.expect(500, "GET", tagPath);
  await push(world);
  await world.expect(200, "GET", tagPath);
});

worldTest("a blob store that refuses or times out marks nothing", {}, async (world) => {
  await push(world);
  const { env, store, blobs } = world;
  for (const code of ["io", "unavailable"]) {
    const hash = () => Promise.reject(new IoError(code, "no access"));
    assert.equal(await reportSuspect(env, { store, blobs, hash }, digest), false);
  }
  assert.deepEqual(await marked(world), []);
});
