// Finds the layers that a repository keeps for running containers after their images are deleted: those in
// its recycle bin, and those with a lease.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { findProject, oneSnapshot, projectOf } from "../../base/index.ts";
import type { BlobOf, FoundBlob } from "../blobs/blob-links.ts";
import { type LayerLease, layerLeases } from "../blobs/layer-leases.ts";
import { locateBlobs } from "../manifests/batch-lookups.ts";
import { referenceRows, referencesFrom } from "../references.ts";
import { type EntryOf, holderOf, holdersPrefix, pathOf } from "../trash/entries/keys.store.ts";
import { entriesByPath } from "../trash/entries/records.store.ts";

const holdsPage = 256;
/** A search of the recycle bin covers this many of the project's latest deletions that have the layer. */
const holdsMax = 16_384;

export async function findKeptLayer(reader: Reader, of: BlobOf): Promise<FoundBlob | null> {
  const [lease, [blob = null]] = await Promise.all([
    leaseFor(reader, of),
    locateBlobs(reader, [of.digest]),
  ]);
  if (lease === null || blob === null) return null;
  const isKept =
    (await layerLeases.has(reader, lease)) || (await findDeletedImage(reader, lease)) !== null;
  return isKept ? blob : null;
}

/** Names the lease that the layer would have. A proxy cache has none, because it fetches a layer again. */
export async function leaseFor(
  reader: Reader,
  { repository, digest }: BlobOf,
): Promise<LayerLease | null> {
  const name = projectOf(repository);
  const project = name === null ? null : await findProject(reader, name);
  if (project === null || project.registryId !== undefined) return null;
  return { digest, projectId: project.id, path: pathOf(repository) };
}

/** Returns a manifest in the repository's recycle bin that has the layer. */
export async function findDeletedImage(reader: Reader, of: LayerLease): Promise<Digest | null> {
  const range = referencesFrom(of.digest, "blob", holdersPrefix(of.projectId));
  const newestFirst = { limit: holdsPage, reverse: true };
  let searched = 0;
  for await (const holds of referenceRows.idPages(oneSnapshot(reader), range, newestFirst)) {
    const ids = holds.map(({ repository }) => (holderOf(repository) as EntryOf).id);
    const listed = await entriesByPath.getMany(
      reader,
      ids.map((id) => ({ ...of, id })),
    );
    const own = holds.find((_, index) => listed[index] !== null);
    if (own !== undefined) return own.manifest ?? null;
    searched += holds.length;
    if (searched >= holdsMax) break;
  }
  return null;
}
