// Decides what the rules retain, as Harbor does. Each rule selects some of a repository's artifacts and
// applies its template to those. Whatever any rule retains is retained.

import type { RepositoryName, Tag } from "@sampan/oci/model";
import {
  parseSelector,
  type RetentionSelector,
  type Rule,
  type TagVersion,
} from "../../base/index.ts";
import type { Candidate, KnownCache, PullLoss } from "../../content/index.ts";
import { isRange, type PolicyFields } from "./policy.core.ts";
import { mayStillServe, type SilentCache, silentCachesFor } from "./silent-caches.core.ts";
import { contendersAmong, highestOf, rangeTestOf, versionBy } from "./versions.core.ts";

/** An expiry that cannot be read never comes. */
export const unreadableExpiry = Number.POSITIVE_INFINITY;

/** What a rule counts: an artifact with all its tags, or with one of them if the unit is `tag`. */
export interface Item {
  readonly candidate: Candidate;
  readonly tags: readonly Tag[];
  readonly pushedMs: number;
  /** The evaluation sets it: why the first rule that retains the item does so, or why none does. */
  reason?: string;
}

export function itemsOf(candidate: Candidate, unit: PolicyFields["unit"]): Item[] {
  const { tags, createdMs } = candidate;
  if (unit === "tag" && tags.length > 0) {
    return tags.map(({ tag, pushedMs }) => ({ candidate, tags: [tag], pushedMs }));
  }
  const pushedMs = tags.reduce((latest, each) => Math.max(latest, each.pushedMs), createdMs);
  return [{ candidate, tags: tags.map(({ tag }) => tag), pushedMs }];
}

function compile({ pattern, excludes }: RetentionSelector): (name: string) => boolean {
  const parsed = parseSelector(pattern);
  if (!parsed.ok) throw new Error(`cannot apply the pattern ${pattern}: ${parsed.error}`);
  return (name) => parsed.value(name) !== excludes;
}

function tagTestOf(rule: Rule, selector: RetentionSelector): (tag: string) => boolean {
  const test = compile(selector);
  return isRange(selector) ? rangeTestOf(rule, selector, test) : test;
}

/** Returns the enabled rules that select the repository. Without any, it is left untouched. */
export function rulesFor(rules: readonly Rule[], repository: RepositoryName): Rule[] {
  const name = repository.slice(repository.indexOf("/") + 1);
  return rules.filter(
    (rule) => !rule.disabled && rule.repositories.every((selector) => compile(selector)(name)),
  );
}

export function dependsOnPulls({ template }: Rule): boolean {
  return ["latestPulledN", "nDaysSinceLastPull", "latestActiveK"].includes(template);
}

/** Returns a predicate for the items that the rule's tag selectors and labels select. */
export function selectorOf(rule: Rule): (item: Item) => boolean {
  const selectors = rule.tags.map((selector) => {
    const { excludes, untagged } = selector;
    const selectsTag = tagTestOf(rule, selector);
    // A range cannot judge an artifact without a version, and a version rule retains what it cannot rank.
    const keepsUnranked =
      rule.looseVersions && rule.template === "latestVersionK" && isRange(selector);
    const isUnranked = (tag: string) => keepsUnranked && versionBy(rule, tag) === null;
    // Without `extras`, both decorations select untagged artifacts.
    const selectsUntagged = untagged === null || untagged !== excludes;
    return ({ tags }: Item) =>
      tags.length === 0 ? selectsUntagged : tags.some(selectsTag) || tags.every(isUnranked);
  });
  const { labels = [], excludeLabels } = rule;
  return (item) => {
    const has = (name: string) => item.candidate.labels?.includes(name) === true;
    return (
      labels.every(has) && !excludeLabels?.every(has) && selectors.every((selects) => selects(item))
    );
  };
}

const dayMs = 24 * 60 * 60 * 1_000;

export interface Circumstances {
  /** The present without the leaps of the clock that are in doubt. */
  readonly nowMs: number;
  /** What the clock shows, if that may be later. */
  readonly clockMs?: number;
  /** True if the items come from only a part of the repository. */
  readonly isPartial: boolean;
  readonly loss: PullLoss | null;
  readonly caches?: readonly KnownCache[];
}

