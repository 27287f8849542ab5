// Blobs that no manifest references count against a project's limit, once, until they are collected.

import assert from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { ProjectName } from "../../base/core/project-name.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { brokenInvariants, entriesOf } from "../../base/meta/testing/invariants.ts";
import {
  countDue,
  digestOf,
  failure,
  isStored,
  location,
  type MetaWorld,
  nowMs,
  overlapped,
  pushImage,
  pushManifest,
  repository,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { brokenReservations } from "../../base/meta/testing/reservations.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { commitBlob, deleteBlob, mountBlob } from "../blobs/blob-links.ts";
import { condemnUnneeded } from "../gc/mark-phase.store.ts";
import { listWork } from "../gc/work-queue.ts";
import { putManifest } from "../manifests/manifest-push.ts";
import { deleteManifest } from "../manifests/manifest-removal.ts";
import { unlimitedBytes } from "./quota.core.ts";
import { refreshReservations } from "./quota-reservations.store.ts";
import { readQuota, setQuota } from "./quotas.store.ts";
import { pendingLinks } from "./tables.store.ts";
import { createUsageCounter } from "./usage.job.ts";

const team = "team" as ProjectName;
const a = repository("team/a");
const b = repository("team/b");
const image = testImage("one");
const blobBytes = 7;
const imageBytes = image.bytes.length + 2 * blobBytes;
const plenty = 10_000_000;
const by = { actor: "t", nowMs };

function reservationTest(
  sentence: string,
  storageLimitBytes: number,
  body: (meta: MetaWorld) => Promise<void>,
): void {
  test(sentence, () =>
    withMeta({}, async (meta) => {
      value(
        await createProject(meta.store, { name: team, public: false, storageLimitBytes, ...by }),
      );
      await body(meta);
      assert.deepEqual(await meta.read(brokenInvariants), []);
      assert.deepEqual(await meta.read(brokenReservations), []);
    }),
  );
}

async function used(meta: MetaWorld): Promise<number> {
  return (await meta.read((reader) => readQuota(reader, team))).usedBytes;
}

function upload(store: Store, digest: Digest) {
  const blob = { digest, location: location(digest), bytes: blobBytes };
  return commitBlob(store, { ...blob, repository: a, uploadId: null, isStored, nowMs });
}

/** Runs the garbage collector's mark phase as if the grace period of all uploads were over. */
async function collect(meta: MetaWorld): Promise<void> {
  const rows = await meta.read((reader) => listWork(reader, "linked", { after: null, limit: 50 }));
  value(await condemnUnneeded(meta.store, rows, { nowMs, itemsMax: 64 }));
}

async function refreshAll({ calm }: MetaWorld): Promise<void> {
  let from = value(await refreshReservations(calm, null));
  while (from !== null) from = value(await refreshReservations(calm, from));
}

reservationTest("a blob counts once, before and after its manifest", imageBytes, async (meta) => {
  for (const to of [a, a, b]) await uploadBlobs(meta.store, to, image.blobs);
  assert.equal(await used(meta), 2 * blobBytes);
  for (const to of [a, b]) value(await pushManifest(meta.store, to, image));
  assert.equal(await used(meta), imageBytes);
  assert.deepEqual(await meta.read((reader) => entriesOf(reader, pendingLinks.prefix)), []);
});

reservationTest("a blob mounted elsewhere still counts after its image", plenty, async (meta) => {
  await pushImage(meta.store, a, image);
  const digest = digestOf("one layer");
  value(await mountBlob(meta.store, { from: a, repository: b, digest, nowMs }));
  assert.equal(await used(meta), imageBytes);
  value(await deleteManifest(meta.store, { repository: a, digest: image.digest, ...by }));
  assert.equal(await used(meta), blobBytes);
});

reservationTest("the space of a collected blob is usable at once", blobBytes, async (meta) => {
  value(await upload(meta.store, digestOf("first")));
  assert.equal(failure(await upload(meta.store, digestOf("second"))), "quota-exceeded");
  await collect(meta);
  value(await upload(meta.store, digestOf("second")));
  assert.equal(await used(meta), blobBytes);
});

reservationTest("the usage job releases what was collected", plenty, async (meta) => {
  await uploadBlobs(meta.store, a, image.blobs);
  await collect(meta);
  await uploadBlobs(meta.store, a, [digestOf("recent")]);
  const stop = new AbortController();
  const running = runLoops(meta.env, [createUsageCounter(meta.env, meta)], stop.signal);
  await meta.env.clock.sleep(10_000);
  stop.abort();
  await running;
  assert.equal(await used(meta), blobBytes);
});

reservationTest("two overlapping uploads cannot share the last bytes", blobBytes, async (meta) => {
  const late = overlapped(meta.calm, async () => {
    value(await upload(meta.calm, digestOf("first")));
  });
  assert.equal(failure(await upload(late, digestOf("second"))), "quota-exceeded");
});

reservationTest(
  "a project without a limit stores no reservations",
  unlimitedBytes,
  async (meta) => {
    await uploadBlobs(meta.store, a, image.blobs);
    const quotaKeys = pendingLinks.prefix.slice(0, -1);
    assert.deepEqual(await meta.read((reader) => entriesOf(reader, quotaKeys)), []);
  },
);

reservationTest(
  "a blob from before the limit is charged by its manifest",
  unlimitedBytes,
  async (meta) => {
    await uploadBlobs(meta.store, a, image.blobs);
    value(
      await setQuota(meta.store, { project: team, hardBytes: plenty, estimateBytes: 0, ...by }),
    );
    await countDue(meta.store);
    value(await pushManifest(meta.store, a, image));
    assert.equal(await used(meta), imageBytes);
  },
);

reservationTest(
  "a manifest with too many reservations for one transaction",
  plenty,
  async (meta) => {
    const layers = Array.from({ length: 1_700 }, (_, number) => `layer ${number}`);
    const large = testImage("large", { layers });
    await uploadBlobs(meta.calm, a, large.blobs);
    const content = { type: "location", location: location("manifest") } as const;
    const push = { ...large, bytes: large.bytes.length, content, repository: a, tags: [], ...by };
    value(await putManifest(meta.calm, push));
    await refreshAll(meta);
    assert.equal(await used(meta), large.bytes.length + large.blobs.length * blobBytes);
  },
);

const layer = digestOf("one layer");
const operations: Readonly<Record<string, (store: Store) => Promise<unknown>>> = {
  "mount into a third repository": (store) =>
    mountBlob(store, { from: a, repository: repository("team/c"), digest: layer, nowMs }),
  "push the pending image": (store) => pushManifest(store, b, image),
  "delete the image": (store) =>
    deleteManifest(store, { repository: a, digest: image.digest, ...by }),
  "delete the pending blob": (store) => deleteBlob(store, { repository: b, digest: layer, nowMs }),
  refresh: (store) => refreshReservations(store, null),
};

for (const [first, runFirst] of Object.entries(operations)) {
  for (const [second, runSecond] of Object.entries(operations)) {
    reservationTest(
      `needs no refresh: ${first}, overlapped by: ${second}`,
      plenty,
      async (meta) => {
        await pushImage(meta.calm, a, image);
        await uploadBlobs(meta.calm, b, image.blobs);
        await runFirst(overlapped(meta.calm, async () => void (await runSecond(meta.calm))));
        const before = await used(meta);
        await refreshAll(meta);
        assert.equal(await used(meta), before);
      },
    );
  }
}
