// Extends the findings of an image to its unscanned copies in other repositories. They have the same digest,
// and so the same packages.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ReachableProject } from "../../access/index.ts";
import { projectOf } from "../../base/index.ts";
import { findHolders, manifestKey } from "../../content/index.ts";
import type { CurrentImage } from "./excerpt-cache.ts";
import { type ScanSource, withFeed } from "./scanned-images.ts";
import type { Match } from "./search.ts";

export type CopyMatch = Match & { readonly scannedIn?: RepositoryName };

interface CopySearch {
  readonly source: ScanSource;
  /** All that the search covers, on any of its pages. */
  readonly projects: readonly ReachableProject[];
  /** Returns true if the search finds something in the image. */
  isAffected(image: CurrentImage): Promise<boolean>;
}

/** Scanners can disagree, so a copy follows the first image of its digest that is affected. */
export async function withUnscannedCopies(
  reader: Reader,
  { source, projects, isAffected }: CopySearch,
  matches: readonly Match[],
): Promise<CopyMatch[]> {
  const byName = new Map<string | null, ReachableProject>(projects.map((it) => [it.name, it]));
  const holders = await findHolders(reader, [...new Set(matches.map(({ image }) => image.digest))]);
  const copies = holders.map(async ({ digest, artifacts }) => {
    const covered = artifacts.flatMap((each) => {
      const project = byName.get(projectOf(each.repository));
      const isCovered = each.digest === digest && project?.repositories.has(each.repository);
      return isCovered && project ? [{ ...each, projectId: project.id }] : [];
    });
    if (covered.length < 2) return [];
    const images = await withFeed(reader, source.reports.among(reader, covered));
    const scanned = new Map(images.map((image) => [manifestKey(image), image]));
    const unscanned = covered.filter((each) => !scanned.has(manifestKey(each)));
    if (unscanned.length === 0) return [];
    for (const [key, image] of [...scanned].sort(([a], [b]) => (a < b ? -1 : 1))) {
      if (await isAffected(image)) return [[key, unscanned] as const];
    }
    return [];
  });
  const byFirst = new Map((await Promise.all(copies)).flat());
  return matches.flatMap((match) => [
    match,
    ...(byFirst.get(manifestKey(match.image)) ?? []).map(({ repository, projectId }) => ({
      ...match,
      image: { ...match.image, repository },
      projectId,
      scannedIn: match.image.repository,
    })),
  ]);
}
