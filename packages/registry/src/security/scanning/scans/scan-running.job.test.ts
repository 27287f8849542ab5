// Running images are scanned without a request, and before others.

import { deepEqual, equal, ok } from "node:assert/strict";
import { npmLayer } from "@sampan/scanner/testing";
import type { Pushed } from "../../../access/api/testing/content.ts";
import { hasRows, withSnapshot } from "../../../base/index.ts";
import { waitingTasks } from "../../../base/jobs/records.store.ts";
import { repository } from "../../../base/meta/testing/meta-world.ts";
import { scanRecords, startedDigests } from "../../../content/index.ts";
import { runOn } from "../../../content/running/testing/nodes.ts";
import { artifacts, check, hasEnded, type ScanWorld, waitFor } from "../testing/scan-world.ts";
import { outstandingMax } from "./scan-all.job.ts";
import { imageScan } from "./scan-queue.ts";

const layer = npmLayer("lodash", "4.17.15");

async function setQueue(world: ScanWorld, action: "pause" | "resume"): Promise<void> {
  equal(
    (await world.call(`PUT /jobservice/queues/${imageScan}`, { body: { action } })).status,
    200,
  );
}

/** Returns the image's position among the waiting scans, or -1. */
function positionOf({ store }: ScanWorld, { digest }: Pushed): Promise<number> {
  return withSnapshot(store, async (reader) => {
    const record = await scanRecords.get(reader, { repository: repository("library/app"), digest });
    const range = waitingTasks.range({ kind: imageScan });
    const queue = await waitingTasks.scanIds(reader, range, { limit: 1_000 });
    return queue.findIndex(({ task }) => record?.type === "image" && task === record.task);
  });
}

/** The restart saves the wait for the loop's next round. */
async function start(world: ScanWorld, digests: readonly string[]): Promise<void> {
  const images = digests.map((digest) => ({ digest }));
  await world.restart(() => runOn(world, "node", images));
  const isPending = () => withSnapshot(world.store, (it) => hasRows(it, startedDigests.range()));
  await waitFor(world.env, async () => !(await isPending()));
}

check("an image that starts to run is scanned ahead of those that wait", async (world) => {
  await setQueue(world, "pause");
  for (let n = 0; n < 5; n += 1) {
    const { digest } = await world.image([layer]);
    equal((await world.call(`POST ${artifacts}/${digest}/scan`)).status, 202);
  }
  const [child, idle] = [await world.image([layer]), await world.image([layer])];
  const index = await world.index([
    { mediaType: child.mediaType, digest: child.digest, size: child.size },
  ]);
  await start(world, [index.digest]);
  equal(await positionOf(world, child), 1);
  await setQueue(world, "resume");
  equal((await world.settle(index, hasEnded)).scan_status, "Success");
  equal(await world.overview(idle), undefined);
});

check("scan-all begins with the running images, and counts each once", async (world) => {
  const images: Pushed[] = [];
  for (let n = 0; n < outstandingMax + 3; n += 1) images.push(await world.image([layer]));
  const last = images.toSorted((a, b) => (a.digest < b.digest ? -1 : 1)).at(-1);
  ok(last);
  await world.scan(last);
  await start(world, [last.digest]);
  await setQueue(world, "pause");
  await world.call("POST /system/scanAll/schedule", { body: { schedule: { type: "Manual" } } });
  const stats = async () => (await world.call("GET /scans/all/metrics")).json;
  await waitFor(world.env, async () => (await stats()).total >= outstandingMax);
  equal(await positionOf(world, last), 0);
  await setQueue(world, "resume");
  await waitFor(world.env, async () => !(await stats()).ongoing);
  const { total, metrics } = await stats();
  deepEqual([total, metrics.Success], [images.length, images.length]);
});
