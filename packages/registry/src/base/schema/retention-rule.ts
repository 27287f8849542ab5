// Converts between a retention rule in the API and the settings that people choose, for the
// command line and the portal.

import {
  type ApiRetentionPolicy,
  type ApiRetentionRule,
  type RetentionTemplate,
  type RetentionVersions,
  retentionTemplates,
} from "./retention.ts";

export interface RetentionSelection {
  readonly pattern: string;
  readonly excludes: boolean;
}

export interface RetentionRuleSettings {
  readonly template: RetentionTemplate;
  /** A count or a number of days. The template `always` ignores it. */
  readonly amount: number;
  /** A name must pass every selection of its list. */
  readonly repositories: readonly RetentionSelection[];
  readonly tags: readonly RetentionSelection[];
  /** Whether the rule counts and retains untagged artifacts too. */
  readonly untagged: boolean;
  readonly labels?: readonly string[] | undefined;
  readonly excludeLabels?: readonly string[] | undefined;
  readonly expiry?: boolean | undefined;
  readonly versions?: RetentionVersions | undefined;
}

type Selector = NonNullable<ApiRetentionRule["tag_selectors"]>[number];

export function decodeRetentionRule(rule: ApiRetentionRule): RetentionRuleSettings {
  const template = (rule.template ?? "always") as RetentionTemplate;
  return {
    template,
    amount: Number(rule.params?.[template] ?? 0),
    repositories: selectionsOf(rule.scope_selectors?.["repository"]),
    tags: selectionsOf(rule.tag_selectors),
    untagged: (rule.tag_selectors ?? []).every(selectsUntagged),
    ...(rule.labels?.length ? { labels: rule.labels } : {}),
    ...(rule.exclude_labels?.length ? { excludeLabels: rule.exclude_labels } : {}),
    ...(rule.expiry ? { expiry: true } : {}),
    ...(rule.versions ? { versions: rule.versions } : {}),
  };
}

function selectionsOf(selectors: readonly Selector[] | null | undefined): RetentionSelection[] {
  if (!selectors?.length) return [{ pattern: "**", excludes: false }];
  return selectors.map((each) => ({ pattern: each.pattern || "**", excludes: isExclusion(each) }));
}

function isExclusion({ decoration }: Selector): boolean {
  return decoration === "excludes" || decoration === "repoExcludes";
}

/** `untagged` says whether untagged artifacts match the pattern, so an exclusion inverts it. */
function selectsUntagged(selector: Selector): boolean {
  try {
    return (JSON.parse(selector.extras ?? "")?.untagged === true) !== isExclusion(selector);
  } catch {
    // Without valid extras, Harbor selects them.
    return true;
  }
}

export function encodeRetentionRule(settings: RetentionRuleSettings): ApiRetentionRule {
  const { template, amount, repositories, tags, untagged } = settings;
  return {
    action: "retain",
    template,
    params: retentionTemplates[template] === null ? {} : { [template]: amount },
    tag_selectors: tags.map(({ pattern, excludes }) => ({
      kind: "doublestar",
      decoration: excludes ? "excludes" : "matches",
      pattern,
      extras: JSON.stringify({ untagged: untagged !== excludes }),
    })),
    scope_selectors: {
      repository: repositories.map(({ pattern, excludes }) => ({
        kind: "doublestar",
        decoration: excludes ? "repoExcludes" : "repoMatches",
        pattern,
      })),
    },
    labels: [...(settings.labels ?? [])],
    exclude_labels: [...(settings.excludeLabels ?? [])],
    expiry: settings.expiry === true,
    ...(settings.versions && { versions: settings.versions }),
  };
}

export function retentionTrigger(cron: string): NonNullable<ApiRetentionPolicy["trigger"]> {
  return { kind: "Schedule", settings: { cron } };
}

/** A policy that has no id, rules or schedule. */
export function emptyRetentionPolicy(projectId: number): ApiRetentionPolicy {
  const scope = { level: "project", ref: projectId };
  return { algorithm: "or", rules: [], trigger: retentionTrigger(""), scope };
}

/** Returns true if the rule ranks versions or selects a range of them. */
export function readsVersions(rule: Pick<RetentionRuleSettings, "template" | "tags">): boolean {
  const hasRange = rule.tags.some(({ pattern }) => pattern.startsWith("semver:"));
  return hasRange || rule.template === "latestVersionK";
}

/**
 * Gives each rule that reads versions and omits `versions` that of the stored rule which it continues, or
 * else `loose`. `replaces` is true if the stored rules that are not given are removed: a rule with other
 * patterns may then be an edit of one of those.
 */
export function withStoredVersions(
  given: readonly ApiRetentionRule[],
  stored: readonly ApiRetentionRule[],
  replaces = true,
): ApiRetentionRule[] {
  // The parameters of a given rule have not been validated.
  const settingsOf = (rule: ApiRetentionRule) => decodeRetentionRule({ ...rule, params: {} });
  const selection = (rule: ApiRetentionRule): string => {
    const { template, repositories, tags } = settingsOf(rule);
    return JSON.stringify([template, repositories, tags]);
  };
  const content = (rule: ApiRetentionRule): string =>
    JSON.stringify([{ ...settingsOf(rule), versions: null }, rule.params, rule.disabled === true]);
  const readers = (rules: readonly ApiRetentionRule[]) =>
    rules.filter((rule) => readsVersions(settingsOf(rule)));
  const unclaimed = readers(stored);
  // The rules that state their reading choose first.
  const open = readers(given).sort((a, b) => Number(!a.versions) - Number(!b.versions));
  const found = new Map<ApiRetentionRule, RetentionVersions>();
  for (const keyOf of [content, selection, ...(replaces ? [() => ""] : [])]) {
    for (const rule of open.filter((each) => !found.has(each))) {
      const index = unclaimed.findIndex(
        (each) => keyOf(each) === keyOf(rule) && (rule.versions ?? each.versions) === each.versions,
      );
      if (index >= 0) found.set(rule, unclaimed.splice(index, 1)[0]?.versions ?? "strict");
    }
  }
  return given.map((rule) =>
    open.includes(rule) ? { ...rule, versions: rule.versions ?? found.get(rule) ?? "loose" } : rule,
  );
}
