// The packages of an image, or the reason why they are unknown. The package search reads manifests
// and not scan records, because it must also count the images that were never scanned.

import type { Reader } from "@sampan/kv/txn";
import { mediaTypes } from "@sampan/oci/model";
import { type InstalledPackage, ScanError } from "@sampan/scanner/model";
import { inProject, type ProjectName, snapshotPerRead } from "../../base/index.ts";
import {
  describedManifests,
  isGenerated,
  layerLists,
  type ManifestOf,
  manifestLinks,
} from "../../content/index.ts";
import { pagesOfOnly, type ScanSource } from "./scanned-images.ts";

export type ImagePackages =
  | { readonly type: "not-an-image" | "not-scanned" | "external" }
  | {
      readonly type: "listed";
      readonly packages: readonly InstalledPackage[];
      /** False if a file or a layer was not examined, or if nothing was recognised. */
      readonly isComplete: boolean;
    };

export interface ListedManifest extends ManifestOf {
  readonly isIndex: boolean;
}

const pageSize = 250;

/** Yields the manifests of the project that follow `after`. */
export async function* projectManifests(
  { store, only }: ScanSource,
  project: ProjectName,
  after: ManifestOf | null,
): AsyncGenerator<ListedManifest> {
  if (only !== undefined) {
    for (const page of pagesOfOnly(only, project, after))
      yield* page.map((image) => ({ ...image, isIndex: false }));
    return;
  }
  const range = inProject(manifestLinks, project, after);
  const pages = describedManifests.pages(snapshotPerRead(store), range, { limit: pageSize });
  for await (const page of pages) {
    yield* page.map(({ id, value: { mediaType } }) => ({
      ...id,
      isIndex: mediaType === mediaTypes.ociIndex || mediaType === mediaTypes.dockerManifestList,
    }));
  }
}

export async function readImagePackages(
  reader: Reader,
  reports: ScanSource["reports"],
  manifest: ListedManifest,
): Promise<ImagePackages> {
  // The images of an index are listed on their own.
  if (manifest.isIndex) return { type: "not-an-image" };
  try {
    const report = await reports.report(reader, manifest);
    if (report === null) {
      // An eStargz copy has the packages of its original.
      if (await isGenerated(reader, manifest)) return { type: "not-an-image" };
      const isImage = (await reports.images(reader, manifest)).length > 0;
      return { type: isImage ? "not-scanned" : "not-an-image" };
    }
    if (report.inventory === null) return { type: "external" };
    const { packages, warnings } = report.inventory;
    const layers = await layerLists.get(reader, manifest);
    const hasAllLayers = layers?.skipped.length === 0;
    // Release 0.2.0 recognised fewer kinds of packages, and its results have no strict gaps.
    const [scan] = await reports.scans(reader, manifest.repository, [manifest.digest]);
    const isCurrent = scan?.result?.summary.strictGaps !== undefined;
    const isComplete = isCurrent && hasAllLayers && warnings.length === 0 && packages.length > 0;
    return { type: "listed", packages, isComplete };
  } catch (error) {
    // One image that exceeds the scanner's limits must not fail the whole search.
    if (error instanceof ScanError) return { type: "not-scanned" };
    throw error;
  }
}
