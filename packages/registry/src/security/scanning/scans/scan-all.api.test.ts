import assert from "node:assert/strict";
import { npmLayer } from "@sampan/scanner/testing";
import { codeOf } from "../../../access/api/testing/api-world.ts";
import { pushContent } from "../../../access/api/testing/content.ts";
import type { ApiScanAllStats } from "../../../base/schema/index.ts";
import { check, type ScanWorld, waitFor } from "../testing/scan-world.ts";
import { outstandingMax } from "./scan-all.job.ts";

const schedule = "/system/scanAll/schedule";
const manual = { body: { schedule: { type: "Manual" } } };

function statsWhen(
  world: ScanWorld,
  holds: (stats: ApiScanAllStats) => boolean,
): Promise<ApiScanAllStats> {
  return waitFor(world.env, async () => {
    const { json } = await world.call("GET /scans/all/metrics");
    return holds(json) && json;
  });
}

check("scan-all bounds its queue, stops, and resumes after a restart", async (world) => {
  assert.equal(codeOf(await world.call("POST /system/scanAll/stop")), "400 BAD_REQUEST");
  const layer = npmLayer("lodash", "4.17.15");
  const images = [];
  for (let n = 0; n < outstandingMax + 5; n += 1) images.push(await world.image([layer]));
  await world.index(images.slice(0, 1));
  await world.image([{ mediaType: layer.mediaType, bytes: layer.bytes.subarray(0, 60) }]);
  await pushContent(world, { config: { mediaType: "application/vnd.acme+json", bytes: "{}" } });

  const queue = "PUT /jobservice/queues/IMAGE_SCAN";
  assert.equal((await world.call(queue, { body: { action: "pause" } })).status, 200);
  assert.equal((await world.call(`POST ${schedule}`, manual)).status, 201);
  const full = await statsWhen(world, ({ total }) => total >= outstandingMax);
  assert.deepEqual([full.total, full.completed, full.trigger], [outstandingMax, 0, "Manual"]);
  assert.equal(codeOf(await world.call(`POST ${schedule}`, manual)), "409 CONFLICT");
  assert.equal((await world.call("POST /system/scanAll/stop")).status, 202);
  const stopped = await statsWhen(world, ({ ongoing }) => !ongoing);
  assert.deepEqual([stopped.total, stopped.metrics?.["Stopped"]], [outstandingMax, outstandingMax]);

  await world.call(`POST ${schedule}`, manual);
  await statsWhen(world, ({ total }) => total >= outstandingMax);
  await world.restart();
  assert.equal((await world.call(queue, { body: { action: "resume" } })).status, 200);
  const { metrics } = await statsWhen(world, ({ ongoing }) => !ongoing);
  assert.deepEqual(metrics, {
    Pending: 0,
    Running: 0,
    Stopped: 0,
    Success: images.length,
    Error: 1,
  });
  assert.equal(world.reads(layer), 1);

  const scheduled = await world.call("GET /scans/schedule/metrics");
  assert.deepEqual(scheduled.json, { total: 0, completed: 0, ongoing: false });
  const daily = (cron: string) => ({ body: { schedule: { type: "Daily", cron } } });
  assert.equal(codeOf(await world.call(`POST ${schedule}`, daily("often"))), "400 BAD_REQUEST");
  assert.equal((await world.call(`POST ${schedule}`, daily("0 0 0 1 1 *"))).status, 201);
  assert.equal((await world.call(`POST ${schedule}`, daily("0 0 1 1 1 *"))).status, 412);
  assert.equal((await world.call(`PUT ${schedule}`, daily("0 0 2 1 1 *"))).status, 200);
  assert.equal((await world.call(`GET ${schedule}`)).json.schedule.cron, "0 0 2 1 1 *");
  assert.equal((await world.call(`PUT ${schedule}`, manual)).status, 400);
  await world.call(`PUT ${schedule}`, { body: { schedule: { type: "None" } } });
  assert.equal((await world.call(`GET ${schedule}`)).text, "");
});
