// Extends the findings of an image to its unscanned copies in other repositories. They have the same digest,
// and so the same packages.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ReachableProject } from "../../access/index.ts";
import { projectOf } from "../../base/index.ts";
import { findHolders, manifestKey } from "../../content/index.ts";
import type { ScanSource } from "./scanned-images.ts";
import type { Match } from "./search.ts";

export type CopyMatch = Match & { readonly scannedIn?: RepositoryName };

/** `projects` are all that the search covers. A copy follows the first scanned image of its digest. */
export async function withUnscannedCopies(
  reader: Reader,
  { reports }: ScanSource,
  projects: readonly ReachableProject[],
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
    const scanned = covered.length > 1 ? await reports.among(reader, covered) : covered;
    const keys = scanned.map(manifestKey).sort();
    return [keys[0], covered.filter((each) => !keys.includes(manifestKey(each)))] as const;
  });
  const byFirst = new Map(await Promise.all(copies));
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
