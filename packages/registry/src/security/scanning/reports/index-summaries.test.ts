import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { computeDigest } from "@sampan/oci/model";
import { app } from "../../../access/api/testing/content.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { scanRecords } from "../../../content/assessments/scan-records.store.ts";
import type { ReportedFinding } from "../../../content/assessments/scan-types.core.ts";
import { summarize } from "../scan.core.ts";
import { mergeIndexSummaries } from "./index-summaries.ts";

function manifests(kind: string, length: number) {
  const digestOf = (number: number) => computeDigest(Buffer.from(`${kind} ${number}`));
  return Array.from({ length }, (_, number) => ({ repository: app, digest: digestOf(number) }));
}

/** Merges indexes that all have the same images, and returns the total that each has stored. */
async function mergedTotals(
  context: TestContext,
  sizes: { indexes: number; images: number; findings: number },
): Promise<(number | undefined)[]> {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  context.after(() => store.close());
  const images = manifests("image", sizes.images);
  const indexes = manifests("index", sizes.indexes);
  const scanner = { name: "test", vendor: "test", version: "1" };
  const nowMs = env.clock.now();
  const result = { scanner, summary: summarize([], []), feedRevision: 1, generatedMs: nowMs };
  const scan = { reportId: "1", task: 1, message: "", startMs: nowMs, endMs: nowMs, result };
  await store.transact(async (transaction) => {
    for (const image of images) {
      scanRecords.put(transaction, image, { type: "image", status: "Success", ...scan });
    }
    const children = images.map(({ digest }) => digest);
    for (const index of indexes) {
      scanRecords.put(transaction, index, { type: "index", reportId: "1", children, merged: null });
    }
  });

  let lastId = 0;
  const finding = () =>
    ({ id: `${++lastId}`, package: { name: "a", version: "1" } }) as ReportedFinding;
  const report = async () => ({
    findings: Array.from({ length: sizes.findings }, finding),
    inventory: null,
    notCovered: [],
    covered: [],
    notes: [],
    unratedDistribution: null,
  });
  await mergeIndexSummaries(store, { report }, indexes);
  const records = await withSnapshot(store, (reader) => scanRecords.getMany(reader, indexes));
  return records.map((it) => (it?.type === "index" ? it.merged?.summary.total : undefined));
}

test("the summaries of large indexes are stored in several transactions", async (context) => {
  const totals = await mergedTotals(context, { indexes: 100, images: 500, findings: 0 });
  assert.deepEqual(totals, Array(100).fill(0));
});

test("an index with too many distinct findings is not merged", async (context) => {
  const totals = await mergedTotals(context, { indexes: 1, images: 2, findings: 100_001 });
  assert.deepEqual(totals, [undefined]);
});
