// Decides whether an artifact runs. A runtime reports one digest, but that may be the artifact's own, that
// of an index above it or a child below it, or that of an eStargz copy of any of them. A node that has
// removed the image knows only the digest of its configuration.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { hasRows } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { copyOrigins, lazyCopies } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { referenceRows } from "../references.ts";
import { runningTotals, stoppedImages } from "./tables.store.ts";

/** The limit for the digests in each direction. No image has this many platforms or indexes. */
const relativesMax = 1_000;

/** Returns false if the inventory is empty, which saves the reads for each artifact. */
export function runsAnything(reader: Reader): Promise<boolean> {
  return hasRows(reader, runningTotals.range());
}

/** Like `runsAnything`, but an image that has recently stopped counts too. */
export async function protectsAnything(reader: Reader): Promise<boolean> {
  return (await runsAnything(reader)) || hasRows(reader, stoppedImages.range());
}

/**
 * Returns the digests under which the inventory has the artifact, its own first. It is empty if the
 * artifact does not run. The repository need not have the artifact any more.
 */
export async function runningDigestsOf(reader: Reader, of: ManifestOf): Promise<Digest[]> {
  return runningTotals.existing(reader, await formsOf(reader, of), (digest) => digest);
}

/** Like `runningDigestsOf`, for a page of artifacts and in their order. */
export async function runningDigestsOfMany(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<Digest[][]> {
  if (!(await runsAnything(reader))) return manifests.map(() => []);
  return Promise.all(manifests.map((each) => runningDigestsOf(reader, each)));
}

/** Returns the digests that a runtime may report for the artifact, without the platforms beside it. */
export async function formsOf(reader: Reader, of: ManifestOf): Promise<Digest[]> {
  const { repository } = of;
  const [below, above] = await Promise.all([
    reachable(of.digest, (digests) => childrenOf(reader, digests)),
    reachable(of.digest, (digests) => parentsOf(reader, digests)),
  ]);
  const family = [...below.union(above)];
  const ids = family.map((digest) => ({ repository, digest }));
  const [copies, origins, ownConfigs] = await Promise.all([
    lazyCopies.getMany(reader, ids),
    copyOrigins.getMany(reader, ids),
    configsOf(reader, [...below]),
  ]);
  const tied = [
    ...copies.map((each) => each?.copy),
    ...origins.map((each) => each?.original),
  ].filter((digest) => digest !== undefined);
  const configs = [...ownConfigs, ...(tied.length > 0 ? await configsOf(reader, tied) : [])];
  return [...new Set([...family, ...tied, ...configs.filter((digest) => digest !== null)])];
}

/** Returns the digest of each manifest's configuration, or null if it has none or is not stored. */
export async function configsOf(
  reader: Reader,
  digests: readonly Digest[],
): Promise<(Digest | null)[]> {
  const outlines = await manifestOutlines.readable.getMany(reader, digests);
  return outlines.map((outline) => (outline?.children.length === 0 && outline.blobs[0]) || null);
}

/** Returns `start`, and all that repeated steps lead to. */
export async function reachable(
  start: Digest,
  step: (digests: readonly Digest[]) => Promise<readonly Digest[]>,
): Promise<Set<Digest>> {
  const found = new Set([start]);
  for (let last = [start]; last.length > 0 && found.size < relativesMax;) {
    last = [...new Set(await step(last)).difference(found)].slice(0, relativesMax - found.size);
    for (const digest of last) found.add(digest);
  }
  return found;
}

async function childrenOf(reader: Reader, digests: readonly Digest[]): Promise<Digest[]> {
  const outlines = await manifestOutlines.readable.getMany(reader, digests);
  return outlines.flatMap((outline) => outline?.children ?? []);
}

/** The indexes of all repositories count, because the inventory is by digest. */
async function parentsOf(reader: Reader, digests: readonly Digest[]): Promise<Digest[]> {
  const limit = Math.ceil(relativesMax / digests.length);
  const rows = digests.map((digest) =>
    referenceRows.scanIds(reader, referenceRows.range({ digest, kind: "child" }), { limit }),
  );
  return (await Promise.all(rows)).flat().flatMap(({ manifest }) => manifest ?? []);
}
