// A retention policy and its rules, as they are stored and as the API and events show them.

import {
  type ApiRetentionRule,
  markOf,
  type ProjectName,
  type RetentionSelector,
  type Rule,
} from "../../base/index.ts";

export interface PolicyFields {
  readonly rules: readonly Rule[];
  /** What the rules count and delete. */
  readonly unit: "artifact" | "tag";
  /** Empty if the policy runs only on request. */
  readonly cron: string;
}

export interface Policy extends PolicyFields {
  readonly id: number;
  readonly project: ProjectName;
  readonly projectId: number;
  /** Increases when the rules or the unit change. A run ends when it sees another revision. */
  readonly revision: number;
  /** The start timestamp of the last transaction that saved it. */
  readonly changeTs: string;
}

export function labelNamesOf({ labels = [], excludeLabels = [] }: Rule): string[] {
  return [...new Set([...labels, ...excludeLabels])];
}

/** Returns true if the rule has a field that Harbor's clients do not know. */
export const hasOwnFields = (rule: Rule): boolean =>
  rule.expiry === true || labelNamesOf(rule).length > 0;

export const isRange = ({ pattern }: RetentionSelector): boolean =>
  markOf(pattern)?.mark === "semver";

export type Decorations = readonly [matches: string, excludes: string];

export const tagDecorations: Decorations = ["matches", "excludes"];
export const repositoryDecorations: Decorations = ["repoMatches", "repoExcludes"];

/** If one rule has Sampan's own fields, all show them, so that a client which sends them back omits none. */
export function apiRules(rules: readonly Rule[]): ApiRetentionRule[] {
  return rules.map((rule) => ({
    ...apiRule(rule),
    ...(rules.some(hasOwnFields) && ownFieldsOf(rule)),
  }));
}

export function ownFieldsOf({ labels = [], excludeLabels = [], expiry }: Rule) {
  return { labels: [...labels], exclude_labels: [...excludeLabels], expiry: expiry === true };
}

export function apiRule(rule: Rule): ApiRetentionRule {
  const { id, priority, disabled, template, amount } = rule;
  const readsVersions = template === "latestVersionK" || rule.tags.some(isRange);
  const apiSelectors = (selectors: readonly RetentionSelector[], decorations: Decorations) =>
    selectors.map(({ pattern, excludes, untagged }) => ({
      kind: "doublestar",
      decoration: decorations[excludes ? 1 : 0],
      pattern,
      ...(untagged === null ? {} : { extras: JSON.stringify({ untagged }) }),
    }));
  return {
    id,
    priority,
    disabled,
    action: "retain",
    template,
    params: template === "always" ? {} : { [template]: amount },
    tag_selectors: apiSelectors(rule.tags, tagDecorations),
    scope_selectors: { repository: apiSelectors(rule.repositories, repositoryDecorations) },
    ...(hasOwnFields(rule) && ownFieldsOf(rule)),
    ...(readsVersions && { versions: rule.looseVersions ? "loose" : "strict" }),
  };
}
