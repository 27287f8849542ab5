// Harbor stores any pattern, while Sampan refuses those that are probably mistakes. This file replaces
// such a pattern with one that selects the same names, so that its rule keeps its effect. A pattern
// without an equivalent stays, and the plan reports its rule as missing.

import {
  equivalentPatterns,
  filterChangeProblem,
  immutableRulesMax,
  type PatternScope,
} from "@sampan/registry/checks";
import { type RetentionSelection, retentionRulesMax } from "@sampan/registry/schema";
import type { Document, Metadata, Project, ReplicationPolicy } from "../document/document.ts";
import { maskedText } from "../document/secret.ts";
import { type Selection, selectionOf, selectionText, selectorsOf } from "../kinds/selection.ts";
import type { Report } from "./finding.ts";

type Remark = (message: string) => void;

const tag: PatternScope = { kind: "tag" };
const everything = { pattern: "**", excludes: false };
const nothing = { pattern: "**", excludes: true };
const matchesNothing = "[^\\s\\S]";

export function translatePatterns(document: Document, report: Report): Document {
  const about = (subject: string) => (message: string) => report("changed", subject, message);
  return {
    ...document,
    projects: document.projects?.map((project) => translateProject(project, about, report)),
    replication: document.replication?.map((policy) => {
      const remark = about(`replication policy ${policy.name}`);
      const scope: PatternScope = { kind: policy.to === undefined ? "repository" : "full-name" };
      const and = policy.and?.map((each) => translateFilters(each, scope, remark));
      return { ...translateFilters(policy, scope, remark), and };
    }),
  };
}

function translateProject(project: Project, about: (subject: string) => Remark, report: Report) {
  const { name, immutability, retention, preheat, metadata } = project;
  const scope: PatternScope = { kind: "repository", project: name };
  // Of two rules that have become the same, the enabled one must stay.
  const immutable = (immutability ?? [])
    .toSorted((a, b) => Number(a.enabled === false) - Number(b.enabled === false))
    .map((rule) => {
      const remark = about(`immutability rule ${name}/${selectionText(rule)}`);
      const rules = translateRule(rule, scope, remark, true);
      return rules.some((each) => "and" in each) ? [rule] : rules;
    });
  const retained = (retention?.rules ?? []).map((rule) =>
    translateRule(rule, scope, about(`retention policy ${name}`), false),
  );
  const immutableRules = distinct(immutable.flat(), selectionText);
  const rules = distinct(retained.flat(), maskedText);
  return {
    ...project,
    metadata: metadata && translateCacheFilter(metadata, `project metadata ${name}`, report),
    ...(immutability && immutableRules.length <= immutableRulesMax
      ? { immutability: immutableRules }
      : {}),
    ...(retention?.rules && rules.length <= retentionRulesMax
      ? { retention: { ...retention, rules } }
      : {}),
    preheat: preheat?.map((policy) =>
      translateFilters(policy, scope, about(`preheat policy ${name}/${policy.name}`)),
    ),
  };
}

function distinct<Rule>(rules: readonly Rule[], textOf: (rule: Rule) => unknown): Rule[] {
  const texts = rules.map(textOf);
  return rules.filter((_, index) => texts.indexOf(texts[index]) === index);
}

/** Returns the patterns whose union selects the same names, and reports if they differ from `text`. */
function equivalents(text: string, scope: PatternScope, remark: Remark, countMax = Infinity) {
  const patterns = equivalentPatterns(text, scope);
  if (patterns === null || patterns.length > countMax || patterns[0] === text) return [text];
  const quoted = patterns.map((each) => `"${each}"`).join(" and ");
  remark(
    patterns.length === 0
      ? `the pattern "${text}" matches no name, in Harbor and here; correct it`
      : `the pattern "${text}" is written ${quoted}, which matches the same names`,
  );
  return patterns;
}

/**
 * A pattern that is too long is divided among several rules. That would change what a retention rule
 * counts if it were a tag pattern, so only a rule with `dividesTags` does it for those.
 */
function translateRule<Rule extends Selection>(
  rule: Rule,
  scope: PatternScope,
  remark: Remark,
  dividesTags: boolean,
): Rule[] {
  /** Returns the alternative lists of selectors. */
  function translate(
    selectors: readonly RetentionSelection[],
    of: PatternScope,
    countMax?: number,
  ) {
    let lists: RetentionSelection[][] = [[]];
    for (const { pattern: text, excludes } of selectors) {
      const parts = equivalents(text, of, remark, countMax).map((pattern) => ({
        pattern,
        excludes,
      }));
      const choices = excludes ? [parts] : parts.map((each) => [each]);
      if (parts.length === 0) choices[0] = [excludes ? everything : nothing];
      lists = lists.flatMap((list) => choices.map((choice) => [...list, ...choice]));
    }
    return lists;
  }
  const given = selectorsOf(rule);
  const { repositories: _, exclude_repositories, tags, exclude_tags, and, ...rest } = rule;
  const tagLists = translate(given.tags, tag, dividesTags ? undefined : 1);
  return translate(given.repositories, scope).flatMap((repositories) =>
    tagLists.map((each) => ({ ...rest, ...selectionOf({ repositories, tags: each }) }) as Rule),
  );
}

type Filters = Pick<ReplicationPolicy, "repositories" | "tags" | "exclude_tags">;

/** A policy whose filter matches no name copies nothing. It stays, and is reported as missing. */
function translateFilters<Policy extends Filters>(
  policy: Policy,
  scope: PatternScope,
  remark: Remark,
): Policy {
  const result: Filters = {};
  for (const field of ["repositories", "tags", "exclude_tags"] as const) {
    const text = policy[field];
    if (typeof text !== "string") continue;
    const [pattern] = equivalents(text, field === "repositories" ? scope : tag, remark, 1);
    result[field] = pattern ?? (field === "exclude_tags" ? undefined : text);
  }
  return { ...policy, ...result };
}

/** A cache without its filter would serve every repository, so one that cannot be kept serves none. */
function translateCacheFilter(metadata: Metadata, owner: string, report: Report): Metadata {
  const { proxy_cache_filter_pattern: text = "", proxy_cache_filter_kind: kind } = metadata;
  const filter = (pattern: string, as = kind ?? "doublestar") => ({
    proxy_cache_filter_pattern: pattern,
    proxy_cache_filter_kind: as,
  });
  const problem = filterChangeProblem({}, filter(text));
  if (problem === null) return metadata;
  const subject = `${owner} proxy_cache_filter_*`;
  const patterns =
    kind === "regex"
      ? [`(?s)${text.trim()}`]
      : equivalentPatterns(text.trim(), { kind: "repository" });
  const [pattern = ""] = patterns ?? [];
  if (patterns?.length === 1 && filterChangeProblem({}, filter(pattern)) === null) {
    report("changed", subject, `"${text}" is written "${pattern}", which matches the same names`);
    return { ...metadata, ...filter(pattern) };
  }
  const type = patterns?.length === 0 ? "changed" : "missing";
  report(type, subject, `the cache serves no repository until you correct it: ${problem}`);
  return { ...metadata, ...filter(matchesNothing, "regex") };
}
