// The next operator that brings a region closer to its placement rules. `bestLayout` chooses the
// goal, and this file chooses a safe step towards it:
//
//   1. leave a joint state, and move the leadership to where the rules want it
//   2. add the missing voters as learners, then promote them or swap them for surplus voters
//   3. demote or remove surplus voters, but only once every wanted voter is in place
//   4. add the missing learners, then remove the surplus ones
//   5. balance the stores, among layouts that meet the rules equally well
//
// A voter that no rule wants stays for as long as there is no store to replace it.

import { isJoint, staysVoter } from "../region/change-peers.ts";
import {
  type Balances,
  balancesAll,
  closeness,
  isReady,
  least,
  leaveJoint,
  type Move,
  type OperatorPlan,
  type ReportedRegion,
  shareLeaders,
} from "../region/next-operator.ts";
import type { Peer } from "../region/region.ts";
import { spaceCost } from "./disk-space.ts";
import { isSibling, replicaBeside } from "./hosts.ts";
import { bestLayout, type LabeledStore, type Layout } from "./layout.ts";
import {
  defaultLocationLabels,
  isVoterRule,
  matchesLabels,
  type PlacementRule,
  peerCount,
} from "./rule.ts";

interface Replica {
  readonly peer: Peer;
  readonly store: LabeledStore;
  /** The rule that the peer serves in the best layout, if any. */
  readonly rule: PlacementRule | undefined;
}

/** A region compared with the best layout for its rules. */
export interface RegionFit {
  readonly reported: ReportedRegion;
  readonly rules: readonly PlacementRule[];
  readonly stores: readonly LabeledStore[];
  readonly layout: Layout;
  readonly replicas: readonly Replica[];
}

export function fitRegion(
  reported: ReportedRegion,
  stores: readonly LabeledStore[],
  rules: readonly PlacementRule[],
): RegionFit {
  const { peers } = reported.region;
  const layout = bestLayout({ rules, stores, peers, mayBalance: false });
  const replicas = peers.map((peer) => {
    const store = stores.find(({ id }) => id === peer.storeId) ?? lostStore(peer);
    return { peer, store, rule: layout.get(peer.storeId) };
  });
  return { reported, rules, stores, layout, replicas };
}

/**
 * Fits the region to its own stores alone, which is much cheaper in a large cluster. Returns null unless
 * that gives the result of `fitRegion`, because no other store could improve the layout.
 */
export function fitInPlace(
  reported: ReportedRegion,
  stores: readonly LabeledStore[],
  rules: readonly PlacementRule[],
): RegionFit | null {
  const own = stores.filter(({ id }) =>
    reported.region.peers.some(({ storeId }) => storeId === id),
  );
  if (own.some(({ isLeaving, space }) => isLeaving || spaceCost(space, false) > 0)) return null;
  const fit = fitRegion(reported, own, rules);
  /** Returns whether the replicas all differ in the widest of the labels in which any stores differ. */
  const areApart = (some: readonly Replica[], names: readonly string[]) => {
    const widest = names.find((name) =>
      stores.some(({ labels }) => labels.get(name) !== stores[0]?.labels.get(name)),
    );
    return (
      widest === undefined ||
      new Set(some.map(({ store }) => store.labels.get(widest) ?? "")).size === some.length
    );
  };
  const isBest =
    fit.layout.size === peerCount(rules) &&
    areApart(fit.replicas.filter(shouldVote), defaultLocationLabels) &&
    rules.every((rule) =>
      areApart(
        fit.replicas.filter((each) => each.rule === rule),
        rule.locationLabels,
      ),
    );
  return isBest ? { ...fit, stores } : null;
}

function lostStore({ storeId: id }: Peer): LabeledStore {
  return { id, isUp: false, isLeaving: true, peers: 0, leaders: 0, place: [], labels: new Map() };
}

