// Chooses a region's next operator. A region under only the built-in default rule is planned by
// `nextOperator`. Fitting a region to other rules costs more, so a result of "nothing to do" is
// cached, and shared by all regions that have the same rules, stores and leader.

import {
  fitRegion,
  isSatisfied,
  type LabeledStore,
  nextBalanceOperator,
  nextOperator,
  nextRuleOperator,
  type OperatorPlan,
  type Peer,
  peerCount,
  type ReportedRegion,
  type RuleSet,
  type StoreId,
} from "../../core/index.ts";
import { balancingRuleMove, equalLeaders, fitInPlace } from "../../core/placement/rule-operator.ts";
import {
  balancingMove,
  type Move,
  placedPeers,
  shareLeaders,
} from "../../core/region/next-operator.ts";
import type { Rules } from "./rules.ts";

/** A cache that reaches this size is emptied. */
const cachedMax = 50_000;
const balancedMax = 1_024;
/** The cost of a fit grows with the stores. A budget is this many fits times stores, or `fitsMin` fits. */
const fittedStoresMax = 256;
const fitsMin = 4;
const fitsPerYield = 16;

/** What is known about a region that needs no repair. */
interface Settled {
  /** Whether it satisfies its rules. */
  readonly fits: boolean;
  /** The stores that could lead it just as well. */
  readonly leaders: readonly StoreId[];
}

export class Planner {
  readonly #rules: Rules;
  readonly #settled = new Map<string, Settled>();
  readonly #balanced = new Set<string>();
  #cachedRules: RuleSet | null = null;
  #cachedStates = "";
  #fitsLeft = 0;
  #fitsSinceYield = 0;

  constructor(rules: Rules) {
    this.#rules = rules;
  }

  /** Starts a round, and drops the results that changed stores have invalidated. */
  begin(stores: readonly LabeledStore[]): void {
    const states = JSON.stringify(
      stores.map((each) => [
        each.id,
        each.isUp,
        each.isLeaving,
        each.isEvicted,
        each.space,
        each.regionWeight,
        ...each.labels,
      ]),
    );
    if (states !== this.#cachedStates || this.#settled.size >= cachedMax) this.#forget();
    this.#cachedStates = states;
  }

  renewBudget(storeCount: number): void {
    this.#fitsLeft = Math.max(fitsMin, fittedStoresMax / storeCount);
  }

  /** False once the fits since `renewBudget` have cost enough. */
  get hasBudget(): boolean {
    return this.#fitsLeft > 0;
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
    if (known !== undefined) return { operator: null, fits: known.fits };
    const ownShare = one.region.peers.length / stores.length;
    const inPlace = 2 * ownShare < 1 ? fitInPlace(one, stores, rules) : null;
    this.#fitsLeft -= inPlace === null ? 1 : ownShare;
    this.#fitsSinceYield += 1;
    const fit = inPlace ?? fitRegion(one, stores, rules);
    const operator = nextRuleOperator(fit);
    const fits = isSatisfied(fit);
    if (operator === null)
      this.#settled.set(key, { fits, leaders: equalLeaders(fit).map(({ store }) => store.id) });
    return { operator, fits };
  }

  /** Returns a step that evens out the peers or leaders, for a region that needs no repair. */
  balance(one: ReportedRegion, stores: readonly LabeledStore[]): OperatorPlan | null {
    const rules = this.#rules.current.rulesAt(one.region.startKey);
    return this.#rules.isBuiltIn(rules)
      ? nextOperator(one, stores, { replicas: peerCount(rules), mayBalance: true })
      : nextBalanceOperator(fitRegion(one, stores, rules));
  }

  /** Returns a peer on one of the `candidates` that would even out the leaders by taking over. */
  nextLeader(
    one: ReportedRegion,
    candidates: readonly LabeledStore[],
    stores: readonly LabeledStore[],
  ): Peer | null {
    const { region } = one;
    const voters = placedPeers(region, candidates).filter(
      ({ peer, store }) => peer.role === "voter" && !store.isLeaving,
    );
    let plan = shareLeaders(one, voters);
    if (plan !== null && !this.#rules.isBuiltIn(this.#rules.current.rulesAt(region.startKey))) {
      this.check(one, stores);
      const leaders = this.#settled.get(this.#keyOf(one))?.leaders ?? [];
      plan = shareLeaders(
        one,
        voters.filter(({ store }) => leaders.includes(store.id)),
      );
    }
    return region.peers.find(({ id }) => id === plan?.peer) ?? null;
  }

  /** Returns a move that evens out the stores' peers, for a region that needs no repair. */
  nextMove(one: ReportedRegion, stores: readonly LabeledStore[]): Move | null {
    const rules = this.#rules.current.rulesAt(one.region.startKey);
    if (this.#rules.isBuiltIn(rules)) return balancingMove(one.region, stores);
    const key = `${this.#keyOf(one)} ${stores.map(({ peers }) => peers).join()}`;
    if (this.#balanced.has(key)) return null;
    this.#fitsLeft -= 2;
    const move = balancingRuleMove(fitRegion(one, stores, rules));
    if (this.#balanced.size >= balancedMax) this.#balanced.clear();
    if (move === null) this.#balanced.add(key);
    return move;
  }

  #forget(): void {
    this.#settled.clear();
    this.#balanced.clear();
    this.#cachedRules = this.#rules.current;
  }

  /** A key is valid for one set of rules, so this drops the results for an earlier set. */
  #keyOf({ leader, pending, region }: ReportedRegion): string {
    if (this.#cachedRules !== this.#rules.current) this.#forget();
    const peers = region.peers.map(({ id, role, storeId }) => {
      return `${storeId} ${role} ${pending.includes(id)}`;
    });
    return [this.#rules.current.rangeIndex(region.startKey), leader, ...peers.sort()].join();
  }
}
