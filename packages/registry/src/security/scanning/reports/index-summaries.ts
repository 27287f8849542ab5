// Keeps the merged summaries of indexes current, so that a list need not compare any findings.

import { IoError, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Gap } from "@sampan/scanner/coverage";
import { runTransaction, withSnapshot } from "../../../base/index.ts";
import {
  type IndexRecord,
  type ManifestOf,
  type MergedSummary,
  type ReportedFinding,
  referenceRows,
  scanRecords,
} from "../../../content/index.ts";
import { findingsMax, summarize } from "../scan.core.ts";
import type { Reports } from "../scan-services.ts";
import { readImageRecords } from "../scans/scan-status.ts";
import { basisOf, findingKey, resultsOf, worseOf } from "./index-scan.core.ts";

/** Further indexes of one image show a lower bound until the next re-match. */
const ancestorsMax = 100;
/** A record grows with the images of its index, which its transaction also reads. */
const imagesPerCommit = 2_000;

interface Change {
  readonly index: ManifestOf;
  readonly images: number;
  readonly merged: MergedSummary;
}

/** Returns the indexes that contain the manifest, directly or through another index. */
export async function findAncestors(reader: Reader, manifest: ManifestOf): Promise<ManifestOf[]> {
  const { repository } = manifest;
  const digests = new Set([manifest.digest]);
  for (const digest of digests) {
    if (digests.size > ancestorsMax) break;
    const range = referenceRows.range({ digest, kind: "child", repository });
    for (const row of await referenceRows.scanIds(reader, range, { limit: ancestorsMax })) {
      if (row.manifest !== undefined) digests.add(row.manifest);
    }
  }
  return [...digests].slice(1).map((digest) => ({ repository, digest }));
}

/** Rewrites the summaries of those indexes that have a record and are out of date. */
export async function mergeIndexSummaries(
  store: Store,
  reports: Pick<Reports, "report">,
  indexes: readonly ManifestOf[],
): Promise<void> {
  const changes: Change[] = [];
  for (const index of indexes) {
    const change = await withSnapshot(store, (reader) => computeChange(reader, reports, index));
    if (change !== null) changes.push(change);
    const images = changes.reduce((sum, each) => sum + each.images, 0);
    if (images >= imagesPerCommit) await storeChanges(store, changes.splice(0));
  }
  if (changes.length > 0) await storeChanges(store, changes);
}

async function storeChanges(store: Store, changes: readonly Change[]): Promise<void> {
  const written = await runTransaction<null, never>(store, async (transaction) => {
    for (const { index, merged } of changes) {
      const state = await readState(transaction, index);
      // If an image has changed meanwhile, the writer of that change merges again.
      if (state?.basis === merged.basis) {
        scanRecords.put(transaction, index, { ...state.record, merged });
      }
    }
    return ok(null);
  });
  if (!written.ok) throw new IoError("io", `cannot store a scan summary: ${written.error.code}`);
}

/** Returns null unless all images have a result. An index of one image needs no merge. */
async function readState(
  reader: Reader,
  index: ManifestOf,
): Promise<{ readonly record: IndexRecord; readonly basis: string } | null> {
  const record = await scanRecords.get(reader, index);
  if (record?.type !== "index" || record.children.length === 1) return null;
  const results = resultsOf(await readImageRecords(reader, index.repository, record.children));
  return results === null ? null : { record, basis: basisOf(results) };
}

async function computeChange(
  reader: Reader,
  reports: Pick<Reports, "report">,
  index: ManifestOf,
): Promise<Change | null> {
  const state = await readState(reader, index);
  if (state === null || state.record.merged?.basis === state.basis) return null;
  const findings = new Map<string, ReportedFinding>();
  const gaps: Gap[] = [];
  for (const digest of state.record.children) {
    const report = await reports.report(reader, { repository: index.repository, digest });
    if (report === null) return null;
    for (const finding of report.findings) {
      const key = findingKey(finding);
      findings.set(key, worseOf(findings.get(key) ?? finding, finding));
    }
    // To bound memory, such an index keeps the lower bound, which has the right severity.
    if (findings.size > findingsMax) return null;
    gaps.push(...report.notCovered);
  }
  const summary = summarize([...findings.values()], gaps);
  return { index, images: state.record.children.length, merged: { basis: state.basis, summary } };
}
