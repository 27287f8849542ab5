// Finds the manifests and repositories that use a blob or manifest, which is where a repair looks for it.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { findProjectById, hasRows, readEpoch } from "../../base/index.ts";
import { listBlobRepositories } from "../blobs/blob-links.ts";
import { hasLeases } from "../blobs/layer-leases.ts";
import { comparisons, hasPurgesLeft } from "../journal/lost-purges.store.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { referenceRows } from "../references.ts";
import { holderOf } from "../trash/entries/keys.store.ts";
import { findEntry, repositoryOf } from "../trash/entries/records.store.ts";
import type { StoredCopy } from "./damage.store.ts";

type Content = Pick<StoredCopy, "kind" | "digest">;

/** Further references are not used for a repair. */
const referencesMax = 1_000;

/** Returns a manifest itself, once for each repository. The recycle bin counts as one (`holderOf`). */
export async function listReferringManifests(
  reader: Reader,
  { kind, digest }: Content,
): Promise<ManifestOf[]> {
  const range = referenceRows.range({ digest, kind: kind === "blob" ? "blob" : "content" });
  const rows = await referenceRows.scanIds(reader, range, { limit: referencesMax });
  return rows.map(({ repository, manifest }) => ({ repository, digest: manifest ?? digest }));
}

/**
 * Returns false if a repair might bring purged content back. Its record outlasts the purge while garbage
 * collection is held, and after lost commits the store may not have the purge yet.
 */
export async function mayRepair(reader: Reader, { kind, digest }: Content): Promise<boolean> {
  if (hasPurgesLeft(await comparisons.get(reader, null))) return false;
  const references = referenceRows.range({ digest, kind: kind === "blob" ? "blob" : "content" });
  if (await hasRows(reader, references)) return true;
  if (kind !== "blob") return false;
  if (await hasLeases(reader, digest)) return true;
  // A lost commit may have pushed and purged the manifest of an upload.
  if ((await readEpoch(reader)).loss !== null) return false;
  return (await listBlobRepositories(reader, digest, referencesMax)).length > 0;
}

/** An entry of the recycle bin counts for the repository from which it was deleted. */
export async function listUsingRepositories(
  reader: Reader,
  content: Content,
): Promise<RepositoryName[]> {
  const [linked, manifests] = await Promise.all([
    content.kind === "blob" ? listBlobRepositories(reader, content.digest, referencesMax) : [],
    listReferringManifests(reader, content),
  ]);
  const names = new Set<RepositoryName>();
  for (const name of new Set([...linked, ...manifests.map((each) => each.repository)])) {
    const holder = holderOf(name);
    const entry = holder && (await findEntry(reader, holder));
    const project = entry && (await findProjectById(reader, entry.projectId));
    if (holder === null) names.add(name);
    else if (entry && project) names.add(repositoryOf(project, entry));
  }
  return [...names];
}
