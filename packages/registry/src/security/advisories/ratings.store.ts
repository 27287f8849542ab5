// Reads the index of ratings by vulnerability. Its entries are stored like those of packages, under
// keys of their own, so they are replaced with their record and appear among the changed keys.

import type { Reader } from "@sampan/kv/txn";
import type { Rating } from "@sampan/scanner/advisories";
import { affectedEntries } from "./tables.store.ts";

/** Further records of one vulnerability are ignored. */
const ratingsMax = 1_000;
const concurrentScans = 32;

/** Returns the ratings under each key, from the ecosystems that are completely loaded. */
export async function readRatings(
  reader: Reader,
  ratingKeys: readonly string[],
  loaded: ReadonlySet<string>,
): Promise<Map<string, readonly Rating[]>> {
  const found = new Map<string, readonly Rating[]>();
  const read = async (key: string): Promise<void> => {
    const range = key.includes("\0") ? null : affectedEntries.range({ lookup: key });
    const entries =
      range === null ? [] : await affectedEntries.scan(reader, range, { limit: ratingsMax });
    const ratings = entries.flatMap(({ value }) => value.rating ?? []);
    found.set(
      key,
      ratings.filter(({ ecosystem }) => loaded.has(ecosystem)),
    );
  };
  for (let start = 0; start < ratingKeys.length; start += concurrentScans) {
    await Promise.all(ratingKeys.slice(start, start + concurrentScans).map(read));
  }
  return found;
}
