// Walks the scanned images a page at a time. It holds no snapshot between reads and yields to the
// event loop after each page and each report, so a long walk neither grows nor delays pulls.

import { setImmediate } from "node:timers/promises";
import type { Store } from "@sampan/kv/txn";
import { type ProjectName, withSnapshot } from "../../base/index.ts";
import type { ManifestOf, ReportedFinding } from "../../content/index.ts";
import type { Reports, ScannedImage } from "../scanning/scan-services.ts";

export interface ScanSource {
  readonly store: Store;
  readonly reports: Pick<Reports, "page" | "report" | "images" | "scans">;
}

const pageSize = 250;

/** Yields the scanned images of one project, or of all if `project` is null. */
export async function* scannedImages(
  { store, reports }: ScanSource,
  project: ProjectName | null,
  start: ManifestOf | null = null,
): AsyncGenerator<ScannedImage> {
  let after = start;
  do {
    const query = { ...(project === null ? {} : { project }), after, limit: pageSize };
    const page = await withSnapshot(store, (reader) => reports.page(reader, query));
    yield* page.images;
    after = page.next;
    await setImmediate();
  } while (after !== null);
}

/** Returns no findings if the image was deleted after it was listed. */
export async function findingsOf(
  { store, reports }: ScanSource,
  image: ManifestOf,
): Promise<readonly ReportedFinding[]> {
  await setImmediate();
  const report = await withSnapshot(store, (reader) => reports.report(reader, image));
  return report?.findings ?? [];
}
