// Matches inventories against the stored advisories. Images share most of their packages, so the
// findings of each package version are cached until the feed's revision changes.

import { BoundedCache } from "@sampan/env/cache";
import type { Reader } from "@sampan/kv/txn";
import type { Advisory } from "@sampan/scanner/advisories";
import type { Coverage } from "@sampan/scanner/coverage";
import {
  type Finding,
  type InstalledPackage,
  type Inventory,
  ScanError,
} from "@sampan/scanner/model";
import { cacheLimit } from "../../../base/index.ts";
import type { Advisories } from "../../advisories/advisories.job.ts";
import {
  type FeedCoverage,
  readAdvisories,
  readCoverage,
  readFeedRevision,
} from "../../advisories/advisories.store.ts";
import { readRatings } from "../../advisories/ratings.store.ts";
import { findCoverage } from "../coverage/find-coverage.ts";
import { findingsMax } from "../scan.core.ts";

type Library = typeof import("@sampan/scanner/advisories");

export interface Matched extends Coverage {
  readonly findings: readonly Finding[];
  /** The lookup keys of the packages that were matched. */
  readonly keys: readonly string[];
  /** The keys of the ratings that were consulted, and of the packages with ratings or findings. */
  readonly vulnerableKeys: readonly string[];
}

/** The advisories as one reader sees them. */
export interface FeedView {
  readonly revision: number;
  /**
   * With `only`, a package is skipped unless that accepts one of its lookup keys. Throws
   * `ScanError` if the image has too many findings.
   */
  match(inventory: Inventory, only?: (lookupKey: string) => boolean): Promise<Matched>;
}

export type Matcher = (reader: Reader) => Promise<FeedView>;

/** The cache's size, in findings plus packages. Each takes some hundred bytes. */
const cachedItemsMax = 60_000;
/** The advisories of this many packages are in memory at once. */
const packagesPerRead = 256;

interface PackageResult {
  readonly findings: readonly Finding[];
  readonly ratingKeys: readonly string[];
}

interface Generation {
  readonly revision: number;
  readonly coverage: FeedCoverage;
  readonly results: BoundedCache<string, PackageResult>;
}

type Explainer = Pick<Advisories, "whyNotLoaded"> | null;

export function createMatcher(advisories: Explainer): Matcher {
  let library: Promise<Library> | undefined;
  let newest: Generation | undefined;
  return async (reader) => {
    library ??= import("@sampan/scanner/advisories");
    const loaded = await library;
    const revision = await readFeedRevision(reader);
    const generation =
      newest?.revision === revision ? newest : await generationOf(reader, revision);
    if (revision > (newest?.revision ?? -1)) newest = generation;
    const source = { library: loaded, reader, generation, advisories };
    return { revision, match: (inventory, only) => match(source, inventory, only) };
  };
}

async function generationOf(reader: Reader, revision: number): Promise<Generation> {
  const results = new BoundedCache<string, PackageResult>({
    max: cacheLimit(cachedItemsMax),
    sizeOf: ({ findings }) => findings.length + 1,
  });
  return { revision, coverage: await readCoverage(reader), results };
}

interface Candidate {
  readonly installed: InstalledPackage;
  readonly keys: readonly string[];
  /** Everything that the findings depend on. */
  readonly identity: string;
}

interface Source {
  readonly library: Library;
  readonly reader: Reader;
  readonly generation: Generation;
  readonly advisories: Explainer;
}

async function match(
  source: Source,
  inventory: Inventory,
  only?: (lookupKey: string) => boolean,
): Promise<Matched> {
  const { library, reader, generation } = source;
  const { distribution } = inventory;
  const { ecosystems, releases } = generation.coverage;
  const findings: Finding[] = [];
  const allKeys: string[] = [];
  const vulnerableKeys = new Set<string>();
  const isCovered = (key: string): boolean => releases.has(library.releaseOfKey(key));
  const add = ({ installed, keys }: Candidate, result: PackageResult): void => {
    const { findings: found, ratingKeys } = result;
    if (findings.length + found.length > findingsMax) {
      throw new ScanError(`the image has more than ${findingsMax} findings`);
    }
    if (found.length + ratingKeys.length === 0) return;
    for (const key of [...keys, ...ratingKeys]) vulnerableKeys.add(key);
    // The cached finding has the path and layer of another image's package.
    for (const finding of found) findings.push({ ...finding, package: installed });
  };

  const uncached: Candidate[] = [];
  for (const installed of inventory.packages) {
    const keys = [
      ...library.lookupKeysOf(installed, distribution),
      ...library.streamKeysOf(installed, distribution),
    ];
    if (only !== undefined && !keys.some(only)) continue;
    allKeys.push(...keys);
    const { name, version, sourceVersion = "", architecture = "", module = "" } = installed;
    const { guessed = [] } = installed;
    const identity = [name, version, sourceVersion, architecture, module, guessed, ...keys].join(
      "\0",
    );
    const candidate = { installed, keys, identity };
    const cached = generation.results.get(identity);
    if (cached !== undefined) add(candidate, cached);
    else if (keys.some(isCovered)) uncached.push(candidate);
  }

  for (let start = 0; start < uncached.length; start += packagesPerRead) {
    const batch = uncached.slice(start, start + packagesPerRead);
    // An image can hold hundreds of copies of a package, and matching each would block requests.
    const distinct = [...new Map(batch.map((each) => [each.identity, each])).values()];
    const byKey = await readAdvisories(
      reader,
      distinct.flatMap(({ keys }) => keys.filter(isCovered)),
    );
    const started = distinct.map((candidate) => {
      const advisories = joinAdvisories(candidate.keys.flatMap((key) => byKey.get(key) ?? []));
      return { candidate, ...library.startMatch(candidate.installed, distribution, advisories) };
    });
    const wanted = new Set(started.flatMap(({ ratingKeys }) => ratingKeys));
    const ratings = await readRatings(reader, [...wanted], ecosystems);
    const results = new Map<string, PackageResult>();
    for (const { candidate, ratingKeys, finish } of started) {
      const result = { findings: finish(ratings), ratingKeys };
      generation.results.set(candidate.identity, result);
      results.set(candidate.identity, result);
    }
    for (const candidate of batch) {
      const result = results.get(candidate.identity);
      if (result !== undefined) add(candidate, result);
    }
  }
  const feed = { reader, coverage: generation.coverage, advisories: source.advisories };
  return {
    ...(await findCoverage(feed, inventory)),
    findings,
    keys: allKeys,
    vulnerableKeys: [...vulnerableKeys],
  };
}

/** An advisory is read once per lookup key, each time with only the entries of that key. */
function joinAdvisories(parts: readonly Advisory[]): Advisory[] {
  const byId = new Map<string, Advisory>();
  for (const part of parts) {
    const earlier = byId.get(part.id)?.affected;
    byId.set(part.id, earlier ? { ...part, affected: [...earlier, ...part.affected] } : part);
  }
  return [...byId.values()];
}
