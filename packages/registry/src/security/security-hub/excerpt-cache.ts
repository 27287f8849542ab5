// Keeps an excerpt of each report in memory, so that a search reads only the scan records.
//
// Nothing invalidates an entry. A search reads the current record of each image, and that decides which
// entry applies, so the changes of other processes need no notice. Images with the same inventory have
// one entry.
//
// Searches visit the images in the same order, so evicting the oldest entry would leave no hits at all.
// A full cache takes no more entries instead, and is emptied after a while to drop the unused ones.

import { setImmediate } from "node:timers/promises";
import type { Clock } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import { readFeedRevision } from "../advisories/advisories.store.ts";
import { hashInventory } from "../scanning/matching/inventory-hash.ts";
import { readMatchedRevision } from "../scanning/matching/matched-revision.store.ts";
import type { Report, Reports, ScannedImage } from "../scanning/scan-services.ts";
import { ValuePool } from "./value-pool.ts";

export interface FeedState {
  readonly revision: number;
  /** True if the re-match has rewritten every result that the changes up to `revision` concern. */
  readonly isMatched: boolean;
}

export interface CurrentImage extends ScannedImage {
  /** From the snapshot that the scan was read in. */
  readonly feed: FeedState;
}

export interface ExcerptCache<Excerpt> {
  /** Returns null if the image lost its scan after it was listed. */
  get(image: CurrentImage): Promise<Excerpt | null>;
}

interface Entry<Excerpt> {
  readonly excerpt: Excerpt;
  /** The feed's revision when the report was read. */
  readonly revision: number;
}

export const fullCacheLifetimeMs = 15 * 60_000;
/** An entry with its key. */
const entryBytes = 400;

export async function readFeedState(reader: Reader): Promise<FeedState> {
  const [revision, matched] = await Promise.all([
    readFeedRevision(reader),
    readMatchedRevision(reader),
  ]);
  return { revision, isMatched: matched.revision === revision };
}

export function createExcerptCache<Excerpt>(
  clock: Clock,
  { store, reports }: { store: Store; reports: Pick<Reports, "among" | "report"> },
  options: { bytesMax: number; excerptOf(report: Report, pool: ValuePool): Excerpt },
): ExcerptCache<Excerpt> {
  const { bytesMax, excerptOf } = options;
  const entries = new Map<string, Entry<Excerpt>>();
  let pool = new ValuePool();
  let fullSinceMs: number | null = null;

  function hasRoom(): boolean {
    if (pool.bytes + entries.size * entryBytes < bytesMax) return true;
    fullSinceMs ??= clock.monotonic();
    if (clock.monotonic() - fullSinceMs < fullCacheLifetimeMs) return false;
    entries.clear();
    pool = new ValuePool();
    fullSinceMs = null;
    return true;
  }

  async function load(reader: Reader, listed: ScannedImage): Promise<Excerpt | null> {
    // The image may have been scanned again since it was listed.
    const [[image], revision, report] = await Promise.all([
      reports.among(reader, [listed]),
      readFeedRevision(reader),
      reports.report(reader, listed),
    ]);
    if (image === undefined || report === null) return null;
    if (!hasRoom() || !fitsKey(image, report)) return excerptOf(report, new ValuePool());
    const excerpt = excerptOf(report, pool);
    entries.set(keyOf(image), { excerpt, revision });
    return excerpt;
  }

  return {
    async get(image) {
      const entry = entries.get(keyOf(image));
      if (entry !== undefined && isCurrent(entry, image)) return entry.excerpt;
      // Pulls are served between two reports.
      await setImmediate();
      return withSnapshot(store, (reader) => load(reader, image));
    },
  };
}

function keyOf({ repository, digest, scan: { reportId, result } }: ScannedImage): string {
  return result.inventoryHash ?? `${repository}@${digest}/${reportId}/${result.generatedMs}`;
}

/** After an upgrade, the scan of another image can replace the index of a layer, and so the inventory. */
function fitsKey({ scan: { result } }: ScannedImage, { inventory }: Report): boolean {
  if (result.inventoryHash === undefined) return true;
  return inventory !== null && hashInventory(inventory) === result.inventoryHash;
}

/** A result that the re-match has left alone has had the same findings ever since its revision. */
function isCurrent(
  { revision }: Entry<unknown>,
  { scan: { result }, feed }: CurrentImage,
): boolean {
  if (result.feedRevision === null || revision === feed.revision) return true;
  return feed.isMatched && result.feedRevision <= revision && revision < feed.revision;
}
