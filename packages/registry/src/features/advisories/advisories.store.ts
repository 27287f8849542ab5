// Reads the stored advisories. An ecosystem whose first load has not finished is invisible here.

import type { Entry, Reader } from "@sampan/kv/txn";
import type { Advisory } from "@sampan/scanner/advisories";
import { readFeatureKey } from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import {
  affectedKey,
  affectedRange,
  type Change,
  type Contents,
  changeKey,
  changesRetained,
  contentsRange,
  decode,
  ecosystemsMax,
  graceKey,
  headKey,
  nameRange,
  type Outline,
  outlineKey,
  revisionKey,
  staleKey,
} from "./advisory-keys.store.ts";
import type { Grace, StaleDates } from "./age.core.ts";

type Head = Omit<Advisory, "affected">;
type Affected = Pick<Advisory, "affected">;

/** The entries of one read. */
const pageEntries = 500;
const paging = { limit: pageEntries };
/** The lookup keys that are read concurrently. */
const concurrentScans = 16;
/** Above this many changed lookup keys, `readChangedKeys` returns "all". */
const changedKeysMax = 50_000;
/** No stored id or lookup key is longer. */
const textBytesMax = 1_024;

/** Returns the feed's revision, which increases whenever a read may give another result. */
export async function readFeedRevision(reader: Reader): Promise<number> {
  const value = await reader.get(revisionKey());
  return value === null ? 0 : decode<{ revision: number }>(value).revision;
}

/** Returns what is stored of each ecosystem, including those that are not completely loaded. */
export async function listContents(reader: Reader): Promise<Map<string, Contents>> {
  const entries = await reader.scan(contentsRange(), { limit: ecosystemsMax });
  return new Map(entries.map(({ key, value }) => [readFeatureKey(key).text(), decode(value)]));
}

export async function readStaleDates(reader: Reader): Promise<StaleDates> {
  const value = await reader.get(staleKey());
  return value === null ? {} : decode<{ dates: StaleDates }>(value).dates;
}

export async function readAges(reader: Reader) {
  const [contents, stale, grace] = await Promise.all([
    listContents(reader),
    readStaleDates(reader),
    reader.get(graceKey()),
  ]);
  return { contents, stale, grace: grace && decode<Grace>(grace) };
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
  lookupKey: string,
  loaded: ReadonlySet<string>,
): Promise<Advisory[]> {
  const advisories: Advisory[] = [];
  for await (const page of scanPages(oneSnapshot(reader), affectedRange(lookupKey), paging)) {
    const rows = page.map(rowOf).filter(({ ecosystem }) => loaded.has(ecosystem));
    const heads = await reader.getMany(rows.map(({ ecosystem, id }) => headKey(ecosystem, id)));
    for (const [index, { value }] of rows.entries()) {
      const head = heads[index];
      if (head) advisories.push({ ...decode<Head>(head), ...decode<Affected>(value) });
    }
  }
  return advisories;
}

/**
 * Returns the advisories that have this id, alias or CVE id, ignoring case, with all their affected
 * entries. A record that is in several ecosystems is returned once for each.
 */
export async function findAdvisories(reader: Reader, name: string): Promise<Advisory[]> {
  if (!isStorable(name)) return [];
  const { ecosystems } = await readCoverage(reader);
  const advisories: Advisory[] = [];
  for await (const page of scanPages(oneSnapshot(reader), nameRange(name), paging)) {
    for (const { ecosystem, id } of page.map(rowOf)) {
      const advisory = ecosystems.has(ecosystem) ? await readWhole(reader, ecosystem, id) : null;
      if (advisory !== null) advisories.push(advisory);
    }
  }
  return advisories;
}

async function readWhole(reader: Reader, ecosystem: string, id: string): Promise<Advisory | null> {
  const [outline, head] = await reader.getMany([outlineKey(ecosystem, id), headKey(ecosystem, id)]);
  if (!outline || !head) return null;
  const keys = decode<Outline>(outline).keys.map((key) => affectedKey(key, ecosystem, id));
  const values: (Uint8Array | null)[] = [];
  for (let start = 0; start < keys.length; start += pageEntries) {
    values.push(...(await reader.getMany(keys.slice(start, start + pageEntries))));
  }
  const affected = values.flatMap((value) => (value ? decode<Affected>(value).affected : []));
  return { ...decode<Head>(head), affected };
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
  const range = { start: changeKey(since + 1), end: changeKey(revision + 1) };
  for await (const page of scanPages(oneSnapshot(reader), range, { limit: 50 })) {
    for (const { value } of page) {
      const { keys } = decode<Change>(value);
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

/** Parses an entry of the index by lookup key or by name. */
function rowOf({ key, value }: Entry): { ecosystem: string; id: string; value: Uint8Array } {
  const segments = readFeatureKey(key);
  segments.text();
  return { ecosystem: segments.text(), id: segments.text(), value };
}
