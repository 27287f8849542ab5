import assert from "node:assert/strict";
import { rm, truncate, writeFile } from "node:fs/promises";
import { SingleFlight } from "@sampan/env/async";
import { computeDigest } from "@sampan/oci/model";
import { deleteManifest } from "../../content/manifests/manifest-removal.ts";
import {
  manifestOf,
  ociManifest,
  type RegistryWorld,
  worldTest,
} from "../../distribution/testing/registry-world.ts";
import { blobKey, tagKey } from "../../meta/keys.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { repository, tag, value } from "../../meta/testing/meta-world.ts";
import { createHold } from "../backup/holds.store.ts";
import { readHeldBlob } from "../backup/reading.ts";
import { createStoreCheck } from "./check.ts";
import { contentDamaged } from "./damage.health.ts";
import { readBlobRecord } from "./damage.store.ts";
import { listSuspects } from "./suspects.store.ts";

/** It is large enough to have piece hashes. */
const layer = Buffer.alloc(1_500_000, "layer");
const digest = computeDigest(layer);
const blobPath = `/v2/library/app/blobs/${digest}`;
const tagPath = "/v2/library/app/manifests/v1";

async function push(world: RegistryWorld): Promise<void> {
  await world.pushBlob("library/app", layer);
  const headers = { "content-type": ociManifest };
  await world.expect(201, "PUT", tagPath, { body: manifestOf(layer, []), headers });
}

async function shown(world: RegistryWorld, check = contentDamaged): Promise<string> {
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
    "an unreadable record in a store check",
    ({ store }) => store.transact(async (it) => it.put(blobKey(digest), Uint8Array.of(1))),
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
    const key = tagKey(repository("library/app"), tag("v1"));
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