/** The times by which the templates that retain the K latest items rank them. */
const rankedTimes: Partial<Record<Rule["template"], (item: Item) => number>> = {
  latestPushedK: ({ pushedMs }) => pushedMs,
  latestPulledN: ({ candidate }) => candidate.pulledMs,
  latestActiveK: ({ candidate, pushedMs }) => Math.max(candidate.pulledMs, pushedMs),
};

/**
 * Applies a rule's template to the items that the rule has selected. Add all of them, in any number of
 * pages, before asking about one. The memory depends on the rule's amount, not on the number of items.
 */
export class Ranking {
  readonly rule: Rule;
  readonly #given: Circumstances;
  readonly #silentCaches: readonly SilentCache[];
  readonly #versionsOf: (item: Item) => TagVersion[];
  /** The latest items so far, in order. */
  readonly #latest: Item[] = [];
  #versions: readonly TagVersion[] = [];
  #isHighest: ((version: TagVersion) => boolean) | undefined;
  /** The number of items that rank above any lost pull. */
  #afterLoss = 0;

  constructor(rule: Rule, given: Circumstances) {
    this.rule = rule;
    this.#given = given;
    const caches = dependsOnPulls(rule) && rule.amount > 0 ? (given.caches ?? []) : [];
    this.#silentCaches = silentCachesFor(rule, caches, given);
    this.#versionsOf = versionsBy(rule);
  }

