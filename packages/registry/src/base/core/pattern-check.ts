// Finds the patterns that cannot do what their author meant, for every kind of rule and filter.
//
// A pattern is wrong if one of its alternatives matches no valid name. It is in doubt if it could
// match, but is probably a regular expression (`release-.*`) or a name with its project. An existing
// name that it matches settles the doubt, and so does a class around a character (`v[.]*`).

import { expandBraces, parsePattern, patternCharsMax, selects } from "./doublestar.ts";
import { canMatch, type NameKind } from "./pattern-grammar.ts";
import {
  hasNoEquivalent,
  type NameScope,
  quotes,
  regexStar,
  regexSyntax,
  repairPattern,
  withoutProject,
  wordsInClass,
} from "./pattern-repair.ts";
import { regexFault } from "./regex-check.ts";
import { literalStart, markOf, parseSelector } from "./selector.ts";

export interface PatternScope extends NameScope {
  /** Existing names. They matter only if `isInDoubt` returns true. */
  readonly names?: readonly string[];
}

interface Fault {
  /** A clause whose subject is the pattern. */
  readonly cause: string;
  readonly isRegex?: boolean;
  /** The spelling that keeps the meaning of a pattern in doubt. */
  readonly literal?: string | undefined;
}

const nouns: Readonly<Record<NameKind, string>> = {
  tag: "tag",
  repository: "repository",
  "full-name": "repository",
  vulnerability: "vulnerability",
};

