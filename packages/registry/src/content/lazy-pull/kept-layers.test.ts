// What a running container can still read after its image is deleted.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { mock } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { app } from "../../access/api/testing/content.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { collect } from "../../base/meta/testing/deletion-world.ts";
import { turnOn } from "../../projects/undo/testing/restore-world.ts";
import { gateTest } from "../../security/vulnerability-policy/testing/gate-world.ts";
import { locateBlob } from "../blobs/blob-links.ts";
import { expireLeases, layerLeaseMs, leaseNoticeMs, putLease } from "../blobs/layer-leases.ts";
import { createLayerReads } from "../distribution/layer-reads.ts";
import {
  manifestOf,
  ociManifest,
  type RegistryWorld,
  worldTest,
} from "../distribution/testing/registry-world.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import { checkedBlobsMax, purgeEntries } from "../trash/entries/purge.store.ts";
import { saveTrashSettings } from "../trash/period/period.store.ts";

const range = { range: "bytes=0-1" };
const contentOf = (text: string, mediaType = ociManifest) => {
  const bytes = Buffer.from(text);
  return { bytes, mediaType, digest: computeDigest(bytes) };
};
const [base, own, plain] = [contentOf("lazy base"), contentOf("lazy top"), contentOf("ordinary")];

function imageOf(name: string, layers: readonly (typeof base)[]) {
  const config = contentOf(JSON.stringify({ name }));
  const json = JSON.parse(
    String(
      manifestOf(
        config.bytes,
        layers.map(({ bytes }) => bytes),
      ),
    ),
  );
  for (const layer of json.layers) {
    if (layer.digest !== plain.digest)
      layer.annotations = { "containerd.io/snapshot/stargz/toc.digest": layer.digest };
  }
  return { config, layers, manifest: contentOf(JSON.stringify(json)) };
}

async function push(
  world: RegistryWorld,
  { config, layers, manifest }: ReturnType<typeof imageOf>,
) {
  for (const { bytes } of [config, ...layers]) await world.pushBlob(app, bytes);
  const sent = { headers: { "content-type": ociManifest }, body: manifest.bytes };
  await world.expect(201, "PUT", `/v2/${app}/manifests/${manifest.digest}`, sent);
  return manifest;
}

const read = async (world: RegistryWorld, { digest }: typeof base) =>
  (await world.send("GET", `/v2/${app}/blobs/${digest}`, { headers: range })).status;

gateTest(
  "the bin serves ranges to the repository's readers, and nothing to pushes",
  async (world) => {
    await turnOn(world.store);
    const image = imageOf("one", [base, plain]);
    await world.push(image, "1");
    const status = async (line: string, headers = {}) =>
      (await world.send(line, { headers })).status;
    assert.equal(await status(`DELETE /v2/team/app/manifests/${image.manifest.digest}`), 202);
    const [guest, stranger] = [await world.addUser("gil", "guest"), await world.addUser("sam")];
    for (const { digest } of image.layers) {
      const path = `/v2/team/app/blobs/${digest}`;
      assert.equal(
        await status(`GET ${path}`, { ...range, authorization: guest.authorization }),
        206,
      );
      assert.match(
        String(await status(`GET ${path}`, { ...range, authorization: stranger.authorization })),
        /40[13]/,
      );
      assert.equal(await status(`HEAD ${path}`, range), 404);
      assert.equal(await status(`GET /v2/team/other/blobs/${digest}`, range), 404);
      assert.equal(await status(`GET /v2/library/app/blobs/${digest}`, range), 404);
      assert.equal(
        await status(`POST /v2/team/other/blobs/uploads/?mount=${digest}&from=team/app`),
        202,
      );
    }
    assert.equal(
      (await world.api(`DELETE /projects/team/trash?digest=${image.manifest.digest}`)).status,
      200,
    );
    for (const { digest } of image.layers)
      assert.equal(await status(`GET /v2/team/app/blobs/${digest}`, range), 404);
  },
);

