// Reads the stored advisories. An ecosystem whose first load has not finished is invisible here.

import type { Reader } from "@sampan/kv/txn";
import type { Advisory } from "@sampan/scanner/advisories";
import { oneSnapshot } from "../../base/index.ts";
import type { StaleDates } from "./age.core.ts";
import {
  advisoryHeads,
  affectedEntries,
  ageGrace,
  changesRetained,
  feedChanges,
  feedRevision,
  listContents,
  staleEcosystems,
} from "./tables.store.ts";

const paging = { limit: 500 };
/** The lookup keys that are read concurrently. */
const concurrentScans = 16;
/** Above this many changed lookup keys, `readChangedKeys` returns "all". */
const changedKeysMax = 50_000;
/** No stored id or lookup key is longer. */
const textBytesMax = 1_024;

/** Returns the feed's revision, which increases whenever a read may give another result. */
export async function readFeedRevision(reader: Reader): Promise<number> {
  return (await feedRevision.get(reader, null))?.revision ?? 0;
}

export async function readStaleDates(reader: Reader): Promise<StaleDates> {
  return (await staleEcosystems.get(reader, null))?.dates ?? {};
}

export async function readAges(reader: Reader) {
  const [contents, stale, grace] = await Promise.all([
    listContents(reader),
    readStaleDates(reader),
    ageGrace.get(reader, null),
  ]);
  return { contents, stale, grace };
}

export interface FeedCoverage {
  /** The loaded ecosystems, by their folder names in the feed, such as `Debian`. */
  readonly ecosystems: ReadonlySet<string>;
  /** The releases that have at least one advisory, such as `Debian:12` or `npm`. */
  readonly releases: ReadonlySet<string>;
  readonly stale: StaleDates;
}

/** Returns what the stored advisories cover. It changes only together with the revision. */
export async function readCoverage(reader: Reader): Promise<FeedCoverage> {
  const [contents, stale] = await Promise.all([listContents(reader), readStaleDates(reader)]);
  const loaded = [...contents].filter(([, { position }]) => position !== null);
  return {
    ecosystems: new Set(loaded.map(([ecosystem]) => ecosystem)),
    releases: new Set(loaded.flatMap(([, { releases }]) => Object.keys(releases))),
    stale,
  };
}

/**
 * Returns the advisories of each lookup key, or an empty list. In the list of a key, each advisory
 * has only its affected entries for that key.
 */
export async function readAdvisories(
  reader: Reader,
  lookupKeys: Iterable<string>,
): Promise<Map<string, Advisory[]>> {
  const { ecosystems } = await readCoverage(reader);
  const keys = [...new Set(lookupKeys)];
  const found = new Map<string, Advisory[]>();
  for (let start = 0; start < keys.length; start += concurrentScans) {
    const reads = keys.slice(start, start + concurrentScans).map(async (key) => {
      found.set(key, isStorable(key) ? await readOfKey(reader, key, ecosystems) : []);
    });
    await Promise.all(reads);
  }
  return found;
}

async function readOfKey(
  reader: Reader,
  lookup: string,
  loaded: ReadonlySet<string>,
): Promise<Advisory[]> {
  const advisories: Advisory[] = [];
  const range = affectedEntries.range({ lookup });
  for await (const page of affectedEntries.pages(oneSnapshot(reader), range, paging)) {
    const rows = page.filter(({ id }) => loaded.has(id.ecosystem));
    const heads = await advisoryHeads.getMany(
      reader,
      rows.map(({ id }) => id),
    );
    for (const [index, { value }] of rows.entries()) {
      const head = heads[index];
      if (head) advisories.push({ ...head, ...value });
    }
  }
  return advisories;
}

/**
 * Returns the lookup keys whose advisories changed after the revision `since`. Returns "all" if the
 * coverage changed, if very many keys did, or if that revision is too old.
 */
export async function readChangedKeys(reader: Reader, since: number): Promise<Set<string> | "all"> {
  const revision = await readFeedRevision(reader);
  if (since > revision || revision - since > changesRetained) return "all";
  const changed = new Set<string>();
  if (since === revision) return changed;
  const range = { start: feedChanges.key(since + 1), end: feedChanges.key(revision + 1) };
  for await (const page of feedChanges.pages(oneSnapshot(reader), range, { limit: 50 })) {
    for (const { value } of page) {
      const { keys } = value;
      if (keys === null || changed.size + keys.length > changedKeysMax) return "all";
      for (const key of keys) changed.add(key);
    }
  }
  return changed;
}

/** Package names come from images, so a lookup key may contain anything. */
function isStorable(text: string): boolean {
  return !text.includes("\0") && Buffer.byteLength(text) <= textBytesMax;
}