/** Returns whether the region has exactly the peers and the leader that its rules ask for. */
export function isSatisfied(fit: RegionFit): boolean {
  const { layout, replicas, reported, rules } = fit;
  if (layout.size !== peerCount(rules) || replicas.length !== layout.size) return false;
  return replicas.every((each) => {
    const { peer, rule, store } = each;
    if (rule === undefined || peer.role !== (isVoterRule(rule) ? "voter" : "learner")) return false;
    if (peer.role === "learner" && reported.pending.includes(peer.id)) return false;
    return store.id !== reported.leader || leaderRank(fit, each) === 0;
  });
}

/** Returns null if the region needs no change, cannot be improved, or must wait. */
export function nextRuleOperator(fit: RegionFit): OperatorPlan | null {
  const { replicas, reported } = fit;
  if (isJoint(reported.region.peers)) return placeLeader(fit) ?? leaveJoint(reported, replicas);
  return placeLeader(fit) ?? placeVoters(fit) ?? placeLearners(fit);
}

/** Returns an operator that evens out the stores' peers or leaders without breaking a rule. */
export function nextBalanceOperator(
  fit: RegionFit,
  balances: Balances = balancesAll,
): OperatorPlan | null {
  const move = balances.peers ? balancingRuleMove(fit) : null;
  if (move !== null) return { type: "add", storeId: move.to };
  return balances.leaders ? shareLeaders(fit.reported, equalLeaders(fit)) : null;
}

/** Returns the voters that meet the rules as a leader just as well as the present one. */
export function equalLeaders(fit: RegionFit): readonly Replica[] {
  const leader = fit.replicas.find(({ store }) => store.id === fit.reported.leader);
  if (leader === undefined) return [];
  return voters(fit).filter((each) => leaderRank(fit, each) === leaderRank(fit, leader));
}

/** Returns a move to an emptier store that the layout would retain once it has a learner. */
export function balancingRuleMove(fit: RegionFit): Move | null {
  const { layout, replicas, reported, rules, stores } = fit;
  const isStable = replicas.every((each) => each.rule !== undefined && ready(fit, each));
  if (!isStable || layout.size !== replicas.length) return null;
  const { peers } = reported.region;
  const balanced = bestLayout({ rules, stores, peers, mayBalance: true });
  for (const store of stores.filter(({ id }) => balanced.has(id) && !layout.has(id))) {
    const after = bestLayout({
      rules,
      stores: stores.map((each) => (each === store ? { ...each, peers: each.peers + 1 } : each)),
      peers: [...peers, { id: 0, storeId: store.id, role: "learner" }],
      mayBalance: false,
    });
    const old = peers.find(({ storeId }) => !after.has(storeId));
    if (after.has(store.id) && old !== undefined) return { from: old.storeId, to: store.id };
  }
  return null;
}

const ready = ({ reported }: RegionFit, each: Replica): boolean => isReady(each, reported.pending);
const voters = ({ replicas }: RegionFit) => replicas.filter(({ peer }) => staysVoter(peer));
const learners = ({ replicas }: RegionFit) => replicas.filter(({ peer }) => !staysVoter(peer));
const shouldVote = ({ rule }: Replica): boolean => rule !== undefined && isVoterRule(rule);

/** Ranks a voter as a leader. The rules are met at rank 0, and a higher rank is a fallback. */
function leaderRank({ replicas, rules }: RegionFit, replica: Replica): number {
  const { rule, store } = replica;
  if (rule === undefined || !isVoterRule(rule)) return 3;
  // A follower may lead if it could trade rules with a peer that may.
  const canTrade = (other: Replica) =>
    (other.rule?.role === "leader" || other.rule?.role === "voter") &&
    matchesLabels(other.rule, store.labels) &&
    matchesLabels(rule, other.store.labels);
  if (rule.role === "follower" && !replicas.some(canTrade)) return 2;
  const leaderRule = rules.find(({ role }) => role === "leader");
  return leaderRule === undefined || matchesLabels(leaderRule, store.labels) ? 0 : 1;
}

