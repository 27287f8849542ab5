// The packages of an image, or the reason why they are unknown. The package search reads manifests
// and not scan records, because it must also count the images that were never scanned.

import { setImmediate } from "node:timers/promises";
import { mediaTypes } from "@sampan/oci/model";
import { type InstalledPackage, ScanError } from "@sampan/scanner/model";
import { inProject, type ProjectName, snapshotPerRead, withSnapshot } from "../../base/index.ts";
import {
  describedManifests,
  isGenerated,
  layerLists,
  type ManifestOf,
  manifestKey,
  manifestLinks,
  withoutGenerated,
} from "../../content/index.ts";
import { areRunnableImages } from "../scanning/scans/runnable-images.store.ts";
import type { CurrentImage } from "./excerpt-cache.ts";
import { pagesOfOnly, type ScanSource, withFeed } from "./scanned-images.ts";

export type ImagePackages =
  | { readonly type: "not-an-image" | "not-scanned" | "external" }
  | {
      readonly type: "listed";
      readonly packages: readonly InstalledPackage[];
      /** False if a file or a layer was not examined, or if nothing was recognised. */
      readonly isComplete: boolean;
    };

export interface ListedManifest extends ManifestOf {
  /** Null unless it is an image with a result. */
  readonly scanned: CurrentImage | null;
  readonly hasAllLayers: boolean;
  /** Null if the manifest is scanned, or if deciding takes reads of its own. */
  readonly isImage: boolean | null;
}

const pageSize = 250;
const indexTypes: readonly string[] = [mediaTypes.ociIndex, mediaTypes.dockerManifestList];

/** Yields the manifests of the project that follow `after`. The images of an index stand for it. */
export async function* projectManifests(
  source: ScanSource,
  project: ProjectName,
  after: ManifestOf | null,
): AsyncGenerator<ListedManifest> {
  for await (const page of manifestPages(source, project, after)) {
    const [images, lists] = await withSnapshot(source.store, (reader) =>
      Promise.all([
        withFeed(reader, source.reports.among(reader, page)),
        layerLists.readable.getMany(reader, page),
      ]),
    );
    const scanned = new Map(images.map((image) => [manifestKey(image), image]));
    const others = page.filter((manifest) => !scanned.has(manifestKey(manifest)));
    const kinds = await classify(source, others);
    yield* page.map((manifest, index) => ({
      ...manifest,
      scanned: scanned.get(manifestKey(manifest)) ?? null,
      hasAllLayers: lists[index]?.skipped.length === 0,
      isImage: kinds.get(manifest) ?? null,
    }));
    await setImmediate();
  }
}

/** Signatures, SBOMs and charts have no scan, so most pages have many such manifests. */
async function classify(
  { store }: ScanSource,
  manifests: readonly ManifestOf[],
): Promise<ReadonlyMap<ManifestOf, boolean | null>> {
  if (manifests.length === 0) return new Map();
  const [own, areImages] = await withSnapshot(store, (reader) =>
    Promise.all([withoutGenerated(reader, manifests), areRunnableImages(reader, manifests)]),
  );
  const pushed = new Set(own);
  return new Map(manifests.map((each, at) => [each, pushed.has(each) && (areImages[at] ?? null)]));
}

async function* manifestPages(
  { store, only }: ScanSource,
  project: ProjectName,
  after: ManifestOf | null,
): AsyncGenerator<readonly ManifestOf[]> {
  if (only !== undefined) return yield* pagesOfOnly(only, project, after);
  const range = inProject(manifestLinks, project, after);
  const pages = describedManifests.pages(snapshotPerRead(store), range, { limit: pageSize });
  for await (const page of pages)
    yield page.filter(({ value }) => !indexTypes.includes(value.mediaType)).map(({ id }) => id);
}

export async function readImagePackages(
  source: ScanSource,
  { scanned, hasAllLayers, isImage, ...manifest }: ListedManifest,
): Promise<ImagePackages> {
  if (scanned?.scan.result.feedRevision === null) return { type: "external" };
  try {
    const found = scanned && (await source.packages.get(scanned));
    if (!found)
      return {
        type: (isImage ?? (await hasImages(source, manifest))) ? "not-scanned" : "not-an-image",
      };
    const { packages, hasWarnings } = found;
    // Release 0.2.0 recognised fewer kinds of packages, and its results have no strict gaps.
    const isCurrent = scanned.scan.result.summary.strictGaps !== undefined;
    const isComplete = isCurrent && hasAllLayers && !hasWarnings && packages.length > 0;
    return { type: "listed", packages, isComplete };
  } catch (error) {
    // One image that exceeds the scanner's limits must not fail the whole search.
    if (error instanceof ScanError) return { type: "not-scanned" };
    throw error;
  }
}

async function hasImages({ store, reports }: ScanSource, manifest: ManifestOf): Promise<boolean> {
  // Pulls are served between two manifests.
  await setImmediate();
  return withSnapshot(store, async (reader) => {
    // An eStargz copy has the packages of its original.
    if (await isGenerated(reader, manifest)) return false;
    return (await reports.images(reader, manifest)).length > 0;
  });
}
