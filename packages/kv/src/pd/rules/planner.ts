// Chooses a region's next operator. A region under only the built-in default rule is planned by
// `nextOperator`. Fitting a region to other rules costs more, so a result of "nothing to do" is
// cached, and shared by all regions that have the same rules, stores and leader.

import {
  type Balances,
  balancesAll,
  fitRegion,
  isSatisfied,
  type LabeledStore,
  nextBalanceOperator,
  nextOperator,
  nextRuleOperator,
  type OperatorPlan,
  peerCount,
  type ReportedRegion,
  type RuleSet,
} from "../../core/index.ts";
import type { Rules } from "./rules.ts";

/** A cache that reaches this size is emptied. */
const cachedMax = 50_000;
/** The limit of regions fitted for balancing per round. Later rounds continue with the others. */
const balanceFitsMax = 32;
const fitsPerYield = 16;

export class Planner {
  readonly #rules: Rules;
  /** Regions that need no repair, and whether they satisfy their rules. */
  readonly #settled = new Map<string, boolean>();
  readonly #balanced = new Set<string>();
  #cachedFor: { rules: RuleSet; states: string; loads: string } | null = null;
  #balances = balancesAll;
  #balanceFits = 0;
  #fitsSinceYield = 0;

  constructor(rules: Rules) {
    this.#rules = rules;
  }

  /** Starts a round, and drops the results that changed stores or rules have invalidated. */
  begin(stores: readonly LabeledStore[], balances: Balances = this.#balances): void {
    this.#balances = balances;
    const states = JSON.stringify(
      stores.map((each) => [
        each.id,
        each.isUp,
        each.isLeaving,
        each.isEvicted,
        each.space,
        ...each.labels,
      ]),
    );
    const loads = JSON.stringify([
      balances,
      stores.map((each) => [each.peers, each.leaders, each.regionWeight, each.leaderWeight]),
    ]);
    const before = this.#cachedFor;
    const isSame = before?.rules === this.#rules.current && before.states === states;
    if (!isSame || this.#settled.size >= cachedMax) this.#settled.clear();
    if (!isSame || before.loads !== loads) this.#balanced.clear();
    if (this.#balanced.size >= cachedMax) this.#balanced.clear();
    this.#cachedFor = { rules: this.#rules.current, states, loads };
    this.#balanceFits = 0;
  }

  /** Returns true after some fits, when a loop over regions should let PD serve its requests. */
  shouldYield(): boolean {
    if (this.#fitsSinceYield < fitsPerYield) return false;
    this.#fitsSinceYield = 0;
    return true;
  }

  /** Returns the operator that the region needs, apart from balancing. */
  repair(one: ReportedRegion, stores: readonly LabeledStore[]): OperatorPlan | null {
    return this.check(one, stores).operator;
  }

  /** Like `repair`, and also returns whether the region has what its rules ask for. */
  check(
    one: ReportedRegion,
    stores: readonly LabeledStore[],
  ): { readonly operator: OperatorPlan | null; readonly fits: boolean } {
    const rules = this.#rules.current.rulesAt(one.region.startKey);
    if (this.#rules.isBuiltIn(rules)) {
      const replicas = peerCount(rules);
      const operator = nextOperator(one, stores, { replicas, mayBalance: false });
      const staying = one.region.peers.filter(({ role, storeId }) => {
        return role === "voter" && stores.some(({ id, isLeaving }) => id === storeId && !isLeaving);
      });
      return { operator, fits: operator === null && staying.length === replicas };
    }
    const key = this.#keyOf(one);
    const known = this.#settled.get(key);
    if (known !== undefined) return { operator: null, fits: known };
    this.#fitsSinceYield += 1;
    const fit = fitRegion(one, stores, rules);
    const operator = nextRuleOperator(fit);
    const fits = isSatisfied(fit);
    if (operator === null) this.#settled.set(key, fits);
    return { operator, fits };
  }

  /** Call this only for a region that needs no repair. `isQuiet` means that no peer is moving. */
  balance(
    one: ReportedRegion,
    stores: readonly LabeledStore[],
    isQuiet: boolean,
  ): OperatorPlan | null {
    const rules = this.#rules.current.rulesAt(one.region.startKey);
    if (this.#rules.isBuiltIn(rules)) {
      return nextOperator(one, stores, {
        replicas: peerCount(rules),
        mayBalance: true,
        balances: this.#balances,
      });
    }
    // A moving peer counts on both stores. Balancing by those counts would overshoot and be undone.
    if (!isQuiet) return null;
    const key = this.#keyOf(one);
    if (this.#balanced.has(key) || this.#balanceFits >= balanceFitsMax) return null;
    this.#balanceFits += 1;
    const operator = nextBalanceOperator(fitRegion(one, stores, rules), this.#balances);
    if (operator === null) this.#balanced.add(key);
    return operator;
  }

  #keyOf({ leader, pending, region }: ReportedRegion): string {
    const peers = region.peers.map(({ id, role, storeId }) => {
      return `${storeId} ${role} ${pending.includes(id)}`;
    });
    return [this.#rules.current.rangeIndex(region.startKey), leader, ...peers.sort()].join();
  }
}
