// A registry accepts a pattern that looks like a mistake, such as `shop/**` in the project shop, only
// if an existing name matches it. An empty registry has no names, so an export has the spelling
// `[s]hop/**`, which selects the same names and is always accepted.

import type { PatternScope } from "@sampan/registry/checks";
import type { Document } from "./document/document.ts";
import {
  literalSelection,
  patternFields,
  repositoryScopeOf,
  type Selection,
  selectionText,
} from "./kinds/selection.ts";

type Respell = <T extends Selection>(rule: T, scope: PatternScope, place: string) => T;

export function withLiteralPatterns(document: Document): Document {
  // Immutability rules have no order of their own, so a copy of the registry lists them by the new spelling.
  return respelled(document, literalSelection, (a, b) =>
    selectionText(a) < selectionText(b) ? -1 : 1,
  );
}

/** Undoes `withLiteralPatterns` for the rules that the server has, so that they need no change. */
export function withStoredPatterns(current: Document, desired: Document): Document {
  // Rules that select the same names may differ in their spelling. They are paired in order.
  const stored = new Map<string, Selection[]>();
  const keyOf = (rule: Selection, scope: PatternScope, place: string) =>
    `${place} ${selectionText(literalSelection(rule, scope))}`;
  respelled(current, (rule, ...where) => {
    const key = keyOf(rule, ...where);
    stored.set(key, [...(stored.get(key) ?? []), rule]);
    return rule;
  });
  return respelled(desired, (rule, scope, place) => {
    const twin = stored.get(keyOf(rule, scope, place))?.shift();
    return twin === undefined ? rule : spelledLike(rule, twin, literalSelection(twin, scope));
  });
}

function spelledLike<T extends Selection>(rule: T, twin?: Selection, literal?: Selection): T {
  const result = { ...rule };
  for (const name of patternFields) {
    if (rule[name] !== undefined && rule[name] === literal?.[name]) result[name] = twin?.[name];
  }
  if (rule.and)
    result.and = rule.and.map((each, at) => spelledLike(each, twin?.and?.[at], literal?.and?.[at]));
  return result;
}

function respelled(
  document: Document,
  rule: Respell,
  immutabilityOrder: (a: Selection, b: Selection) => number = () => 0,
): Document {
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
      ...(immutability && {
        immutability: all(immutability, "immutability").sort(immutabilityOrder),
      }),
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
