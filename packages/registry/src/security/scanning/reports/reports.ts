// Implements `Reports`. The built-in scanner's findings are derived from the image's inventory and
// the current advisories on each request; only those of an external scanner are stored.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader } from "@sampan/kv/txn";
import { cacheLimit, inProject, readable } from "../../../base/index.ts";
import {
  type ArtifactContent,
  externalFindings,
  layerLists,
  type ManifestOf,
  type ScanRecord,
  scanRecords,
} from "../../../content/index.ts";
import { readFeedRevision } from "../../advisories/advisories.store.ts";
import { gapsOf, gapsOfScan, reasonsAt } from "../coverage/gaps.core.ts";
import type { Inventories } from "../matching/inventories.ts";
import type { Matcher } from "../matching/matcher.ts";
import type { Report, Reports, ScannedImage } from "../scan-services.ts";
import { findRunnableImages } from "../scans/runnable-images.store.ts";
import { readCurrentRecords, readScans, scanOf, withTaskStatus } from "../scans/scan-status.ts";
import { readPlatform } from "./image-platform.ts";

export interface ReportsDeps {
  readonly content: ArtifactContent;
  readonly inventories: Inventories;
  readonly matcher: Matcher;
}

/** The cache's size, in findings plus packages. Each takes some hundred bytes. */
const cachedItemsMax = 100_000;
/** An external finding has its own copy of its description and links. */
const externalFindingItems = 5;

export function createReports({ content, inventories, matcher }: ReportsDeps): Reports {
  const cache = new BoundedCache<string, Report>({
    max: cacheLimit(cachedItemsMax),
    sizeOf: ({ findings, inventory }) =>
      5 +
      (inventory === null
        ? findings.length * externalFindingItems
        : findings.length + inventory.packages.length),
  });

  async function readExternal(reader: Reader, image: ManifestOf): Promise<Report | null> {
    const stored = await externalFindings.get(reader, image);
    if (stored === null) return null;
    return {
      findings: stored.findings,
      inventory: null,
      covered: [],
      notCovered: [],
      notes: [],
      unratedDistribution: null,
    };
  }

  async function derive(reader: Reader, image: ManifestOf): Promise<Report | null> {
    const list = await layerLists.get(reader, image);
    if (list === null) return null;
    const inventory = await inventories.merge(reader, list.layers);
    const matched = await (await matcher(reader)).match(inventory);
    const { findings, covered, notes, unratedDistribution } = matched;
    const notCovered = gapsOfScan(matched, inventory, list);
    return { findings, inventory, covered, notCovered, notes, unratedDistribution };
  }

  return {
    scans: readScans,
    images: (reader, manifest) => findRunnableImages(reader, content, manifest),
    platform: (reader, image) => readPlatform(reader, content, image),
    async report(reader, image) {
      const record = await scanRecords.get(reader, image);
      if (record?.type !== "image" || record.result === null) return null;
      const { feedRevision, generatedMs } = record.result;
      const revision = feedRevision === null ? null : await readFeedRevision(reader);
      const scan = `${record.task}/${record.status}/${generatedMs}`;
      const key = `${image.repository}@${image.digest}/${scan}/${revision}`;
      const cached = cache.get(key);
      if (cached !== undefined) return cached;
      const report = await (revision === null ? readExternal : derive)(reader, image);
      if (report !== null) cache.set(key, report);
      return report;
    },
    async page(reader, { project, after, limit }) {
      const all = project === undefined ? scanRecords.range() : inProject(scanRecords, project);
      // The cursor may be that of an earlier project.
      const { start } = scanRecords.range(null, after);
      const range = Buffer.compare(start, all.start) > 0 ? { ...all, start } : all;
      const entries = await reader.scan(range, { limit });
      const stored = entries.map(({ value }) => readable(value, scanRecords.decode));
      const manifests = entries.map(({ key }) => scanRecords.idOf(key));
      const images = withResults(manifests, await withTaskStatus(reader, stored));
      return { images, next: manifests[limit - 1] ?? null };
    },
    among: async (reader, manifests) =>
      withResults(manifests, await readCurrentRecords(reader, manifests)),
  };
}

function withResults(
  manifests: readonly ManifestOf[],
  records: readonly (ScanRecord | null)[],
): ScannedImage[] {
  return manifests.flatMap((manifest, index) => {
    const record = records[index];
    if (record?.type !== "image" || record.result === null) return [];
    return [{ ...manifest, scan: { ...scanOf(record), result: record.result } }];
  });
}

/** For features that only count: `notCovered` of a listed image has every gap that is open now. */
export function withOpenGaps(reports: Reports, clock: Clock): Reports {
  function withGaps({ scan, ...image }: ScannedImage): ScannedImage {
    const notCovered = reasonsAt(gapsOf(scan.result.summary), clock.now());
    const summary = { ...scan.result.summary, notCovered };
    return { ...image, scan: { ...scan, result: { ...scan.result, summary } } };
  }
  return {
    ...reports,
    among: async (reader, manifests) => (await reports.among(reader, manifests)).map(withGaps),
    async page(reader, query) {
      const page = await reports.page(reader, query);
      return { ...page, images: page.images.map(withGaps) };
    },
  };
}
