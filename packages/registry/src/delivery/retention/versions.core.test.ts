// What version rules retain, and that a rule from release 0.3.0 retains at least what it did there.

import assert from "node:assert/strict";
import test from "node:test";
import type { Digest, Tag } from "@sampan/oci/model";
import { fuzz } from "@sampan/oci/testing/fuzz";
import { selects } from "../../base/core/selector.ts";
import { value } from "../../base/meta/testing/meta-world.ts";
import { type ApiRetentionRule, withStoredVersions } from "../../base/schema/index.ts";
import type { RetentionSelector, Rule } from "../../base/settings/policies/rules.core.ts";
import { type Item, itemsOf, Ranking, selectorOf } from "./evaluation.core.ts";
import { apiRules } from "./policy.core.ts";
import { parseRules } from "./rules.api.ts";
import { ruleOf } from "./testing/retention-world.ts";
import { highestOf, versionBy } from "./versions.core.ts";

/** Each artifact is a list of tags with commas, and is newer than those before it. */
function itemsFrom(artifacts: readonly string[], unit: "artifact" | "tag" = "artifact"): Item[] {
  return artifacts.flatMap((names, pushedMs) => {
    const tags = names.split(",").map((tag) => ({ tag: tag as Tag, pushedMs }));
    const times = { createdMs: pushedMs, repushedMs: pushedMs, pulledMs: 0 };
    return itemsOf({ digest: String(pushedMs) as Digest, tags, ...times }, unit);
  });
}

/** Ranks the items in pages of one. */
function retained(rule: Rule, items: readonly Item[]): Item[] {
  const ranking = new Ranking(rule, { nowMs: 0, isPartial: false, loss: null });
  const selected = items.filter(selectorOf(rule));
  for (const item of selected) ranking.add([item]);
  return selected.filter((item) => ranking.retains(item));
}

fuzz({ name: "ranking in pages retains the highest of all versions", rounds: 300 }, (random) => {
  const [rule] = value(parseRules([ruleOf("latestVersionK", 1 + random.int(2))]));
  assert.ok(rule);
  const tags = Array.from({ length: 80 }, () => {
    const rest = Array.from({ length: random.int(4) }, () => random.int(2));
    return `v${[96 + random.int(12), ...rest].join(".")}${random.int(3) === 0 ? "-rc" : ""}`;
  });
  const versionOf = (tag = "") => versionBy(rule, tag) ?? assert.fail(tag);
  const isHighest = highestOf(rule, tags.map(versionOf));
  const items = itemsFrom(tags);
  assert.deepEqual(
    retained(rule, items),
    items.filter((item) => isHighest(versionOf(item.tags[0]))),
  );
});

test("a new rule reads versions as people mean them, and retains what it cannot rank", () => {
  // The rule retains two versions, and deletes the artifacts that are marked with a hyphen.
  const cases = [
    ["**", "-1.0 -1.9 1.10 2.0"],
    ["**", "-v1 -v9 v10 v11"],
    ["**", "-1.0 -1.2.0 1.10 v2"],
    ["**", "-2026.12.1 2027.01.0 2027.2.0"],
    ["**", "-22.04 24.04 24.10"],
    ["**", "-1.2.3.4 1.2.3.10 1.3"],
    ["**", "-1.1 -1.1.9 1.2.0 1.2.1 1.2 v1"],
    ["**", "-1.0-alpine -1.0 1.1 1.2-alpine 1.2 2.0-rc.1 3.0-rc.1"],
    ["**", "1.0 1.1 -2027.01.05 2027.01.06 2027.01.07 v20270101 v4711 20270101.1"],
    ["**", "1.0 1.1 17 18 19 1234567 4f2a9c1 1e10 2027-01-05 1.0rc1 latest"],
    ["**", "31.12.2026 30.12.2026 29.12.2026 01.01.2027"],
    ["semver:*", "-1.0 1.1 2.0 latest 4f2a9c1 release-7 -3.0-rc.1,abc -3.0.0-beta2"],
    ["semver:*", "-1.0.0-alpine 1.1.0-alpine 1.2-debian-12-r01"],
    ["semver:>=1 <2", "-0.9,abc 1.0 1.01 -2.0"],
    ["*.*", "-1.0 1.1 1.2 -latest"],
  ] as const;
  for (const [tags, marked] of cases) {
    const [rule] = value(parseRules([ruleOf("latestVersionK", 2, { tags })]));
    assert.ok(rule);
    const items = itemsFrom(marked.split(" ").map((each) => each.replace(/^-/, "")));
    const kept = retained(rule, items);
    const result = items.map((item) => `${kept.includes(item) ? "" : "-"}${item.tags}`);
    assert.equal(result.join(" "), marked);
  }
});

