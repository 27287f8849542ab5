// Decides which manifest the pull policies judge. An eStargz copy has no signature or scan of its own, so its
// original stands in. Only the registry's records make a manifest a copy (lazy-copies.ts).

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { listParents } from "./artifact-visibility.ts";
import { withoutGenerated } from "./lazy-copies.ts";
import { type ManifestStat, statManifest } from "./manifests.ts";

/** Further indexes that list a copy are ignored. */
const parentsMax = 64;

/**
 * The pull passes if one of the returned manifests passes every check. A stored tag is always judged by its
 * own manifest. A digest may have come from `TAG-esgz` or from a user's tag or index, so either may pass.
 */
export async function judgedManifests(
  reader: Reader,
  repository: RepositoryName,
  found: ManifestStat,
): Promise<ManifestStat[]> {
  const digest = found.origin?.original;
  const original = digest && (await statManifest(reader, repository, { type: "digest", digest }));
  if (!original) return [found];
  if (found.lazyTag !== undefined) return [original];
  if (found.origin?.isPushed === true) return [original, found];
  const parents = await listParents(reader, { repository, digest: found.digest }, parentsMax);
  const pushed = await withoutGenerated(
    reader,
    parents.map((parent) => ({ repository, digest: parent })),
  );
  return pushed.length === 0 ? [original] : [original, found];
}
