// A registry accepts a pattern that looks like a mistake, such as `shop/**` in the project shop, only
// if an existing name matches it. An empty registry has no names, so an export has the spelling
// `[s]hop/**`, which selects the same names and is always accepted.

import { literalSpelling, type PatternScope } from "@sampan/registry/checks";
import type { Document } from "./document/document.ts";
import { repositoryScopeOf, type Selection } from "./kinds/selection.ts";

type Respell = (pattern: string, scope: PatternScope, place: string) => string;

export const withLiteralPatterns = (document: Document) => respelled(document, literalSpelling);

/** Undoes `withLiteralPatterns` for the patterns that the server has, so that they need no change. */
export function withStoredPatterns(current: Document, desired: Document): Document {
  const stored = new Map<string, string>();
  respelled(current, (pattern, scope, place) => {
    const literal = literalSpelling(pattern, scope);
    if (literal !== pattern) stored.set(`${place} ${literal}`, pattern);
    return pattern;
  });
  if (stored.size === 0) return desired;
  return respelled(desired, (pattern, _, place) => stored.get(`${place} ${pattern}`) ?? pattern);
}

function respelled(document: Document, respell: Respell): Document {
  function rule<T extends Selection>(value: T, scope: PatternScope, place: string): T {
    const result = { ...value };
    for (const name of ["repositories", "exclude_repositories", "tags", "exclude_tags"] as const) {
      const pattern = value[name];
      if (typeof pattern !== "string") continue;
      result[name] = respell(
        pattern,
        name.endsWith("tags") ? { kind: "tag" } : scope,
        `${place} ${name}`,
      );
    }
    if (value.and) result.and = value.and.map((each) => rule(each, scope, place));
    return result;
  }
  function policies<
    T extends {
      immutability?: Selection[] | undefined;
      retention?: { rules?: Selection[] | undefined } | undefined;
      preheat?: Selection[] | undefined;
    },
  >(owner: T, project: string, place: string): T {
    const all = (rules: Selection[], list: string) =>
      rules.map((each) => rule(each, { kind: "repository", project }, `${place} ${list}`));
    const { immutability, retention, preheat } = owner;
    return {
      ...owner,
      ...(immutability && { immutability: all(immutability, "immutability") }),
      ...(retention?.rules && {
        retention: { ...retention, rules: all(retention.rules, "retention") },
      }),
      ...(preheat && { preheat: all(preheat, "preheat") }),
    };
  }
  const {
    project_defaults: defaults,
    project_minimums: minimums,
    projects,
    replication,
  } = document;
  return {
    ...document,
    ...(defaults && { project_defaults: policies(defaults, "library", "/defaults") }),
    ...(minimums && { project_minimums: policies(minimums, "library", "/minimums") }),
    ...(projects && { projects: projects.map((each) => policies(each, each.name, each.name)) }),
    ...(replication && {
      replication: replication.map((each) =>
        rule(each, repositoryScopeOf(undefined, each.from), `/replication ${each.name}`),
      ),
    }),
  };
}
