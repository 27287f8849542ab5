// Reads tags as the versions that people mean: `1.0`, `v2`, `2027.01.0` and `1.2.3.4`, besides `1.2.3`.

import { versionOf } from "./selector.ts";

export interface TagVersion {
  /** One to four numbers. */
  readonly numbers: readonly number[];
  /** The text after the hyphen, or empty for a release. */
  readonly suffix: string;
}

/**
 * Returns null for a number without `v` or a dot, which may be a build number, a date or a commit hash, and
 * for a date that ends with its year, which is not in the order of its numbers.
 */
export function looseVersionOf(tag: string): TagVersion | null {
  const [, v, digits, suffix = ""] =
    /^(v?)(\d{1,15}(?:\.\d{1,15}){0,3})(?:-([^_]+))?(?:_.*)?$/i.exec(tag) ?? [];
  if (digits === undefined || (v === "" && !digits.includes("."))) return null;
  if (/^[0-3]\d\.[0-3]\d\.20\d\d$/.test(digits)) return null;
  return { numbers: digits.split(".").map(Number), suffix };
}

/** Spells a loose version so that a `semver:` range can test it. Any other tag is returned unchanged. */
export function asSemver(tag: string): string {
  const version = versionOf(tag) === null ? looseVersionOf(tag) : null;
  if (version === null) return tag;
  const release = [...version.numbers, 0, 0].slice(0, 3).join(".");
  if (version.suffix === "") return release;
  const suffixed = `${release}-${version.suffix}`;
  return versionOf(suffixed) === null ? `${release}-0` : suffixed;
}

const prereleaseWord =
  /(?:^|[.-])(?:rc|alpha|beta|pre|preview|dev|snapshot|nightly|canary|next|[abm](?=\.?\d))(?![a-z])/i;
const prereleaseNumber = /^\d+(?:$|\.)/;

/** Returns `1.2` for a variant such as `1.2-alpine`. A prerelease or any other tag is returned unchanged. */
export function withoutVariant(tag: string): string {
  const version = looseVersionOf(tag);
  if (version === null) return tag;
  if (prereleaseWord.test(version.suffix) || prereleaseNumber.test(version.suffix)) return tag;
  return `v${version.numbers.join(".")}`;
}
