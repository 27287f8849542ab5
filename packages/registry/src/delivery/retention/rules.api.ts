// Validates the retention rules that a client sends. Harbor ignores some invalid
// rules, or runs them with a default. That could delete the wrong artifacts, so Sampan refuses them.
// The patterns are checked against the project, in rule-problems.store.ts.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiRetentionRule,
  type RetentionSelector,
  type RetentionTemplate,
  type Rule,
  readsVersions,
  retentionRulesMax,
  retentionTemplates,
} from "../../base/index.ts";
import {
  type Decorations,
  hasOwnFields,
  ownFieldsOf,
  repositoryDecorations,
  tagDecorations,
} from "./policy.core.ts";

type ApiSelectors = ApiRetentionRule["tag_selectors"];

/** Harbor's limits. */
const amountsMax = { COUNT: 32_766, DAYS: 20_190_904 } as const;
/** The rules are copied into events, so their JSON must stay small. */
const rulesCharsMax = 16 * 1024;

export interface RulesFailure {
  readonly code: "bad-request" | "conflict";
  readonly message: string;
}

export function parseRules(given: readonly ApiRetentionRule[]): Result<Rule[], RulesFailure> {
  const invalid = (message: string) => err({ code: "bad-request" as const, message });
  if (given.length > retentionRulesMax) {
    return invalid(`a retention policy can have at most ${retentionRulesMax} rules`);
  }
  const rules: Rule[] = [];
  const texts: string[] = [];
  for (const [index, each] of given.entries()) {
    const rule = parseRule(each, index + 1);
    if (!rule.ok) return invalid(`retention rule ${index + 1}: ${rule.error}`);
    const text = JSON.stringify({ ...rule.value, id: 0 });
    if (texts.includes(text)) {
      const message = `retention rule ${index + 1} is the same as rule ${texts.indexOf(text) + 1}`;
      return err({ code: "conflict", message });
    }
    rules.push(rule.value);
    texts.push(text);
  }
  if (texts.join("").length <= rulesCharsMax) return ok(rules);
  return invalid("the retention rules are too long; use fewer selectors or shorter patterns");
}

/**
 * Gives the rules of an update the labels and expiry that they omit, from their stored versions.
 * Clients choose the ids, or send none, so a rule is recognised by its template and patterns.
 */
export function withStoredFields(
  given: readonly ApiRetentionRule[],
  stored: readonly Rule[],
): Result<ApiRetentionRule[], RulesFailure> {
  const rules = [...given];
  const unclaimed = new Set(stored);
  const open = new Map<number, Rule>();
  for (const [index, each] of given.entries()) {
    const rule = parseRule(each, 0);
    // `parseRules` reports it.
    if (!rule.ok) return ok(rules);
    open.set(index, rule.value);
  }
  const omits = (index: number) =>
    (["labels", "exclude_labels", "expiry"] as const).some(
      (field) => given[index]?.[field] === undefined,
    );
  const selection = ({ template, repositories, tags }: Rule) =>
    JSON.stringify([template, repositories, tags], ["pattern", "excludes"]);
  const within = (some: Rule[], all: Rule[]) =>
    some.every((a) => all.some((b) => a.amount === b.amount));
  for (const by of ["id", "amount", "patterns"] as const) {
    for (const [index, rule] of open) {
      const isAlike = (other: Rule) => selection(other) === selection(rule);
      const [olds, news] = [[...unclaimed].filter(isAlike), [...open.values()].filter(isAlike)];
      // A changed amount may be the former amount of another rule.
      if (by === "amount" && !within(olds, news) && !within(news, olds)) continue;
      if (by === "patterns" && news.length > 1) continue;
      const isSame = (other: Rule) =>
        by === "patterns" ||
        (other.amount === rule.amount && (by === "amount" || other.id === rule.id));
      const [before, ...twins] = olds.filter(isSame);
      // Equal rules are paired in order, unless one of them was removed.
      if (before === undefined || twins.length >= news.filter(isSame).length) continue;
      rules[index] = { ...ownFieldsOf(before), ...given[index] };
      unclaimed.delete(before);
      open.delete(index);
    }
  }
  const lost = [...unclaimed].find(hasOwnFields);
  const unknown = [...open.keys()].find(omits);
  if (lost === undefined || unknown === undefined) return ok(rules);
  const message =
    `retention rule ${unknown + 1} may replace stored rule ${stored.indexOf(lost) + 1}, which uses labels ` +
    "or expiry; send its labels, exclude_labels and expiry, or change it in Sampan's portal";
  return err({ code: "bad-request", message });
}

