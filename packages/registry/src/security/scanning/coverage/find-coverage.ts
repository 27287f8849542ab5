// Reads what the scanner must know about the stored advisories to assess an image's coverage.

import { BoundedCache } from "@sampan/env/cache";
import type { Reader } from "@sampan/kv/txn";
import type { Coverage } from "@sampan/scanner/coverage";
import type { Inventory } from "@sampan/scanner/model";
import type { Advisories } from "../../advisories/advisories.job.ts";
import { type FeedCoverage, readAdvisories } from "../../advisories/advisories.store.ts";
import { explainStale } from "../../advisories/age.core.ts";

interface Feed {
  readonly reader: Reader;
  /** The same object for as long as the feed's revision is the same. */
  readonly coverage: FeedCoverage;
  readonly advisories: Pick<Advisories, "whyNotLoaded"> | null;
}

/** An image's further packages in question count as not covered. */
const keysPerImageMax = 1_000;
const keysPerRead = 16;
const cachedKeysMax = 4_000;

/** Whether a lookup key has advisories, at each revision that is in use. */
const caches = new WeakMap<FeedCoverage, BoundedCache<string, boolean>>();

export async function findCoverage(feed: Feed, inventory: Inventory): Promise<Coverage> {
  const { assessCoverage, keysInQuestion } = await import("@sampan/scanner/coverage");
  const { coverage, advisories } = feed;
  const answers = await lookUp(feed, keysInQuestion(inventory).slice(0, keysPerImageMax));
  return assessCoverage(inventory, {
    releases: coverage.releases,
    whyNotLoaded: (name) =>
      coverage.ecosystems.has(name) ? undefined : advisories?.whyNotLoaded(name),
    whyStale: (name) => coverage.stale[name] && explainStale(name, coverage.stale[name]),
    hasAdvisories: (key) => answers.get(key),
  });
}

async function lookUp(
  { reader, coverage }: Feed,
  keys: readonly string[],
): Promise<Map<string, boolean | undefined>> {
  const cache = caches.getOrInsertComputed(
    coverage,
    () => new BoundedCache<string, boolean>({ max: cachedKeysMax }),
  );
  const answers = new Map(keys.map((key) => [key, cache.get(key)]));
  const unknown = keys.filter((key) => answers.get(key) === undefined);
  while (unknown.length > 0) {
    for (const [key, found] of await readAdvisories(reader, unknown.splice(0, keysPerRead))) {
      answers.set(key, found.length > 0);
      cache.set(key, found.length > 0);
    }
  }
  return answers;
}
