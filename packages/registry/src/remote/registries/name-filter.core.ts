// Works out what must be listed to find the repositories that match a name pattern.

import type { Result } from "@sampan/env";
import {
  literalStart,
  markOf,
  matchesPattern,
  parsePattern,
  parseSelector,
} from "../../base/index.ts";

export interface NameFilter {
  /** The alternatives without wildcards. */
  readonly literals: readonly string[];
  /**
   * For each other alternative, the path before the component with its first wildcard: `a/b` for
   * `a/b/c*`. An empty path means the whole registry.
   */
  readonly parents: readonly string[];
  matches(name: string): boolean;
}

const parentOf = (prefix: string): string => prefix.split("/").slice(0, -1).join("/");

/** An empty pattern matches every name. */
export function parseNameFilter(text: string): Result<NameFilter, string> {
  const marked = markOf(text);
  if (marked !== null) {
    const parsed = parseSelector(text);
    const parents = [parentOf(literalStart(marked.body))];
    return parsed.ok
      ? { ok: true, value: { literals: [], parents, matches: parsed.value } }
      : parsed;
  }
  const pattern = parsePattern(text === "" ? "**" : text);
  if (!pattern.ok) return pattern;
  const literals = new Set<string>();
  const parents = new Set<string>();
  for (const terms of pattern.value.alternatives) {
    let prefix = "";
    for (const term of terms) {
      if (term.type !== "character") break;
      prefix += term.character;
    }
    if (prefix.length === terms.length) literals.add(prefix);
    else parents.add(parentOf(prefix));
  }
  const matches = (name: string) => matchesPattern(pattern.value, name);
  return { ok: true, value: { literals: [...literals], parents: [...parents], matches } };
}

/** Returns the distinct first components, or null if a parent is the whole registry. */
export function namespacesOf(parents: readonly string[]): string[] | null {
  if (parents.includes("")) return null;
  return [...new Set(parents.map((parent) => parent.split("/", 1).join("")))];
}
