// Finds the manifests that running digests stand for. It is the reverse of running.store.ts, so its cost
// grows with the number of running digests, and not with that of nodes or of stored images.

import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { snapshotPerRead, withSnapshot } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { copyOrigins } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { referenceRows } from "../references.ts";
import { holderOf } from "../trash/entries/keys.store.ts";
import { configsOf } from "./running.store.ts";
import { type RunningTotals, runningTotals } from "./tables.store.ts";

/** Further repositories that have a digest are left out. */
const repositoriesMax = 1_000;
/** Indexes are followed this many levels down, and to this many manifests. */
const depthMax = 4;
const descendantsMax = 1_000;
const digestsTogether = 250;

export interface Holders {
  readonly digest: Digest;
  /** The digest in each repository that has it. An eStargz copy is replaced by its original. */
  readonly artifacts: readonly ManifestOf[];
  /** The same for the manifests at or below the digest that are no index. */
  readonly images: readonly ManifestOf[];
  /** The manifest that the digest stands for, if a recycle bin has it. */
  readonly inRecycleBin: Digest | null;
}

/** Returns the holders of each digest, in their order. */
export async function findHolders(reader: Reader, digests: readonly Digest[]): Promise<Holders[]> {
  const children = new Map<Digest, readonly Digest[]>();
  const known = new Set<Digest>();
  for (let level = [...digests], depth = 0; level.length > 0 && depth <= depthMax; depth += 1) {
    const outlines = await manifestOutlines.readable.getMany(reader, level);
    for (const [at, digest] of level.entries()) {
      children.set(digest, outlines[at]?.children.slice(0, descendantsMax) ?? []);
      if (outlines[at]) known.add(digest);
    }
    const below = new Set(level.flatMap((digest) => children.get(digest) ?? []));
    level = [...below.difference(children)];
  }
  const roots = await Promise.all(
    digests.map((digest) => (known.has(digest) ? [digest] : manifestsWithConfig(reader, digest))),
  );
  const leaves = roots.map((each) => each.flatMap((digest) => leavesOf(digest, children)));
  const scans = [...new Set([...roots.flat(), ...leaves.flat()])].map((digest) => {
    const range = referenceRows.range({ digest, kind: "content" });
    return referenceRows.scanIds(reader, range, { limit: repositoriesMax });
  });
  const rows = (await Promise.all(scans)).flat();
  const isDeleted = ({ repository }: ManifestOf) => holderOf(repository) !== null;
  const deleted = new Set(rows.filter(isDeleted).map(({ digest }) => digest));
  const live = rows.filter((row) => !isDeleted(row));
  const origins = await copyOrigins.getMany(reader, live);
  const stored = Map.groupBy(
    live.map((row, at) => ({ ...row, origin: origins[at] })),
    ({ digest }) => digest,
  );
  const manifestsOf = (digest: Digest): ManifestOf[] =>
    (stored.get(digest) ?? []).map(({ repository, origin }) => ({
      repository,
      digest: origin?.isPushed === false ? origin.original : digest,
    }));
  return digests.map((digest, at) => ({
    digest,
    artifacts: (roots[at] ?? []).flatMap(manifestsOf),
    images: (leaves[at] ?? []).flatMap(manifestsOf),
    inRecycleBin: roots[at]?.find((root) => deleted.has(root)) ?? null,
  }));
}

/** Returns the digest itself if it is no image's configuration. */
async function manifestsWithConfig(reader: Reader, digest: Digest): Promise<Digest[]> {
  const range = referenceRows.range({ digest, kind: "blob" });
  const rows = await referenceRows.scanIds(reader, range, { limit: repositoriesMax });
  const users = [...new Set(rows.flatMap(({ manifest }) => manifest ?? []))];
  const configs = await configsOf(reader, users);
  const found = users.filter((_, at) => configs[at] === digest);
  return found.length > 0 ? found : [digest];
}

function leavesOf(root: Digest, children: ReadonlyMap<Digest, readonly Digest[]>): Digest[] {
  // The loop also visits the children that it adds.
  const all = new Set([root]);
  for (const digest of all) {
    if (all.size > descendantsMax) break;
    for (const child of children.get(digest) ?? []) all.add(child);
  }
  return [...all].filter((digest) => (children.get(digest) ?? []).length === 0);
}

/** Yields all running digests, a page at a time. It holds no snapshot between pages. */
export async function* runningHolders(
  store: Store,
  signal: AbortSignal,
): AsyncGenerator<(Holders & { readonly totals: RunningTotals })[]> {
  const pages = runningTotals
    .withFallback({ nodes: 1, containers: 1, name: "" })
    .pages(snapshotPerRead(store), runningTotals.range(), { limit: digestsTogether });
  for await (const page of pages) {
    signal.throwIfAborted();
    const digests = page.map(({ id }) => id);
    const holders = await withSnapshot(store, (reader) => findHolders(reader, digests));
    yield page.flatMap(({ value: totals }, at) => (holders[at] ? { ...holders[at], totals } : []));
  }
}

export const manifestKey = ({ repository, digest }: ManifestOf): string =>
  `${repository}@${digest}`;

/** Returns the running manifests that are no index, sorted by `manifestKey`. */
export async function listRunningImages(store: Store, signal: AbortSignal): Promise<ManifestOf[]> {
  const images = new Map<string, ManifestOf>();
  for await (const page of runningHolders(store, signal)) {
    for (const image of page.flatMap((each) => each.images)) images.set(manifestKey(image), image);
  }
  return [...images].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, image]) => image);
}
