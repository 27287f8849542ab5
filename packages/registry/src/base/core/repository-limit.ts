// Limits a grant to some of a project's repositories. A limit is a list of wildcard patterns, which
// omit the project: `app`, `team/**`.

import type { Result } from "@sampan/env";
import { matchesPattern, type Pattern, parsePattern, type Term } from "./doublestar.ts";
import { doublestarProblem } from "./pattern-check.ts";

/** The repositories of one project in which a caller has a permission. */
export interface RepositoryFilter {
  /** The permission holds for the whole project. */
  readonly all: boolean;
  readonly none: boolean;
  /** Empty if `all` or `none` is set. */
  readonly patterns: readonly string[];
  /** `repository` is a full name in that project. It need not exist. */
  has(repository: string): boolean;
  /** Like `has`, for a name without the project. */
  hasPath(path: string): boolean;
}

export const allRepositories: RepositoryFilter = {
  all: true,
  none: false,
  patterns: [],
  has: () => true,
  hasPath: () => true,
};

export const noRepositories: RepositoryFilter = filterOf([]);

/** Returns the filter of a limit. Without a limit it takes all repositories. */
export function filterOf(patterns: readonly string[] | undefined): RepositoryFilter {
  if (patterns === undefined) return allRepositories;
  const union = unionOf(patterns);
  return {
    all: false,
    none: patterns.length === 0,
    patterns,
    has: (repository) => matchesPattern(union, repository.slice(repository.indexOf("/") + 1)),
    hasPath: (path) => matchesPattern(union, path),
  };
}

export function anyOf(filters: readonly RepositoryFilter[]): RepositoryFilter {
  if (filters.some(({ all }) => all)) return allRepositories;
  return filterOf([...new Set(filters.flatMap(({ patterns }) => patterns))]);
}

export function limitOf(filter: RepositoryFilter): readonly string[] | undefined {
  return filter.all ? undefined : filter.patterns;
}

function unionOf(patterns: readonly string[]): Pattern {
  const parsed = patterns.map(parsePattern);
  return { alternatives: parsed.flatMap((each) => (each.ok ? each.value.alternatives : [])) };
}

/**
 * Returns true if the filter takes every name that the limit does, including future ones. It recognizes
 * plain names, equal patterns, and patterns that narrow a final `*` or `**`, and refuses the rest.
 */
export function coversLimit(
  filter: RepositoryFilter,
  limit: readonly string[] | undefined,
): boolean {
  if (filter.all || limit === undefined) return filter.all;
  const held = unionOf(filter.patterns);
  return unionOf(limit.filter((pattern) => !filter.patterns.includes(pattern))).alternatives.every(
    (terms) =>
      terms.every((term) => term.type === "character")
        ? matchesPattern(held, terms.map(({ character }) => character).join(""))
        : held.alternatives.some((wider) => narrows(terms, wider)),
  );
}

function narrows(terms: readonly Term[], wider: readonly Term[]): boolean {
  const end = wider.length - 1;
  const isSame = (term: Term, at: number) =>
    terms[at] !== undefined && keyOf(term) === keyOf(terms[at]);
  const last = wider[end];
  if (last === undefined || !wider.slice(0, end).every(isSame)) return false;
  if (last.type === "star") return terms.slice(end).every(staysInComponent);
  return last.type === "rest" || (terms.length === wider.length && isSame(last, end));
}

function keyOf(term: Term): string {
  if (term.type === "character") return term.character;
  return term.type === "class" ? JSON.stringify(term) : term.type;
}

function staysInComponent(term: Term): boolean {
  return term.type === "character"
    ? term.character !== "/"
    : term.type === "star" || term.type === "class";
}

/** The limits of all members must fit in the transaction that deletes their project. */
const limitCharsMax = 1_000;
/** Every name is matched against each alternative, and `coversLimit` compares all pairs. */
const alternativesMax = 64;

const err = (error: string) => ({ ok: false, error }) as const;

/** Checks the patterns that a client sent, and returns them without duplicates. */
export function parseRepositoryLimit(
  patterns: readonly string[],
  project?: string,
): Result<string[], string> {
  const distinct = [...new Set(patterns)];
  if (distinct.join("").length > limitCharsMax) {
    return err(`the repository patterns must have at most ${limitCharsMax} characters in all`);
  }
  const { alternatives } = unionOf(distinct);
  if (alternatives.length > alternativesMax || alternatives.flat().length > limitCharsMax) {
    const most = `${alternativesMax} patterns and ${limitCharsMax} characters`;
    return err(`the braces of the repository patterns must expand to at most ${most}`);
  }
  for (const pattern of distinct) {
    if (/^(regex|semver):/.test(pattern)) {
      return err(
        `cannot limit access to "${pattern}": a limit has only wildcards, such as team/**`,
      );
    }
    // The check gets no existing names, because its message would reveal them.
    const problem = doublestarProblem(pattern, { kind: "repository", ...(project && { project }) });
    if (problem !== null) return err(problem);
  }
  return { ok: true, value: distinct };
}
