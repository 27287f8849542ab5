// The patterns by which rules and policies select repositories and tags.

import { isInDoubt, type PatternScope, patternProblem } from "@sampan/registry/checks";
import type { ApiRetentionRule, RetentionSelection } from "@sampan/registry/schema";
import type { ImmutabilityRule } from "../document/document.ts";
import type { Planning } from "./kind.ts";

type Patterns = Omit<ImmutabilityRule, "enabled">;
export type Selection = Patterns & { and?: Patterns[] | undefined };
type Selectors = Record<"repositories" | "tags", readonly RetentionSelection[]>;

/** Turns conditions into fields. A condition whose field is taken goes into `and`. */
export function packConditions<T>(conditions: readonly (readonly [string, unknown])[]): T {
  const fields: Record<string, unknown> = {};
  const and: object[] = [];
  for (const [name, value] of conditions) {
    if (value === "**" && !name.startsWith("exclude_")) continue;
    if (name in fields) and.push({ [name]: value });
    else fields[name] = value;
  }
  return (and.length === 0 ? fields : { ...fields, and }) as T;
}

export function selectionOf(selectors: Selectors): Selection {
  return packConditions(
    (["repositories", "tags"] as const).flatMap((name) =>
      selectors[name].map(
        ({ pattern, excludes }) => [excludes ? `exclude_${name}` : name, pattern] as const,
      ),
    ),
  );
}

export function selectorsOf(selection: Selection): Selectors {
  const listOf = (name: keyof Selectors) => {
    const all = [selection, ...(selection.and ?? [])].flatMap((each) =>
      [each[name], each[`exclude_${name}`]].flatMap((pattern, index) =>
        pattern === undefined || (pattern === "**" && index === 0)
          ? []
          : { pattern, excludes: index === 1 },
      ),
    );
    return all.length > 0 ? all : [{ pattern: "**", excludes: false }];
  };
  return { repositories: listOf("repositories"), tags: listOf("tags") };
}

/** For example `web/**:v*`, or `**:!latest` for an exclusion. */
export function selectionText(selection: Selection): string {
  return Object.values(selectorsOf(selection))
    .map((list) =>
      list.map(({ pattern, excludes }) => (excludes ? `!${pattern}` : pattern)).join("&"),
    )
    .join(":");
}

/** Harbor stores any selector. Returns true if the rule has only patterns for repositories and tags. */
export function hasOnlyPatterns(
  rule: Pick<ApiRetentionRule, "scope_selectors" | "tag_selectors">,
): boolean {
  const { repository, ...others } = rule.scope_selectors ?? {};
  const arePatterns = (selectors: typeof repository, decorations: readonly unknown[]) =>
    !!selectors?.length &&
    selectors.every(
      ({ kind, decoration, pattern }) =>
        kind === "doublestar" && decorations.includes(decoration) && pattern,
    );
  return (
    arePatterns(repository, ["repoMatches", "repoExcludes"]) &&
    arePatterns(rule.tag_selectors, ["matches", "excludes"]) &&
    Object.values(others).every((selectors) => !selectors?.length)
  );
}

/** The names of another registry, from which a policy pulls, need not start with a project. */
export function repositoryScopeOf(project: string | undefined, from?: string): PatternScope {
  if (project !== undefined) return { kind: "repository", project };
  return { kind: from === undefined ? "full-name" : "repository" };
}

/** Existing names can justify a doubtful pattern, so the server judges those if it has images. */
export function selectionProblem(
  selection: Selection & { from?: string | undefined },
  { project, hasImages }: Planning<unknown>,
): string | null {
  const hasNames = hasImages(project?.name);
  const problemsOf = (selectors: readonly RetentionSelection[], scope: PatternScope) =>
    selectors.map(({ pattern }) =>
      pattern === "**" || (hasNames && isInDoubt(pattern, scope))
        ? null
        : patternProblem(pattern, scope),
    );
  const { repositories, tags } = selectorsOf(selection);
  const scope = repositoryScopeOf(project?.name, selection.from);
  return (
    [...problemsOf(repositories, scope), ...problemsOf(tags, { kind: "tag" })].find(Boolean) ?? null
  );
}
