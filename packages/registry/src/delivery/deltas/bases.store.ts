// Finds the images of a repository among which the base of a layer is chosen. The reads are bounded.

import { type Layer, rankBases } from "@sampan/delta/choice";
import type { Reader } from "@sampan/kv/txn";
import {
  type DeltaBase,
  type Digest,
  deltaBasesMax,
  type Manifest,
  type Platform,
  parseManifest,
  type RepositoryName,
} from "@sampan/oci/model";
import {
  type BlobOf,
  findManifest,
  type ManifestStat,
  pushTimeRows,
  referenceRows,
} from "../../content/index.ts";

/** The artifacts that were pushed just before the layer's own, and the repository's newest. */
const olderMax = 12;
const newestMax = 6;
/** The limit on the images that are read from indexes. */
const childrenMax = 24;

interface Stored {
  readonly stat: ManifestStat;
  readonly manifest: Manifest;
}

export interface Neighbours {
  readonly layers: readonly Layer<Digest>[];
  /** The layers of the other images, the likeliest predecessor first. */
  readonly others: readonly (readonly Layer<Digest>[])[];
}

export async function findBases(
  reader: Reader,
  { repository, digest }: BlobOf,
  isShown: (manifest: ManifestStat) => Promise<boolean>,
): Promise<DeltaBase[]> {
  const users = referenceRows.range({ digest, kind: "blob", repository });
  const [user] = await reader.scan(users, { limit: 1 });
  const manifest = user && referenceRows.idOf(user.key).manifest;
  const found = manifest && (await findNeighbours(reader, repository, manifest, isShown));
  const target = found?.layers.find((layer) => layer.digest === digest);
  if (!found || target === undefined) return [];
  const ranked = rankBases(target, found.layers, found.others).slice(0, deltaBasesMax);
  return ranked.map((base) => ({ digest: base.digest, size: base.size }));
}

/** Returns null if the manifest is gone or is an index. */
export async function findNeighbours(
  reader: Reader,
  repository: RepositoryName,
  digest: Digest,
  isShown: (manifest: ManifestStat) => Promise<boolean>,
): Promise<Neighbours | null> {
  const own = await read(reader, repository, digest);
  if (own?.manifest.type !== "image") return null;
  const all = pushTimeRows.range({ repository });
  const start = pushTimeRows.key({ repository, digest, pushedMs: own.stat.pushedMs ?? 0 });
  const rows = await Promise.all([
    reader.scan({ start, end: all.end }, { limit: olderMax }),
    reader.scan(all, { limit: newestMax }),
  ]);
  const readAll = async (digests: Iterable<Digest>): Promise<Stored[]> => {
    const stored = await Promise.all(Array.from(digests, (each) => read(reader, repository, each)));
    return stored.filter((each) => each !== null);
  };
  const listed = await readAll(
    new Set(rows.flat().map(({ key }) => pushTimeRows.idOf(key).digest)),
  );
  const children = listed.flatMap(({ manifest }) =>
    manifest.type === "index" ? manifest.children : [],
  );
  const platform = children.find((child) => child.digest === digest)?.platform;
  const siblings = children.filter((child) => !platform || isSame(child.platform, platform));
  const inIndexes = await readAll(siblings.slice(0, childrenMax).map((child) => child.digest));
  const others = await Promise.all(
    [...inIndexes, ...listed].map(async ({ stat, manifest }) =>
      manifest.type === "image" && stat.digest !== digest && (await isShown(stat))
        ? [manifest.layers]
        : [],
    ),
  );
  return { layers: own.manifest.layers, others: others.flat() };
}

/** Skips a manifest that is too large for the metadata store. */
async function read(
  reader: Reader,
  repository: RepositoryName,
  digest: Digest,
): Promise<Stored | null> {
  const stat = await findManifest(reader, repository, { type: "digest", digest });
  if (stat?.content.type !== "inline") return null;
  const parsed = parseManifest(stat.content.bytes, stat.mediaType);
  return parsed.ok ? { stat, manifest: parsed.value } : null;
}

function isSame(one: Platform | null | undefined, other: Platform): boolean {
  return one?.os === other.os && one.architecture === other.architecture;
}
