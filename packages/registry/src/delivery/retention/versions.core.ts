// How a rule reads tags as versions, and which versions are the highest.
//
// A rule from release 0.3.0 ranks only X.Y.Z. Ranking more would displace versions that it retains, so it
// keeps that reading, and newer rules have `looseVersions`.

import {
  asSemver,
  looseVersionOf,
  type Matcher,
  type RetentionSelector,
  type Rule,
  type TagVersion,
  versionOf,
  withoutVariant,
} from "../../base/index.ts";

/** Returns null if the rule cannot rank the tag. */
export function versionBy({ looseVersions }: Rule, tag: string): TagVersion | null {
  if (looseVersions) return looseVersionOf(tag);
  const version = versionOf(tag);
  if (version === null) return null;
  const { major, minor, patch, prerelease } = version;
  return { numbers: [major, minor, patch], suffix: prerelease.join(".") };
}

/** Adapts the test of a range selector, with its exclusion applied, to the rule's reading. */
export function rangeTestOf(rule: Rule, { excludes }: RetentionSelector, test: Matcher): Matcher {
  const loose: Matcher = (tag) => test(asSemver(tag));
  if (rule.template !== "latestVersionK" || excludes) return rule.looseVersions ? loose : test;
  // A strict rule cannot rank `1.0`, so selecting it retains it and displaces nothing.
  if (!rule.looseVersions) return loose;
  return (tag) => loose(tag) || loose(withoutVariant(tag));
}

const keyOf = (numbers: readonly number[]): string => numbers.join(".");

/** `1` and `1.2` for 1.2.3. */
function prefixesOf({ numbers }: TagVersion): string[] {
  return numbers.slice(1).map((_, index) => keyOf(numbers.slice(0, index + 1)));
}

/** Years, dates and build numbers would outrank every ordinary version, so each is ranked separately. */
function schemeOf({ numbers }: TagVersion): number {
  const [first = 0] = numbers;
  const digits = String(first).length;
  if (numbers.length === 1) return first < 100 ? 0 : -digits;
  return first < 1_000 ? 0 : digits;
}

function highestFirst({ numbers: a }: TagVersion, { numbers: b }: TagVersion): number {
  let index = 0;
  while (index < a.length && a[index] === b[index]) index += 1;
  return (b[index] ?? -1) - (a[index] ?? -1);
}

/**
 * In a scheme, `highestOf` passes over at most three prefixes of each version that it counts, and one of
 * each that it counts in another scheme.
 */
const contendersPerCounted = 5;

/** Drops the versions that cannot affect `highestOf`, whichever are added later. */
export function contendersAmong(rule: Rule, all: readonly TagVersion[]): TagVersion[] {
  const releases = new Map<number, TagVersion[]>();
  const others = new Map<number, TagVersion[]>();
  return all.toSorted(highestFirst).filter((version) => {
    const schemes = version.suffix === "" ? releases : others;
    const scheme = rule.looseVersions ? schemeOf(version) : 0;
    const own = schemes.get(scheme) ?? [];
    schemes.set(scheme, own);
    const last = own.at(-1);
    if (last !== undefined && highestFirst(last, version) === 0) return false;
    if (own.length === contendersPerCounted * rule.amount) return false;
    own.push(version);
    return true;
  });
}

/**
 * Returns a predicate for the versions that the rule retains. Suffixes do not make a version of their own,
 * since `-alpine` cannot be told from every prerelease, and versions without a release displace none that has
 * one. `1.2` beside `1.2.3` is probably a moving tag, so it is not counted, and stays while a 1.2.x does.
 */
export function highestOf(
  rule: Rule,
  all: readonly TagVersion[],
): (version: TagVersion) => boolean {
  const retained = new Set<string>();
  const sorted = all.toSorted(highestFirst);
  for (const versions of [sorted, sorted.filter(({ suffix }) => suffix === "")]) {
    const seen = new Set<string>();
    const counts = new Map<number, number>();
    for (const version of versions) {
      const key = keyOf(version.numbers);
      const scheme = rule.looseVersions ? schemeOf(version) : 0;
      const count = counts.get(scheme) ?? 0;
      if (seen.has(key) || count === rule.amount) continue;
      counts.set(scheme, count + 1);
      for (const each of [key, ...prefixesOf(version)]) {
        seen.add(each);
        retained.add(each);
      }
    }
  }
  return ({ numbers }) => retained.has(keyOf(numbers));
}
