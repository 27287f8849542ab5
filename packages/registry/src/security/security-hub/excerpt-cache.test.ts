// Searches read few reports, and still follow every change.

import assert from "node:assert/strict";
import type { Clock } from "@sampan/env";
import { npmLayer, type TestAdvisory } from "@sampan/scanner/testing";
import { app, type Pushed } from "../../access/api/testing/content.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { scanRecords } from "../../content/assessments/scan-records.store.ts";
import { createScanning } from "../scanning/feature.ts";
import type { Reports } from "../scanning/scan-services.ts";
import { artifacts, check, type ScanWorld, waitFor } from "../scanning/testing/scan-world.ts";
import { createExcerptCache, fullCacheLifetimeMs, readFeedState } from "./excerpt-cache.ts";
import { findingsExcerpt } from "./excerpts.ts";
import { createScanSource, scannedImages } from "./scanned-images.ts";
import { finding, pushScanned, storeReport } from "./testing/scanned.ts";

const advisory = (id: string, name: string): TestAdvisory => ({ id, ecosystem: "npm", name });

async function publish(world: ScanWorld, advisories: readonly TestAdvisory[]): Promise<void> {
  await world.publish("npm", advisories);
  await waitFor(world.env, async () => (await withSnapshot(world.store, readFeedState)).isMatched);
}

async function pushWith(world: ScanWorld, name: string): Promise<Pushed> {
  const image = await world.image([npmLayer(name, "1.0.0")]);
  await world.scan(image);
  return image;
}

/** Stores the result as release 0.6.0 did. */
function dropHash({ store }: ScanWorld, { digest }: Pushed) {
  return store.transact(async (transaction) => {
    const image = { repository: app, digest };
    const record = await scanRecords.get(transaction, image);
    assert.ok(record?.type === "image" && record.result !== null);
    const { inventoryHash, ...result } = record.result;
    scanRecords.put(transaction, image, { ...record, result });
  });
}

/** Returns a function that walks all images with one cache, and counts the reports that it reads. */
function createWalker(world: ScanWorld, bytesMax = 1e6, clock: Clock = world.env.clock) {
  const { reports: real } = createScanning(world.env, world, { version: "1.2.3" });
  let reads = 0;
  const report: Reports["report"] = (reader, image) => {
    reads += 1;
    return real.report(reader, image);
  };
  const deps = { store: world.store, reports: { ...real, report } };
  const cache = createExcerptCache(clock, deps, { bytesMax, excerptOf: findingsExcerpt });
  return async ({ isMatched = true } = {}) => {
    reads = 0;
    const ids: string[] = [];
    for await (const image of scannedImages(createScanSource(clock, deps), null)) {
      const findings = await cache.get({ ...image, feed: { ...image.feed, isMatched } });
      ids.push(...(findings ?? []).flat().map(({ id }) => id));
    }
    return { ids: ids.sort().join(" "), reads };
  };
}

check("a report is read once for equal images, and again only if it may differ", async (world) => {
  const [a, b, c] = [advisory("A", "ws"), advisory("B", "lodash"), advisory("C", "ws")];
  await publish(world, [a, b]);
  for (const name of ["ws", "ws", "ws", "lodash"]) await pushWith(world, name);
  await dropHash(world, await pushWith(world, "ws"));
  const walk = createWalker(world);
  assert.deepEqual(await walk(), { ids: "A A A A B", reads: 3 });
  assert.deepEqual(await walk(), { ids: "A A A A B", reads: 0 });

  await publish(world, [a, b, c]);
  assert.deepEqual(await walk(), { ids: "A A A A B C C C C", reads: 2 });
  // Until the re-match has ended, an unchanged result proves nothing.
  assert.deepEqual(await walk({ isMatched: false }), { ids: "A A A A B C C C C", reads: 1 });
  await publish(world, [b, c]);
  assert.deepEqual(await walk(), { ids: "B C C C C", reads: 2 });
});

check(
  "a full cache keeps its entries, gives right results, and is emptied later",
  async (world) => {
    const push = (id: string) =>
      pushScanned(world.store, `library/app:${id}`, [finding(id, "Low", 1)]);
    const images = [await push("A"), await push("B"), await push("C")];
    let nowMs = 0;
    const walk = createWalker(world, 1, { ...world.env.clock, monotonic: () => nowMs });
    assert.deepEqual(await walk(), { ids: "A B C", reads: 3 });
    assert.deepEqual(await walk(), { ids: "A B C", reads: 2 });

    for (const image of images) await storeReport(world.store, image, [finding("D", "Low", 1)]);
    await walk();
    assert.deepEqual(await walk(), { ids: "D D D", reads: 3 });
    nowMs += fullCacheLifetimeMs;
    await walk();
    assert.deepEqual(await walk(), { ids: "D D D", reads: 2 });
  },
);

check("every search follows advisories, rescans, deletions and restores", async (world) => {
  const get = async (path: string) => (await world.call(`GET /security/${path}`)).json;
  const texts = (items: { desc: string }[]) => items.map(({ desc }) => desc).join();
  const found = async () => [
    texts(await get("vul")),
    texts(await get("affected?cve_id=CVE-2024-1")),
    texts((await get("summary?with_dangerous_cve=true")).dangerous_cves),
    (await get("packages?name=ws")).items.length,
  ];
  const severity = [{ type: "CVSS_V3", score: "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H" }];
  const flaw = (summary: string) => ({
    ...advisory("CVE-2024-1", "ws"),
    fields: { severity, summary },
  });
  await publish(world, [advisory("CVE-2024-2", "lodash")]);
  const [first, older] = [await pushWith(world, "ws"), await pushWith(world, "ws")];
  await dropHash(world, older);
  assert.deepEqual(await found(), ["", "", "", 2]);

  await world.publish("npm", [flaw("old")]);
  await world.settle(first, ({ summary }) => summary?.total === 1);
  await world.settle(older, ({ summary }) => summary?.total === 1);
  assert.deepEqual(await found(), ["old,old", "old,old", "old", 2]);
  await world.publish("npm", [flaw("new")]);
  assert.deepEqual(await found(), ["new,new", "new,new", "new", 2]);

  await world.call("PUT /projects/library", { body: { metadata: { trash_retention: "7d" } } });
  await world.call(`DELETE ${artifacts}/${first.digest}`);
  assert.deepEqual(await found(), ["new", "new", "new", 1]);
  const body = { repository: app, reference: first.digest };
  const restored = await world.call("POST /projects/library/trash/restore", { body });
  assert.equal(restored.status, 200, restored.text);
  await world.settle(first, ({ summary }) => summary?.total === 1);
  await world.scan(older);
  assert.deepEqual(await found(), ["new,new", "new,new", "new", 2]);
});

check("a new report of an external scanner replaces the one that was searched", async (world) => {
  const walk = createWalker(world);
  const image = await pushScanned(world.store, "library/app:v1", [finding("A", "Low", 1)]);
  assert.equal((await walk()).ids, "A");
  await storeReport(world.store, image, [finding("B", "Low", 1)]);
  assert.deepEqual(await walk(), { ids: "B", reads: 1 });
});
