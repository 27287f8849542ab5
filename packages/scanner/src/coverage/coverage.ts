// The types of an image's coverage. Gaps are stored in scan summaries, so their names are stored names.

/**
 * Why a part of an image was not checked. A plain reason denies a pull under every policy that wants
 * coverage, and a `StrictGap` only under a policy with strict coverage.
 */
export type Gap = string | StrictGap;

export interface StrictGap {
  readonly reason: string;
  /** When the gap opens, in ms since the epoch. Absent if it is always open. */
  readonly fromMs?: number;
}

export interface CoveredPart {
  /** A release or a language's ecosystem, such as `Debian:12` or `npm`. */
  readonly name: string;
  readonly packages: number;
}

export interface Coverage {
  readonly covered: readonly CoveredPart[];
  readonly notCovered: readonly Gap[];
  /** Limits that no change to the image or the feed would remove. They are not gaps. */
  readonly notes: readonly string[];
  /** The image's distribution, if its advisories have no severity ratings. */
  readonly unratedDistribution: string | null;
}

export interface FeedFacts {
  /** The releases that have at least one advisory. */
  readonly releases: ReadonlySet<string>;
  /** Returns undefined if the ecosystem is loaded. */
  whyNotLoaded(ecosystem: string): string | undefined;
  /** Returns undefined unless the advisories of the ecosystem are too old to call an image clean. */
  whyStale?(ecosystem: string): string | undefined;
  /** Answers for one of the `keysInQuestion`. Returns undefined if that key was not looked up. */
  hasAdvisories(lookupKey: string): boolean | undefined;
}