/** Returns a message that names the pattern, its fault and the remedy, or null if it is sound. */
export function patternProblem(text: string, scope: PatternScope): string | null {
  if (text.length > patternCharsMax || scope.kind === "vulnerability")
    return doublestarProblem(text, scope);
  if (/(?:^|[\s{,"'])(?:regexp?|semver) ?:/i.test(text)) {
    const fault = markedFault(text, scope);
    return fault && `the ${nouns[scope.kind]} pattern "${text}" ${fault}`;
  }
  const problem = doublestarProblem(text, scope);
  if (problem === null) return null;
  const isSound = (marked: string) => markedFault(marked, scope) === null;
  const range = `semver:${text.replace(/^\{(.*)\}$/, "$1")}`;
  if (/^\{?[<>=~^]/.test(text) && !text.includes("*") && isSound(range)) {
    return `the tag pattern "${text}" is a version range without its mark; use "${range}"`;
  }
  const regex = `regex:${text.replace(/^\/(.+)\/$/, "$1")}`;
  const isRegex = regexSyntax.test(text) || text.includes(".*");
  return isRegex && isSound(regex)
    ? `${problem}; for a regular expression, write "${regex}"`
    : problem;
}

function markedFault(text: string, scope: PatternScope): string | null {
  const marked = markOf(text);
  if (marked === null)
    return "must start with regex: or semver: in lower case, outside any list or quotes";
  if (marked.mark === "semver" && scope.kind !== "tag")
    return "is a version range, which selects only tags";
  const parsed = parseSelector(text);
  if (!parsed.ok) return `is invalid: ${parsed.error}`;
  if (marked.mark === "semver") return null;
  const prefix = doubtfulPrefix(marked.body, scope);
  if (prefix !== undefined && !scope.names?.some(parsed.value)) {
    return `starts with ${prefix}/, which patterns omit; remove it, or write (${prefix})/ if you mean it`;
  }
  return regexFault(marked.body, nouns[scope.kind]);
}

function doubtfulPrefix(expression: string, { project, host }: PatternScope): string | undefined {
  return [project, host].find((each) => each && literalStart(expression).startsWith(`${each}/`));
}

/** Like `patternProblem`, for a pattern that can have only wildcards. */
export function doublestarProblem(text: string, scope: PatternScope): string | null {
  if (text.length > patternCharsMax) {
    return `a ${nouns[scope.kind]} pattern must have at most ${patternCharsMax} characters`;
  }
  if (markOf(text) !== null) {
    return `the ${nouns[scope.kind]} pattern "${text}" can have only wildcards here, such as * and {a,b}`;
  }
  const fault = faultOf(text, scope);
  if (fault === null) return null;
  const { pattern: guess, isWider } = repairPattern(text, scope, fault.isRegex === true);
  const isSound = guess !== "" && faultOf(guess, { ...scope, names: [] }) === null;
  const remedy = isSound ? advise(guess, isWider) : "a pattern has *, **, ?, [a-z] and {a,b}";
  const literal =
    fault.literal === undefined ? "" : `, or "${fault.literal}" to match it literally`;
  return `the ${nouns[scope.kind]} pattern "${text}" ${fault.cause}; ${remedy}${literal}`;
}

function advise(guess: string, isWider: boolean): string {
  const caveat =
    ", which may match more than the expression: its wildcards stand for any characters";
  return `use "${guess}"${isWider ? caveat : ""}`;
}

/** Returns true if the existing names decide whether the pattern has a problem. */
export function isInDoubt(text: string, scope: PatternScope): boolean {
  const marked = markOf(text);
  if (marked !== null) return doubtfulPrefix(marked.body, scope) !== undefined;
  return alternativesOf(text).some((each) => doubtOf(each, scope) !== null);
}

/** Returns a spelling of a pattern in doubt that needs no existing name. Other patterns stay as they are. */
export function literalSpelling(text: string, scope: PatternScope): string {
  if (!/\/|\.\*/.test(text) || !isInDoubt(text, scope) || patternProblem(text, scope) === null)
    return text;
  const marked = markOf(text);
  const alternatives = alternativesOf(text).map((each) => {
    const once = doubtOf(each, scope)?.literal ?? each;
    return doubtOf(once, scope)?.literal ?? once;
  });
  const literal =
    marked !== null
      ? text.replace(
          `${doubtfulPrefix(marked.body, scope)}/`,
          (start) => `(${start.slice(0, -1)})/`,
        )
      : alternatives.length === 1
        ? alternatives.join()
        : `{${alternatives.toReversed()}}`;
  return patternProblem(literal, scope) === null ? literal : text;
}

function alternativesOf(text: string): readonly string[] {
  const expanded = parsePattern(text).ok ? expandBraces(text) : null;
  return expanded?.ok === true ? expanded.value.toReversed() : [];
}

/** In a class without escapes, `+` and `|` are only members. */
const plainClass = /\[[^\]\\[:]+\](?!\{)/g;
const isRegexCause = "is a regular expression, not a wildcard pattern";

function faultOf(text: string, scope: PatternScope): Fault | null {
  const { kind, names = [] } = scope;
  if (regexSyntax.test(text.replace(plainClass, "[x]"))) return { cause: isRegexCause };
  const parsed = parsePattern(text);
  if (!parsed.ok) return { cause: `is invalid: ${parsed.error}` };
  if (text.includes("[!")) return { cause: "has [!, but a class is negated with [^" };
  if (text.match(wordsInClass)) return { cause: "has words in [], which matches one character" };
  // An empty alternative, as in `{a,b,}`, does no harm.
  const alternatives = alternativesOf(text).filter((each) => each !== "");
  if (alternatives.length === 0) return { cause: "is empty" };
  // A valid name without a project is wrong only if it leaves the pattern with nothing to match.
  const hasFullName = kind === "full-name" && alternatives.some((each) => isPossible(each, kind));
  for (const each of alternatives) {
    const which = each === text ? "" : `has the alternative "${each}", which `;
    if (!isPossible(each, hasFullName ? "repository" : kind)) {
      return { cause: `${which}can match no ${nouns[kind]}: ${whyImpossible(each, kind)}` };
    }
    const doubt = doubtOf(each, scope);
    if (doubt === null || matchesAny(each, names)) continue;
    if (doubt.unlessNoneMatch === undefined || matchesAny(doubt.unlessNoneMatch, names)) {
      return { ...doubt, cause: which + doubt.cause, literal: which ? undefined : doubt.literal };
    }
  }
  return null;
}

function isPossible(alternative: string, kind: NameKind): boolean {
  if (kind === "vulnerability" && /^(?:cve|ghsa)-/.test(alternative)) return false;
  const parsed = parsePattern(alternative);
  return parsed.ok && parsed.value.alternatives.some((terms) => canMatch(terms, kind));
}

function matchesAny(pattern: string, names: readonly string[]): boolean {
  return names.some(selects({ pattern, excludes: false }));
}

function whyImpossible(text: string, kind: NameKind): string {
  const isRepository = nouns[kind] === "repository";
  if (text.match(quotes)) return "remove the quotes";
  if (/\s/.test(text)) return "remove the spaces";
  if (text.includes(",")) return "alternatives must be in braces";
  if (text.startsWith("!")) {
    const flag = isRepository ? "--exclude-repository" : "--exclude-tag";
    return `! does not negate; use ${flag} ("excluding" in the portal), if the rule has it`;
  }
  if (regexStar.test(text)) return "it is read as a dot and any text, not as a regular expression";
  if (kind === "vulnerability") return "an ID looks like CVE-2024-3094";
  if (/[:@]/.test(text)) {
    return `write the name alone, without a ${isRepository ? "host or tag" : "repository"}`;
  }
  const [foreign] = /[^\w.*?/[\]^\\-]/u.exec(text) ?? [];
  if (foreign !== undefined) {
    const code = foreign.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0");
    return `a name cannot contain "${foreign}" (U+${code})`;
  }
  if (!isRepository) {
    if (text.includes("/")) return "a tag has no slash";
    return "a tag starts with a letter, digit or _, and has at most 128 characters";
  }
  if (/[A-Z]/.test(text)) return "repository names are in lower case";
  if (isPossible(text, "repository")) return "a name starts with its project, as in PROJECT/NAME";
  return "each part of a name starts and ends with a letter or digit, and has single separators";
}

interface Doubt extends Fault {
  /** The doubt is dropped if this other reading matches no existing name either. */
  readonly unlessNoneMatch?: string;
}

function doubtOf(text: string, { project, host }: PatternScope): Doubt | null {
  const literal = `[${text[0]}]${text.slice(1)}`;
  if (project !== undefined && withoutProject(text, project) !== text) {
    return { cause: `would match only ${project}/${text}: patterns omit the project`, literal };
  }
  if (host !== undefined && text.startsWith(`${host}/`)) {
    return { cause: "starts with the registry's host, which is not part of a name", literal };
  }
  const regex = {
    cause: "looks like a regular expression, but here .* matches only text that starts with a dot",
    isRegex: true,
    literal: text.replaceAll(".*", "[.]*"),
  };
  if (regexStar.test(text)) return regex;
  // `1.2.*` and `*-rc.*` are ordinary patterns, while `main.*` may be either.
  if (!/[^\d\\]\.\*/.test(text) || /(?<!\.)\*/.test(text)) return null;
  return { ...regex, unlessNoneMatch: text.replaceAll(".*", "*") };
}

/** A workflow's identity continues with `.github/` here, so this `.*` matches as it was meant. */
const githubWorkflows = /^(?:https:\/\/github\.com\/)?[\w.-]+\/[\w.-]+\/\.\*$/;

/** Like `patternProblem`, for an identity or a claim, in whose pattern only `*` is special. */
export function wildcardProblem(text: string): string | null {
  const named = `the pattern "${text}"`;
  if (/^["'\u2018-\u201f].*["'\u2018-\u201f]$|^\s|\s$/s.test(text)) {
    return `${named} has quotes or spaces around it; use "${text.replace(quotes, "").trim()}"`;
  }
  if (/\{[^{}]*,[^{}]*\}|\([^()]*\|[^()]*\)/.test(text)) {
    return `${named} has alternatives, but only * is special; give each as a pattern of its own`;
  }
  const isWorkflow = githubWorkflows.test(text) && !text.startsWith("refs/");
  const hasRegexStar = /(?:^|[-_/:@]|\/v)\.\*/.test(text) && !isWorkflow;
  if (!hasRegexStar && !/^\^|[*+]\$$|\\\.|[.\]]\+|\\d[+*]/.test(text)) return null;
  const guess = text
    .replace(/^\^|\$$/g, "")
    .replace(/\\\.|(?:\.|\\[dw]|\[[^\]]*\])[*+]/g, (token) => (token === "\\." ? "." : "*"));
  return `${named} is a regular expression, but only * is special; ${advise(guess, hasNoEquivalent(text))}`;
}
