import assert from "node:assert/strict";
import { npmLayer } from "@sampan/scanner/testing";
import { listExecutions } from "../../../base/jobs/executions.ts";
import { featurePrefix } from "../../../base/meta/keys.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { collect } from "../../../base/meta/testing/deletion-world.ts";
import { entriesOf } from "../../../base/meta/testing/invariants.ts";
import { imageScan } from "../scans/scan-queue.ts";
import { artifacts, check, waitFor } from "../testing/scan-world.ts";
import { sweepScans } from "./sweep.job.ts";

check("deleting artifacts removes their scans, jobs and unused layer indexes", async (world) => {
  const { env, store } = world;
  const shared = npmLayer("lodash", "1.0.0");
  const deleted = await world.image([shared, npmLayer("ws", "1.0.0")]);
  const kept = await world.image([shared]);
  for (const image of [deleted, kept]) await world.scan(image);

  const { signal } = new AbortController();
  const sweepUntil = (expected: object) =>
    waitFor(env, async () => {
      await collect({ calm: store, read: (body) => withSnapshot(store, body) });
      await sweepScans(store, signal);
      const found = await withSnapshot(store, async (reader) => {
        const count = async (kind: number) =>
          (await entriesOf(reader, featurePrefix("scanning", kind))).length;
        const jobs = (await listExecutions(reader, { type: imageScan })).length;
        return { records: await count(1), markers: await count(4), layers: await count(5), jobs };
      });
      return JSON.stringify(found) === JSON.stringify(expected);
    });

  assert.equal((await world.call(`DELETE ${artifacts}/${deleted.digest}`)).status, 200);
  await sweepUntil({ records: 1, markers: 0, layers: 1, jobs: 1 });
  assert.deepEqual((await world.report(kept))?.vulnerabilities, []);
  assert.equal((await world.call("DELETE /projects/library/repositories/app")).status, 200);
  await sweepUntil({ records: 0, markers: 0, layers: 0, jobs: 0 });
});