test("a range in a rule that does not rank selects only versions", () => {
  const items = itemsFrom(["1.0", "2027.01.0", "1.2.3", "1.2-alpine", "17", "latest"]);
  const tagsBy = (given: Partial<ApiRetentionRule>) =>
    value(parseRules([{ ...ruleOf("always", 0, { tags: "semver:*" }), ...given }]))
      .flatMap((rule) => retained(rule, items))
      .flatMap(({ tags }) => tags);
  assert.deepEqual(tagsBy({}), ["1.0", "2027.01.0", "1.2.3"]);
  assert.deepEqual(tagsBy({ versions: "strict" }), ["1.2.3"]);
});

/** The evaluation of release 0.3.0, for the tags and patterns that the property test uses. */
const released = {
  versionOf(tag: string) {
    const [, number, suffix] = /^v?((?:(?:0|[1-9]\d*)\.){2}(?:0|[1-9]\d*))(-.+)?$/.exec(tag) ?? [];
    if (number === undefined) return [];
    const rank = number.split(".").reduce((sum, each) => sum * 1_000 + Number(each), 0);
    return [{ rank, isRelease: suffix === undefined }];
  },
  passes({ pattern, excludes }: RetentionSelector, tag: string): boolean {
    const [version] = released.versionOf(tag);
    const matches = {
      "**": true,
      "v*": tag.startsWith("v"),
      "semver:*": version?.isRelease === true,
      "semver:>=2": version?.isRelease === true && version.rank >= 2_000_000,
      "semver:>=0.0.0-0": version !== undefined,
    };
    return matches[pattern as keyof typeof matches] !== excludes;
  },
  retained({ template, amount, tags: selectors }: Rule, items: readonly Item[]): Item[] {
    const selected = items.filter(({ tags }) =>
      selectors.every((each) => tags.some((tag) => released.passes(each, tag))),
    );
    if (template === "always") return selected;
    if (template === "latestPushedK") {
      const byTag = (a: Item, b: Item) => (String(a.tags) < String(b.tags) ? 1 : -1);
      return selected.sort((a, b) => b.pushedMs - a.pushedMs || byTag(a, b)).slice(0, amount);
    }
    const versionsOf = ({ tags }: Item) =>
      tags
        .filter((tag) => selectors.every((each) => released.passes(each, tag)))
        .flatMap(released.versionOf);
    const all = selected.flatMap(versionsOf).sort((a, b) => b.rank - a.rank);
    const ranks = [all, all.filter(({ isRelease }) => isRelease)].flatMap((list) =>
      [...new Set(list.map(({ rank }) => rank))].slice(0, amount),
    );
    return selected.filter((item) => {
      const own = versionsOf(item);
      return own.length === 0 || own.some(({ rank }) => ranks.includes(rank));
    });
  },
};

fuzz({ name: "a stored rule retains what release 0.3.0 retained", rounds: 1_000 }, (random) => {
  const pick = <Choice>(...choices: Choice[]) => choices[random.int(choices.length)] as Choice;
  const some = <Value>(max: number, make: (index: number) => Value) =>
    Array.from({ length: 1 + random.int(max) }, (_, index) => make(index));
  const randomTag = () =>
    pick("", "", "v", "", "main-") +
    [pick("1", "2", "3", "2027"), ...some(4, () => pick("0", "1", "10", "01")).slice(1)].join(".") +
    pick("", "", "", "-rc.1", "-alpine");
  const names = [...new Set(some(40, randomTag))];
  const artifacts: string[] = [];
  while (names.length > 0) artifacts.push(names.splice(0, pick(1, 1, 2)).join(","));
  const items = itemsFrom(artifacts, pick("artifact", "tag"));
  const randomRule = (index: number): Rule => ({
    id: index + 1,
    priority: index,
    disabled: false,
    template: pick("latestVersionK", "latestVersionK", "latestPushedK", "always"),
    amount: random.int(4),
    repositories: [{ pattern: "**", excludes: false, untagged: null }],
    tags: some(2, () => ({
      pattern: pick("**", "v*", "semver:*", "semver:>=2", "semver:>=0.0.0-0"),
      excludes: random.int(5) === 0,
      untagged: null,
    })),
  });
  const stored = some(3, randomRule);

  // A client puts a new rule first, and may not know the field `versions`.
  const shown = apiRules(stored);
  const sent = random.int(2) === 0 ? shown : shown.map(({ versions: _, ...rule }) => rule);
  const added = ruleOf("latestVersionK", 9, { tags: pick("**", "semver:*") });
  const [fresh, ...saved] = value(parseRules(withStoredVersions([added, ...sent], shown)));
  assert.equal(fresh?.looseVersions, true);
  for (const [index, rule] of stored.entries()) {
    const now = retained(saved[index] ?? assert.fail(), items);
    const lost = released.retained(rule, items).filter((item) => !now.includes(item));
    assert.deepEqual(lost, []);
  }

  // Immutability rules use these selectors as they are.
  for (const selector of stored.flatMap(({ tags }) => tags)) {
    for (const tag of items.flatMap(({ tags }) => tags)) {
      assert.equal(selects(selector)(tag), released.passes(selector, tag), tag);
    }
  }
});
