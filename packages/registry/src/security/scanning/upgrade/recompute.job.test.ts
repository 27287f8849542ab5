// Results of an older scanner are replaced in the background, and stay until that succeeds.

import assert from "node:assert/strict";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { npmLayer } from "@sampan/scanner/testing";
import type { Pushed } from "../../../access/api/testing/content.ts";
import { runRound } from "../../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { createArtifactContent } from "../../../content/artifacts/artifact-content.ts";
import { encodeCompressed } from "../../../content/assessments/compressed.store.ts";
import {
  layerIndexes,
  layerLists,
  scanRecords,
} from "../../../content/assessments/scan-records.store.ts";
import { createInventories } from "../matching/inventories.ts";
import { createMatcher } from "../matching/matcher.ts";
import { createReports } from "../reports/reports.ts";
import { check, type ScanWorld, waitFor } from "../testing/scan-world.ts";
import { recomputeLease } from "./lease.store.ts";
import { createRecomputeLoop } from "./recompute.job.ts";

const advisory = {
  id: "CVE-2024-1000",
  ecosystem: "npm",
  name: "abandoned",
  severity: "HIGH",
} as const;
const layer = npmLayer("abandoned", "1.0.0");

/** Stores what an older scanner that found nothing in the image would have left. */
async function makeOutdated({ store }: ScanWorld, { digest }: Pushed): Promise<void> {
  const image = { repository: "library/app" as RepositoryName, digest: digest as Digest };
  const empty = await encodeCompressed({ version: 0, files: [], changes: "" }, "the index");
  await store.transact(async (transaction) => {
    const record = await scanRecords.get(transaction, image);
    const list = await transaction.get(layerLists.key(image));
    assert.ok(record?.type === "image" && record.result !== null && list !== null);
    const scanner = { ...record.result.scanner, version: "0.2.0" };
    const summary = { total: 0, fixable: 0, counts: {}, notCovered: [] };
    scanRecords.put(transaction, image, {
      ...record,
      result: { ...record.result, scanner, summary },
    });
    for (const each of layerLists.decode(list).layers)
      transaction.put(layerIndexes.key(each), empty);
  });
}

check(
  "an outdated result stays in force until it is recomputed, without a new scan",
  async (world) => {
    await world.publish("npm", [advisory]);
    const image = await world.image([layer]);
    const first = await world.scan(image);
    const release = world.hold(layer);
    await world.restart(() => makeOutdated(world, image));
    await waitFor(world.env, async () => world.reads(layer) === 2);
    const waiting = await world.overview(image);
    assert.deepEqual([waiting?.scan_status, waiting?.severity], ["Success", "None"]);
    // Another process cannot do the same work meanwhile.
    assert.ok(
      await withSnapshot(world.store, (at) => recomputeLease.isHeld(at, world.env.clock.now())),
    );
    release();
    assert.deepEqual(await world.settle(image, ({ severity }) => severity === "High"), first);
    assert.equal((await world.report(image))?.vulnerabilities.length, 1);
  },
);

check(
  "a result that cannot be recomputed stays, and does not hold up the others",
  async (world) => {
    await world.publish("npm", [advisory]);
    const other = npmLayer("abandoned", "2.0.0");
    const [lost, intact] = [await world.image([other]), await world.image([layer])];
    await world.scan(lost);
    await world.scan(intact);
    world.fail(other);
    await world.restart(async () => {
      await makeOutdated(world, lost);
      await makeOutdated(world, intact);
    });
    await world.settle(intact, ({ severity }) => severity === "High");
    // After the failure, the check for damage reads the layer too.
    await waitFor(world.env, async () => world.reads(other) >= 2);
    const kept = await world.overview(lost);
    assert.deepEqual([kept?.scan_status, kept?.scanner?.version], ["Success", "0.2.0"]);
  },
);

check("nothing is recomputed in read-only mode", async (world) => {
  const { env, store, blobs } = world;
  const image = await world.image([layer]);
  await world.scan(image);
  await world.restart(async () => {
    await makeOutdated(world, image);
    const change = { read_only: true };
    assert.ok((await changeConfiguration(store, { change, actor: "admin", nowMs: 0 })).ok);
    const content = createArtifactContent(env, { store, blobs });
    const inventories = createInventories(env, { store, blobs, content });
    const matcher = createMatcher(null);
    const reports = createReports({ content, inventories, matcher });
    const builtIn = { name: "Sampan", vendor: "Sampan", version: "1.2.3" };
    const deps = { env, store, inventories, matcher, reports, builtIn, advisories: null };
    const next = await runRound(env, createRecomputeLoop(deps), new AbortController().signal);
    assert.deepEqual(next, { waitMs: 5_000 });
    assert.equal(world.reads(layer), 1);
  });
});
