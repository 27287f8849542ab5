// Walks the scanned images a page at a time. It holds no snapshot between reads and yields to the
// event loop after each page and each report, so a long walk neither grows nor delays pulls.

import { setImmediate } from "node:timers/promises";
import type { Clock } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { cacheLimit, type ProjectName, projectOf, withSnapshot } from "../../base/index.ts";
import { listRunningImages, type ManifestOf, manifestKey } from "../../content/index.ts";
import type { Reports, ScannedImage } from "../scanning/scan-services.ts";
import {
  type CurrentImage,
  createExcerptCache,
  type ExcerptCache,
  readFeedState,
} from "./excerpt-cache.ts";
import { type Findings, findingsExcerpt, type Packages, packagesExcerpt } from "./excerpts.ts";

export interface ScanSource {
  readonly store: Store;
  readonly reports: Pick<Reports, "page" | "among" | "report" | "images">;
  readonly findings: ExcerptCache<Findings>;
  readonly packages: ExcerptCache<Packages | null>;
  /** If it is set, a walk visits only these manifests of each project, and not all scan records. */
  readonly only?: ReadonlyMap<ProjectName | null, readonly ManifestOf[]>;
}

const findingsBytesMax = 64 * 1024 * 1024;
const packagesBytesMax = 32 * 1024 * 1024;

export function createScanSource(
  clock: Clock,
  { store, reports }: Pick<ScanSource, "store" | "reports">,
): ScanSource {
  const deps = { store, reports };
  const findings = { bytesMax: cacheLimit(findingsBytesMax), excerptOf: findingsExcerpt };
  const packages = { bytesMax: cacheLimit(packagesBytesMax), excerptOf: packagesExcerpt };
  return {
    ...deps,
    findings: createExcerptCache(clock, deps, findings),
    packages: createExcerptCache(clock, deps, packages),
  };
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
export async function* scannedPages(
  { store, reports, only }: ScanSource,
  project: ProjectName | null,
  start: ManifestOf | null = null,
): AsyncGenerator<readonly CurrentImage[]> {
  if (only !== undefined) {
    for (const page of pagesOfOnly(only, project, start)) {
      yield await withSnapshot(store, (reader) => withFeed(reader, reports.among(reader, page)));
      await setImmediate();
    }
    return;
  }
  let after = start;
  do {
    const query = { ...(project === null ? {} : { project }), after, limit: pageSize };
    const [images, { next }] = await withSnapshot(store, (reader) => {
      const page = reports.page(reader, query);
      const listed = page.then((it) => it.images);
      return Promise.all([withFeed(reader, listed), page]);
    });
    yield images;
    after = next;
    await setImmediate();
  } while (after !== null);
}

/** Like `scannedPages`, one image at a time. */
export async function* scannedImages(
  source: ScanSource,
  project: ProjectName | null,
  start: ManifestOf | null = null,
): AsyncGenerator<CurrentImage> {
  for await (const page of scannedPages(source, project, start)) yield* page;
}

/** `reading` must use the same reader. */
export async function withFeed(
  reader: Reader,
  reading: Promise<readonly ScannedImage[]>,
): Promise<CurrentImage[]> {
  const [images, feed] = await Promise.all([reading, readFeedState(reader)]);
  return images.map(({ repository, digest, scan }) => ({ repository, digest, scan, feed }));
}

/** Returns no findings if the image was deleted after it was listed. */
export async function findingsOf(source: ScanSource, image: CurrentImage): Promise<Findings> {
  return (await source.findings.get(image)) ?? [];
}