/** Transfers the leadership if a voter that is ready has a better rank. Eviction outranks rules. */
function placeLeader(fit: RegionFit): OperatorPlan | null {
  const rank = (each: Replica) => (each.store.isEvicted === true ? 4 : leaderRank(fit, each));
  const leader = fit.replicas.find(({ store }) => store.id === fit.reported.leader);
  if (leader === undefined) return null;
  const better = voters(fit).filter((each) => ready(fit, each) && rank(each) < rank(leader));
  const heir = least(better, (each) => [rank(each), each.store.leaders, each.store.id]);
  return heir === null ? null : { type: "hand-over", peer: heir.peer.id };
}

function addMissing({ layout, replicas }: RegionFit, isVoter: boolean): OperatorPlan | null {
  for (const [storeId, rule] of layout) {
    const isMissing = replicas.every(({ store }) => store.id !== storeId);
    if (isMissing && isVoterRule(rule) === isVoter) return { type: "add", storeId };
  }
  return null;
}

function placeVoters(fit: RegionFit): OperatorPlan | null {
  const current = voters(fit);
  const wanted = peerCount(fit.rules.filter(isVoterRule));
  const incoming = learners(fit).filter(shouldVote);
  const caughtUp = incoming.filter((each) => ready(fit, each));
  const surplus = current.filter((each) => !shouldVote(each));
  const addition = addMissing(fit, true);
  if (current.length < wanted) {
    const next = least(caughtUp, ({ store }) => [closeness(store, current)]);
    if (addition !== null || next === null) return addition;
    const old = replicaBeside(next.store, surplus);
    if (old === undefined) return { type: "promote", peer: next.peer.id };
    return { type: "enter-joint", promote: next.peer.id, demote: old.peer.id };
  }
  if (addition !== null) return addition;
  if (incoming.length === 0) {
    return current.length - surplus.length < wanted ? null : dropVoter(fit, surplus);
  }
  // Healthy voters are swapped only when all new peers are ready. The swaps can then be ordered so
  // that no site has more voters than necessary in between.
  const outgoing = surplus.filter(
    (each) => caughtUp.length === incoming.length || !ready(fit, each),
  );
  const swaps = outgoing
    .flatMap((old) => caughtUp.map((next) => ({ old, next })))
    .filter(({ old, next }) => {
      return isSibling(old.store, next.store) || replicaBeside(next.store, current) === undefined;
    });
  const swap = least(swaps, ({ old, next }) => {
    const others = current.filter((each) => each !== old);
    const crowding = closeness(next.store, others) - closeness(old.store, others);
    return [Number(ready(fit, old)), crowding, Number(old.store.id === fit.reported.leader)];
  });
  if (swap === null) return null;
  return { type: "enter-joint", promote: swap.next.peer.id, demote: swap.old.peer.id };
}

/** Drops an unresponsive voter first, and a healthy one only while all others are healthy. */
function dropVoter(fit: RegionFit, surplus: readonly Replica[]): OperatorPlan | null {
  const current = voters(fit);
  const isHealthy = current.every((each) => ready(fit, each));
  const droppable = surplus.filter((each) => {
    return each.store.id !== fit.reported.leader && (isHealthy || !ready(fit, each));
  });
  const old = least(droppable, ({ store }) => [-closeness(store, current), store.id]);
  if (old === null) return null;
  return { type: old.rule === undefined ? "remove" : "demote", peer: old.peer.id };
}

function placeLearners(fit: RegionFit): OperatorPlan | null {
  const { layout, replicas, rules } = fit;
  const addition = addMissing(fit, false);
  if (addition !== null) return addition;
  // An old learner serves reads until its replacement has caught up.
  const isReplaced = ({ store }: Replica) =>
    rules.every((rule) => {
      if (isVoterRule(rule) || !matchesLabels(rule, store.labels)) return true;
      return [...layout.values()].filter((each) => each === rule).length === rule.count;
    });
  const isCatchingUp = replicas.some((each) => {
    return each.rule?.role === "learner" && each.store.isUp && !ready(fit, each);
  });
  const old = learners(fit).find((each) => {
    if (each.rule !== undefined || (each.store.isLeaving && !isReplaced(each))) return false;
    return !isCatchingUp || !each.store.isUp;
  });
  return old === undefined ? null : { type: "remove", peer: old.peer.id };
}
