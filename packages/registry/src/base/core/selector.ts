// The patterns of retention, immutability, replication and preheat rules: `regex:EXPRESSION`, `semver:RANGE`
// or wildcards (doublestar.ts). The mark is part of the text, so Harbor's clients keep it. No name has a
// colon, so a mark is never the start of a wildcard pattern.

import { createRequire } from "node:module";
import type { Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { matchesPattern, parsePattern, patternCharsMax, type Selector } from "./doublestar.ts";
import { compileRegex } from "./re2.ts";

export type Matcher = (name: string) => boolean;

export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
  readonly prerelease: readonly (string | number)[];
}

interface Range {
  test(version: Version): boolean;
}

interface Semver {
  readonly Range: new (text: string, options: { includePrerelease: boolean }) => Range;
  parse(text: string): Version | null;
  minVersion(range: Range, options: { includePrerelease: boolean }): Version | null;
}

const require = createRequire(import.meta.url);
let loadedSemver: Semver | undefined;

function semver(): Semver {
  loadedSemver ??= require("semver") as Semver;
  return loadedSemver;
}

const regexLimits = { programSizeMax: 300, groupCopiesMax: 100 };
/** Immutability rules are parsed for every push. */
const cachedMax = 256;
const cache = new BoundedCache<string, Result<Matcher, string>>({ max: cachedMax });

const ok = (value: Matcher) => ({ ok: true, value }) as const;
const err = (error: string) => ({ ok: false, error }) as const;

/** Returns null for a wildcard pattern. */
export function markOf(pattern: string): { readonly mark: string; readonly body: string } | null {
  const [, mark, body = ""] = /^(regex|semver):(.*)$/s.exec(pattern) ?? [];
  return mark === undefined ? null : { mark, body: body.trim() };
}

/** The error is a message for the pattern's author. */
export function parseSelector(pattern: string): Result<Matcher, string> {
  const marked = markOf(pattern);
  if (marked === null || pattern.length > patternCharsMax) {
    const parsed = parsePattern(pattern);
    return parsed.ok ? ok((name) => matchesPattern(parsed.value, name)) : parsed;
  }
  if (marked.body === "") return err(`nothing follows ${marked.mark}:`);
  const parsed =
    cache.get(pattern) ?? (marked.mark === "regex" ? parseRegex : parseRange)(marked.body);
  cache.set(pattern, parsed);
  return parsed;
}

/** Returns a predicate for the names that the selector takes. An invalid pattern takes none. */
export function selects({ pattern, excludes }: Selector): Matcher {
  const parsed = parseSelector(pattern);
  return (name) => parsed.ok && parsed.value(name) !== excludes;
}

function parseRegex(expression: string): Result<Matcher, string> {
  const regex = compileRegex(expression, regexLimits);
  return regex.ok ? ok(regex.value.matches) : err(regex.error.message);
}

/** As in Helm, a comma means "and", and a range takes prereleases only if it names one. */
function parseRange(text: string): Result<Matcher, string> {
  const { Range, minVersion } = semver();
  const ranges: Range[] = [];
  for (const part of text.split("||")) {
    const conditions = part.replaceAll(",", " ").replaceAll("_", "+").trim();
    if (conditions === "") return err("one side of || is empty");
    const options = { includePrerelease: /\d-\w/.test(conditions.replace(/\+\S*/g, "")) };
    if (/\d-v?\d+\.\d+\.\d/.test(conditions))
      return err("write a span with spaces, as in 1.0.0 - 2.0.0");
    if (/(?:^|[^\w.-])v?(?:\w+\.){0,2}[xX*]-/.test(conditions)) {
      return err("a range cannot select a suffix; use a wildcard pattern such as 1.*-alpine");
    }
    let range: Range;
    try {
      range = new Range(conditions, options);
    } catch {
      return err("expected a range such as >=1.2.0 <2, ^1.2 or 1.x || 2.x");
    }
    if (minVersion(range, options) === null) {
      return err(`no version is in the range ${part.trim()}; join alternatives with ||`);
    }
    ranges.push(range);
  }
  return ok((tag) => {
    const version = versionOf(tag);
    return version !== null && ranges.some((range) => range.test(version));
  });
}

/**
 * Reads `1.2.3`, `v1.2.3-rc.1` or Helm's `1.2.3_build`. Returns null for `1.2` and `20240101`: the first
 * usually moves from release to release, and the second would outrank every real version.
 */
export function versionOf(tag: string): Version | null {
  if (!/^v?\d+\.\d+\.\d/i.test(tag)) return null;
  return semver().parse(tag.replace(/^v|_.*/gi, ""));
}

/** Returns text that starts every name that the expression matches. It may be shorter than possible. */
export function literalStart(expression: string): string {
  if (/\\Q|\[\^?\]|\[:/.test(expression)) return "";
  let depth = 0;
  for (const [token] of expression.matchAll(/\\.|\[(?:\\.|[^\]\\])*\]|./gs)) {
    if (token === "(") depth += 1;
    if (token === ")") depth -= 1;
    if (token === "|" && depth === 0) return "";
  }
  const [, start = ""] = /^\^?((?:(?:[\w/-]|\\[./-])(?![*?{]|\(\?[^:]))*)/.exec(expression) ?? [];
  return start.replaceAll("\\", "");
}