  add(selected: readonly Item[]): void {
    const { rule } = this;
    if (rule.template === "latestVersionK") {
      const versions = [...this.#versions, ...selected.flatMap(this.#versionsOf)];
      this.#versions = contendersAmong(rule, versions);
    }
    const timeOf = rankedTimes[rule.template];
    if (timeOf === undefined) return;
    for (const item of selected) {
      this.#latest.push(item);
      if (timeOf(item) > (this.#given.loss?.untilMs ?? 0)) this.#afterLoss += 1;
    }
    this.#latest.sort((a, b) => latestFirst(timeOf, a, b)).splice(rule.amount);
  }

  retains(item: Item): boolean {
    const { template, amount } = this.rule;
    const { createdMs, repushedMs, pulledMs } = item.candidate;
    const sinceMs = this.#given.nowMs - amount * dayMs;
    switch (template) {
      case "always":
        return true;
      case "latestVersionK":
        return this.#hasHighestVersion(item);
      case "latestPushedK":
      case "latestPulledN":
      case "latestActiveK": {
        const [timeOf, last] = [rankedTimes[template], this.#latest.at(-1)];
        return timeOf !== undefined && last !== undefined && latestFirst(timeOf, item, last) <= 0;
      }
      case "nDaysSinceLastPush":
      case "lastXDays":
        // A replicated artifact has the push time of its source, but its days count from its arrival.
        return item.pushedMs >= sinceMs || (repushedMs > createdMs && repushedMs >= sinceMs);
      case "nDaysSinceLastPull":
        return pulledMs > 0 && pulledMs >= sinceMs;
    }
  }

  /** Returns true if the rule might retain the item if no pull had been lost. */
  isUncertain({ candidate, pushedMs }: Item): boolean {
    const { rule } = this;
    const { loss, nowMs } = this.#given;
    if (loss === null || !dependsOnPulls(rule) || nowMs > lossEndsMs(rule, loss)) return false;
    if (rule.template !== "nDaysSinceLastPull" && this.#afterLoss >= rule.amount) return false;
    if ((candidate.createdFromMs ?? candidate.createdMs) > loss.untilMs) return false;
    // Repeated crashes must not keep an unused artifact for ever, so one that has been idle for two
    // windows gets only one postponement. A pull of an idle artifact is written before the response.
    const windowMs = lossEndsMs(rule, loss) - loss.untilMs;
    const usedMs = Math.max(candidate.pulledMs, candidate.repushedMs, pushedMs);
    const wasPostponed = loss.earlierMs?.some((each) => each >= usedMs && each + windowMs < nowMs);
    return wasPostponed !== true || nowMs <= usedMs + 2 * windowMs;
  }

  /** Returns a silent cache whose unreported pulls might make the rule retain the item. */
  silentCacheOf({ candidate }: Item): KnownCache | undefined {
    const { createdFromMs: createdMs = candidate.createdMs, pulledMs } = candidate;
    return this.#silentCaches.find((cache) => mayStillServe(cache, { createdMs, pulledMs }));
  }

  /** An item without a version cannot be ranked, so it stays. */
  #hasHighestVersion(item: Item): boolean {
    this.#isHighest ??= highestOf(this.rule, this.#versions);
    const versions = this.#versionsOf(item);
    // The release that retains a suffixed tag may be in another part.
    const mayStay = this.#given.isPartial && versions.some(({ suffix }) => suffix !== "");
    return versions.length === 0 || mayStay || versions.some(this.#isHighest);
  }
}

/** Returns a function that lists the versions among an item's selected tags. */
function versionsBy(rule: Rule): (item: Item) => TagVersion[] {
  const tests = rule.tags.map((selector) => tagTestOf(rule, selector));
  return ({ tags }) =>
    tags
      .filter((tag) => tests.every((test) => test(tag)))
      .flatMap((tag) => versionBy(rule, tag) ?? []);
}

/** Returns true if a repository loses all its tags or, if it has none, all its artifacts. */
export function isEmptied(
  counts: Readonly<Record<"total" | "retained" | "tags" | "deletedTags", number>>,
): boolean {
  const { total, retained, tags, deletedTags } = counts;
  return tags > 0 ? deletedTags === tags : total > 0 && retained === 0;
}

/** Returns a function that explains the template's decision about an item, for the task's log. */
export function explainerOf(rule: Rule): (item: Item, isRetained: boolean) => string {
  const { template, amount } = rule;
  const days = `in the last ${amount === 1 ? "day" : `${amount} days`}`;
  const criterion = {
    always: rule.labels === undefined ? "selected" : "selected by label",
    latestPushedK: `among the ${amount} most recently pushed`,
    latestPulledN: `among the ${amount} most recently pulled`,
    latestActiveK: `among the ${amount} most recently pushed or pulled`,
    latestVersionK: amount === 1 ? "the highest version" : `among the ${amount} highest versions`,
    nDaysSinceLastPush: `pushed ${days}`,
    lastXDays: `pushed ${days}`,
    nDaysSinceLastPull: `pulled ${days}`,
  }[template];
  const versionsOf = versionsBy(rule);
  return (item, isRetained) => {
    if (!isRetained) return `not ${criterion}`;
    return template === "latestVersionK" && versionsOf(item).length === 0
      ? "it has no version to rank"
      : criterion;
  };
}

export function explainExpiry(expiresMs: number, nowMs: number): string {
  if (expiresMs === unreadableExpiry) return "its expiry is unreadable";
  return `${expiresMs > nowMs ? "expires" : "expired"} ${new Date(expiresMs).toISOString().slice(0, 19)}Z`;
}

/** A rule that counts artifacts assumes that those in use are pulled again within this time. */
const countedLossMs = 30 * dayMs;

/** Returns the time at which a loss stops affecting the rule. */
export function lossEndsMs({ template, amount }: Rule, { untilMs }: PullLoss): number {
  return untilMs + (template === "nDaysSinceLastPull" ? amount * dayMs : countedLossMs);
}

/** A total order, so that a dry run, a real run and a repeated run all retain the same items. */
function latestFirst(timeOf: (item: Item) => number, a: Item, b: Item): number {
  const descending = (x = "", y = "") => Number(x < y) - Number(x > y);
  return (
    timeOf(b) - timeOf(a) ||
    b.pushedMs - a.pushedMs ||
    descending(a.candidate.digest, b.candidate.digest) ||
    descending(a.tags[0], b.tags[0])
  );
}