function parseRule(rule: ApiRetentionRule, position: number): Result<Rule, string> {
  if ((rule.action || "retain") !== "retain") return err("action must be retain");
  if (!Object.hasOwn(retentionTemplates, rule.template ?? "")) {
    return err(`template must be one of ${Object.keys(retentionTemplates).join(", ")}`);
  }
  const template = rule.template as RetentionTemplate;
  const amount = parseAmount(template, (rule.params as Record<string, unknown> | null)?.[template]);
  if (!amount.ok) return amount;
  const tags = parseSelectors(rule.tag_selectors, tagDecorations);
  if (!tags.ok) return err(`tag_selectors: ${tags.error}`);
  const { repository, ...others } = rule.scope_selectors ?? {};
  if (Object.values(others).some((selectors) => selectors?.length)) {
    return err("scope_selectors can only have the key repository");
  }
  const repositories = parseSelectors(repository, repositoryDecorations);
  if (!repositories.ok) return err(`scope_selectors.repository: ${repositories.error}`);
  const [labels = [], excludeLabels = []] = [rule.labels, rule.exclude_labels].map((names) =>
    [...new Set(names)].sort(),
  );
  if (excludeLabels.length > 0 && excludeLabels.every((name) => labels.includes(name))) {
    return err("it requires the labels that it excludes, so it would retain nothing");
  }
  const isLoose = rule.versions !== "strict" && readsVersions({ template, tags: tags.value });
  return ok({
    id: rule.id || position,
    priority: rule.priority ?? 0,
    disabled: rule.disabled ?? false,
    template,
    amount: amount.value,
    repositories: repositories.value,
    tags: tags.value,
    ...(labels.length > 0 && { labels }),
    ...(excludeLabels.length > 0 && { excludeLabels }),
    ...(rule.expiry === true && { expiry: true as const }),
    ...(isLoose && { looseVersions: true as const }),
  });
}

function parseAmount(template: RetentionTemplate, given: unknown): Result<number, string> {
  const unit = retentionTemplates[template];
  if (unit === null) return ok(0);
  const isWhole = ["number", "string"].includes(typeof given) && /^\d+$/.test(String(given));
  if (isWhole && Number(given) <= amountsMax[unit]) return ok(Number(given));
  return err(`params.${template} must be a whole number from 0 to ${amountsMax[unit]}`);
}

function parseSelectors(
  given: ApiSelectors,
  decorations: Decorations,
): Result<RetentionSelector[], string> {
  const selectors: RetentionSelector[] = [];
  for (const { kind, decoration, pattern, extras } of given ?? []) {
    if ((kind || "doublestar") !== "doublestar") return err("kind must be doublestar");
    if (!decorations.includes(decoration ?? "")) {
      return err(`decoration must be ${decorations.join(" or ")}`);
    }
    if (!pattern) return err("the pattern is missing; use ** to match everything");
    const untagged = extras ? parseUntagged(extras) : ok(null);
    if (!untagged.ok) return untagged;
    selectors.push({ pattern, excludes: decoration === decorations[1], untagged: untagged.value });
  }
  return selectors.length > 0 ? ok(selectors) : err("at least one selector is required");
}

function parseUntagged(extras: string): Result<boolean, string> {
  const invalid = err('extras must be {"untagged":true} or {"untagged":false}');
  try {
    const parsed: unknown = JSON.parse(extras);
    if (typeof parsed !== "object") return invalid;
    const { untagged = false, ...others } = (parsed ?? {}) as { untagged?: unknown };
    return typeof untagged === "boolean" && Object.keys(others).length === 0
      ? ok(untagged)
      : invalid;
  } catch {
    return invalid;
  }
}