gateTest("without a bin, a mounted layer outlives its repository until a purge", async (world) => {
  await world.setPolicy({ trash_retention: "off" });
  await world.push(imageOf("one", [base]), "1");
  const status = async () =>
    (await world.send(`GET /v2/team/app/blobs/${base.digest}`, { headers: range })).status;
  assert.equal(await status(), 206);
  assert.equal((await world.api("DELETE /projects/team/repositories/app")).status, 200);
  for (const filter of ["repository=other", "repository=app&tag=2", "all=true"]) {
    assert.equal(await status(), 206);
    assert.equal((await world.api(`DELETE /projects/team/trash?${filter}`)).status, 200);
  }
  assert.equal(await status(), 404);
});

worldTest(
  "garbage collection takes a lazy layer only after its last read has expired",
  {},
  async (world) => {
    const { env, store } = world;
    await saveTrashSettings(store, { retentionMs: 0 });
    const { digest } = await push(world, imageOf("one", [base, own, plain]));
    assert.deepEqual([await read(world, base), await read(world, plain)], [206, 206]);
    await world.expect(202, "DELETE", `/v2/${app}/manifests/${digest}`);
    const collectNow = async (laterMs = 0) => {
      const clock = Object.create(env.clock, { now: { value: () => env.clock.now() + laterMs } });
      await expireLeases(clock, store, new AbortController().signal);
      await collect({ calm: store, read: (body) => withSnapshot(store, body) });
      return await Promise.all([base, own, plain].map((layer) => read(world, layer)));
    };
    assert.deepEqual(await collectNow(), [206, 404, 404]);
    await world.check();
    const lease = { digest: base.digest, projectId: 1, path: "app" };
    await store.transact((transaction) =>
      putLease(transaction, lease, env.clock.now() - layerLeaseMs - 1),
    );
    // As after a week in read-only mode, nodes first get the time to renew it.
    assert.deepEqual(await collectNow(), [206, 404, 404]);
    assert.deepEqual(await collectNow(), [206, 404, 404]);
    assert.deepEqual(await collectNow(leaseNoticeMs), [404, 404, 404]);
    assert.equal(await withSnapshot(store, (reader) => locateBlob(reader, base.digest)), null);
    await world.check();
  },
);

worldTest(
  "a read sets the pull time of the only image that has the lazy layer",
  {},
  async (world) => {
    const images = [
      await push(world, imageOf("one", [base, own])),
      await push(world, imageOf("two", [base, plain])),
    ];
    for (const layer of [base, own, plain]) await read(world, layer);
    await world.pulls.flush();
    const keys = images.map(({ digest }) => pullTimes.key({ repository: app, digest }));
    const times = await withSnapshot(world.store, (reader) => reader.getMany(keys));
    assert.deepEqual(
      times.map((time) => time !== null),
      [true, false],
    );
  },
);

worldTest("a purge of more blobs than it reports on still ends their leases", {}, async (world) => {
  await turnOn(world.store);
  const { digest } = await push(world, imageOf("one", [base]));
  assert.equal(await read(world, base), 206);
  await world.expect(202, "DELETE", `/v2/${app}/manifests/${digest}`);
  const blobs = Array.from(
    { length: checkedBlobsMax + 1 },
    (_, index) => contentOf(`${index}`).digest,
  );
  const purge = {
    project: "library" as ProjectName,
    actor: "admin",
    nowMs: world.env.clock.now(),
    blobs,
  };
  assert.ok((await purgeEntries(world.store, { projectId: 1, digest }, purge)).ok);
  assert.equal(await read(world, base), 404);
});

worldTest("reads go on while the store cannot commit a lease", {}, async (world) => {
  await push(world, imageOf("one", [base]));
  const hung = new EventEmitter();
  const transact = mock.method(
    world.store,
    "transact",
    () => new Promise<never>(() => hung.emit("commit")),
  );
  const clock = Object.create(world.env.clock, {
    timer: { value: (_: number, fire: () => void) => void hung.once("commit", fire) },
  });
  const note = createLayerReads({ ...world.env, clock }, world);
  const layer = { repository: app, digest: base.digest };
  await note(layer);
  transact.mock.restore();
  assert.equal(note(layer), null);
});
