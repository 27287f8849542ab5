// Reports how far the cluster is from its placement rules, and which rules it cannot satisfy.

import {
  bestLayout,
  hostCount,
  isVoterRule,
  type LabeledStore,
  matchesLabels,
  type PlacementRule,
  peerCount,
  type Region,
  type RuleSet,
  ruleName,
} from "../../core/index.ts";

export interface Survey {
  readonly stores: readonly LabeledStore[];
  /** A region that no leader has reported yet does not fit. */
  readonly regions: readonly {
    readonly region: Region;
    /** How many regions it stands for. They have the same rules and the same result. */
    readonly count: number;
    readonly fits: boolean;
    /** Whether the scheduler has an operator for it. */
    readonly isMoving: boolean;
  }[];
}

/** The response of `GET /pd/api/v1/config/rules/status`. */
export interface RuleStatus {
  readonly regions: number;
  /** The regions that do not fit their rules yet. */
  readonly pending_regions: number;
  readonly rules: readonly {
    readonly group_id: string;
    readonly id: string;
    readonly regions: number;
    readonly pending_regions: number;
  }[];
  readonly warnings: readonly string[];
}

export function ruleStatus(set: RuleSet, { regions, stores }: Survey): RuleStatus {
  const total = { regions: 0, pending_regions: 0 };
  const byRule = new Map(
    set.rules.map((rule) => [rule, { group_id: rule.groupId, id: rule.id, ...total }]),
  );
  for (const { count, fits, region } of regions) {
    const keys = [region.startKey, ...set.splitKeys(region)];
    const own = new Set(
      keys.flatMap((key) => set.rulesAt(key)).flatMap((rule) => byRule.get(rule) ?? []),
    );
    for (const counts of [total, ...own]) {
      counts.regions += count;
      if (!fits) counts.pending_regions += count;
    }
  }
  const usable = stores.filter((each) => !each.isLeaving).map((each) => ({ ...each, isUp: true }));
  const warnings = new Set(set.ranges.flatMap((range) => warningsFor(range.rules, usable)));
  return { ...total, rules: [...byRule.values()], warnings: [...warnings] };
}

function warningsFor(
  rules: readonly PlacementRule[],
  stores: readonly LabeledStore[],
): readonly string[] {
  const placed = [...bestLayout({ rules, stores, peers: [], mayBalance: false }).values()];
  const warnings = rules.flatMap((rule) => {
    if (placed.filter((each) => each === rule).length === rule.count) return [];
    return `rule ${ruleName(rule)} cannot be satisfied: ${shortage(rule, stores)}`;
  });
  const voting = rules.filter(isVoterRule);
  const voters = peerCount(voting);
  if (voters % 2 === 1) return warnings;
  const names = voting.map(ruleName).join(" and ");
  const even = `${voters} voters (${names}) tolerate no more failures than ${voters - 1}`;
  return [...warnings, `${even}; use an odd number`];
}

function shortage(rule: PlacementRule, stores: readonly LabeledStore[]): string {
  const usable = stores.filter(({ labels }) => matchesLabels(rule, labels));
  const matching = usable.length;
  if (matching === 0) {
    return `no available store has the labels that it requires${labelsInUse(rule, stores)}`;
  }
  const hosts = hostCount(usable);
  if (hosts < Math.min(matching, rule.count)) {
    return `it needs ${rule.count} hosts, but its ${matching} stores are on only ${hosts}`;
  }
  if (matching < rule.count) return `it needs ${rule.count} stores, but can use only ${matching}`;
  const alone = bestLayout({ rules: [rule], stores, peers: [], mayBalance: false });
  return alone.size < rule.count
    ? `it needs stores in ${rule.count} different values of the label ${rule.isolationLevel}`
    : "other rules need the same stores, and a store holds only one replica of a region";
}

const valuesShownMax = 8;

/** Shows what the stores have for each label that none matches, so that a typo is easy to see. */
function labelsInUse(rule: PlacementRule, stores: readonly LabeledStore[]): string {
  const hints = rule.labelConstraints.flatMap((constraint) => {
    const alone = { ...rule, labelConstraints: [constraint] };
    if (stores.some(({ labels }) => matchesLabels(alone, labels))) return [];
    const { key } = constraint;
    const values = [...new Set(stores.flatMap(({ labels }) => labels.get(key) || []))].sort();
    if (values.length === 0) return `; none has a label named "${key}"`;
    const more = values.length > valuesShownMax ? ",…" : "";
    return `; they have ${key}=${values.slice(0, valuesShownMax).join(",")}${more}`;
  });
  return hints.join("");
}
