// Vulnerability scanning: scan jobs, scan on push, scan-all, reports and the re-match.

import { type Env, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { type BlobStore, withSnapshot } from "../../base/index.ts";
import { createArtifactContent } from "../../content/index.ts";
import type { Advisories } from "../advisories/advisories.job.ts";
import { createInventories } from "./matching/inventories.ts";
import { createMatcher } from "./matching/matcher.ts";
import { createRematchLoop } from "./matching/rematch.job.ts";
import { createScanSweep } from "./records/sweep.job.ts";
import { reportRoutes } from "./reports/report.api.ts";
import { createReports, withOpenGaps } from "./reports/reports.ts";
import type { Reports, SbomScans, Scans, SelectScanner } from "./scan-services.ts";
import { createScanJob } from "./scans/scan.job.ts";
import { scanAllRoutes } from "./scans/scan-all.api.ts";
import { createScanAllJob } from "./scans/scan-all.job.ts";
import { createScanOnPush } from "./scans/scan-on-push.ts";
import { startScan } from "./scans/scan-queue.ts";
import { createScanRunningLoop } from "./scans/scan-running.job.ts";
import { scanRoutes } from "./scans/scans.api.ts";
import { createRecomputeLoop } from "./upgrade/recompute.job.ts";

export interface ScanningDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Without it, scans use the advisories that are already stored. */
  readonly advisories?: Advisories;
  /** Without it, every project uses the built-in scanner. */
  readonly selectScanner?: SelectScanner;
}

export interface Scanning {
  readonly reports: Reports;
  readonly scans: Scans;
  /** This is a second step, because the SBOM generator needs `scans`. */
  createFeature(sbom: SbomScans | null): Feature & { close(): Promise<void> };
}

export function createScanning(
  env: Env,
  deps: ScanningDeps,
  options: { readonly version: string },
): Scanning {
  const { store, blobs } = deps;
  const { selectScanner = async () => ok(null), advisories = null } = deps;
  const content = createArtifactContent(env, { store, blobs });
  const inventories = createInventories(env, { store, blobs, content });
  const matcher = createMatcher(advisories);
  const reports = createReports({ content, inventories, matcher });
  const queue = { env, store, content, selectScanner };
  const matching = { env, store, inventories, matcher, reports };
  const builtIn = { name: "Sampan", vendor: "Sampan", version: options.version };
  const scans: Scans = {
    start: (request, via = store) => startScan({ ...queue, store: via }, request),
    async inventory(image, signal) {
      const { layers, skipped } = await inventories.index(image, () => undefined, signal);
      const inventory = await withSnapshot(store, (reader) => inventories.merge(reader, layers));
      return { ...inventory, warnings: [...skipped, ...inventory.warnings] };
    },
  };
  return {
    reports: withOpenGaps(reports, env.clock),
    scans,
    createFeature: (sbom) => ({
      routes: [
        ...withDeps({ scans, sbom }, scanRoutes),
        ...withDeps(reports, reportRoutes),
        ...scanAllRoutes,
      ],
      jobKinds: [
        createScanJob({ ...matching, ...queue, builtIn, advisories }),
        createScanAllJob(queue),
      ],
      consumers: [createScanOnPush(queue)],
      loops: [
        createRematchLoop(matching),
        createRecomputeLoop({ ...matching, builtIn, advisories }),
        createScanRunningLoop(queue),
        createScanSweep(store),
      ],
      close: () => inventories.close(),
    }),
  };
}
