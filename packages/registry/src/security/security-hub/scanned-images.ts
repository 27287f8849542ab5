// Walks the scanned images a page at a time. It holds no snapshot between reads and yields to the
// event loop after each page and each report, so a long walk neither grows nor delays pulls.

import { setImmediate } from "node:timers/promises";
import type { Store } from "@sampan/kv/txn";
import { type ProjectName, projectOf, withSnapshot } from "../../base/index.ts";
import {
  listRunningImages,
  type ManifestOf,
  manifestKey,
  type ReportedFinding,
} from "../../content/index.ts";
import type { Reports, ScannedImage } from "../scanning/scan-services.ts";

export interface ScanSource {
  readonly store: Store;
  readonly reports: Pick<Reports, "page" | "among" | "report" | "images" | "scans">;
  /** If it is set, a walk visits only these manifests of each project, and not all scan records. */
  readonly only?: ReadonlyMap<ProjectName | null, readonly ManifestOf[]>;
}

/** Returns the source itself, or with `running` one that has only the running images. */
export async function sourceFor(
  source: ScanSource,
  { running }: { readonly running?: boolean },
  signal: AbortSignal,
): Promise<ScanSource> {
  if (running !== true) return source;
  const images = await listRunningImages(source.store, signal);
  return { ...source, only: Map.groupBy(images, ({ repository }) => projectOf(repository)) };
}

/** Yields the manifests of `only` in pages. A null `project` stands for all. */
export function* pagesOfOnly(
  only: NonNullable<ScanSource["only"]>,
  project: ProjectName | null,
  after: ManifestOf | null,
): Generator<readonly ManifestOf[]> {
  const all = project === null ? [...only.values()].flat() : (only.get(project) ?? []);
  const rest = after === null ? all : all.filter((it) => manifestKey(it) > manifestKey(after));
  for (let at = 0; at < rest.length; at += pageSize) yield rest.slice(at, at + pageSize);
}

const pageSize = 250;

/** Yields the scanned images of one project, or of all if `project` is null. */
export async function* scannedImages(
  { store, reports, only }: ScanSource,
  project: ProjectName | null,
  start: ManifestOf | null = null,
): AsyncGenerator<ScannedImage> {
  if (only !== undefined) {
    for (const page of pagesOfOnly(only, project, start)) {
      yield* await withSnapshot(store, (reader) => reports.among(reader, page));
      await setImmediate();
    }
    return;
  }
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
