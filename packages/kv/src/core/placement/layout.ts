// Chooses the stores on which a region's rules are best met. A store and its siblings (hosts.ts) hold
// at most one peer, so rules compete for stores, and the choice is an assignment problem. It is solved
// as a flow:
//
//   source ─► rule ─► the rule's locations ─► store ─► its host ─► the locations of all voters ─► sink
//
// Each further peer in one location costs more. The goals, most important first:
//
//   1. as many peers as the rules ask for: the leader, then other voters, then learners
//   2. level by level, widest first: each rule's peers spread over its location labels, and all
//      voters spread over zones, racks and hosts, whichever rules they belong to
//   3. stores with disk space; then no data copied; then responding stores; then emptier stores;
//      then no role changed

import { staysVoter } from "../region/change-peers.ts";
import { regionScore, type StorePlacement } from "../region/next-operator.ts";
import type { Peer, StoreId } from "../region/region.ts";
import { spaceCost } from "./disk-space.ts";
import { isSibling } from "./hosts.ts";
import { type Arc, minCostFlow } from "./min-cost-flow.ts";
import {
  defaultLocationLabels,
  isVoterRule,
  type Labels,
  matchesLabels,
  type PlacementRule,
  peerCount,
} from "./rule.ts";

export interface LabeledStore extends StorePlacement {
  readonly labels: Labels;
  /** The thread that serves the store's requests has time to spare. */
  readonly hasIdleThread?: boolean;
  /** The store's machine has no core to spare. */
  readonly hasBusyHost?: boolean;
}

/** The rule that each chosen store serves. */
export type Layout = ReadonlyMap<StoreId, PlacementRule>;

export interface LayoutInput {
  readonly rules: readonly PlacementRule[];
  readonly stores: readonly LabeledStore[];
  readonly peers: readonly Peer[];
  /** Whether an emptier store is worth copying the data. */
  readonly mayBalance: boolean;
}

/** The weight of a goal exceeds any sum of the costs of the goals below it. */
const weight = (rank: number): bigint => 1n << BigInt(32 * rank);
const ranks = { storeId: 0, change: 1, load: 2, down: 3, copy: 4, voters: 35, rule: 36, role: 37 };
/** Disk space shares its rank with copying, and outweighs the copies of all peers. */
const spaceSteps = 1024;
/** Scores are rounded to this fraction, and capped so that their sum stays below the next rank. */
const loadSteps = 32;
const loadMax = 2 ** 27;

/** If the stores cannot satisfy a rule, the layout has fewer stores for it than its count. */
export function bestLayout(input: LayoutInput): Layout {
  if (input.rules.every(isVoterRule)) return solve(input, defaultLocationLabels);
  // The flow cannot tell voters from learners after the store. So the learners' stores are chosen
  // first, and the voters are then spread over the others.
  const learners = new Map([...solve(input, [])].filter(([, rule]) => !isVoterRule(rule)));
  const rules = input.rules.filter(isVoterRule);
  const taken = input.stores.filter(({ id }) => learners.has(id));
  const stores = input.stores.filter((store) => {
    return taken.every((each) => each !== store && !isSibling(each, store));
  });
  return new Map([...solve({ ...input, rules, stores }, defaultLocationLabels), ...learners]);
}

function solve(input: LayoutInput, sharedLabels: readonly string[]): Layout {
  const { peers, rules, stores } = input;
  const arcs: Arc[] = [];
  const choices = new Map<Arc, readonly [StoreId, PlacementRule]>();
  const linked = new Set<string>();
  /** Links two nodes once, with `width` arcs that cost 0, `step`, 2 × `step` and so on. */
  const link = (from: string, to: string, width: number, step: bigint): void => {
    if (linked.has(`${from}\n${to}`)) return;
    linked.add(`${from}\n${to}`);
    for (let at = 0; at < width; at += 1) arcs.push({ from, to, cost: BigInt(at) * step });
  };
  for (const [at, rule] of rules.entries()) {
    const priority = { leader: 0n, voter: 1n, follower: 2n, learner: 3n }[rule.role];
    for (let peer = 0; peer < rule.count; peer += 1) {
      arcs.push({ from: "source", to: `rule ${at}`, cost: priority * weight(ranks.role) });
    }
    for (const store of stores) {
      const peer = peers.find(({ storeId }) => storeId === store.id);
      if (!canServe(store, rule, peer)) continue;
      let node = `rule ${at}`;
      for (const [level, label] of rule.locationLabels.entries()) {
        const location = `${node}\t${store.labels.get(label) ?? ""}`;
        const width = label === rule.isolationLevel ? 1 : rule.count;
        link(node, location, width, weight(ranks.rule - 2 * level));
        node = location;
      }
      const cost = storeCost(store, rule, peer, input.mayBalance);
      const arc = { from: node, to: `store ${store.id}`, cost };
      arcs.push(arc);
      choices.set(arc, [store.id, rule]);
    }
  }
  for (const store of stores) {
    let node = "sink";
    for (const [level, label] of sharedLabels.entries()) {
      const value = store.labels.get(label);
      if (value === undefined) continue;
      const location = `${node}\t${level} ${value}`;
      link(location, node, peerCount(rules), weight(ranks.voters - 2 * level));
      node = location;
    }
    if (stores.some((each) => isSibling(each, store))) {
      link(`store ${store.id}`, `host ${store.host}`, 1, 0n);
      link(`host ${store.host}`, `peer of ${store.host}`, 1, 0n);
      link(`peer of ${store.host}`, node, 1, 0n);
    } else link(`store ${store.id}`, node, 1, 0n);
  }
  const used = minCostFlow(arcs, "source", "sink");
  return new Map([...choices].filter(([arc]) => used.has(arc)).map(([, choice]) => choice));
}

/** A store that is briefly down retains its peer, but gets no new peer and no vote. */
function canServe(store: LabeledStore, rule: PlacementRule, peer: Peer | undefined): boolean {
  if (store.isLeaving || !matchesLabels(rule, store.labels)) return false;
  if (store.space === "full" && peer === undefined) return false;
  return store.isUp || (peer !== undefined && (staysVoter(peer) || !isVoterRule(rule)));
}

function storeCost(
  store: LabeledStore,
  rule: PlacementRule,
  peer: Peer | undefined,
  mayBalance: boolean,
): bigint {
  const isNew = peer === undefined;
  const change = isNew ? 3 : Number(staysVoter(peer) !== isVoterRule(rule));
  const load = Math.min(Math.round(loadSteps * Math.max(0, regionScore(store, !isNew))), loadMax);
  return (
    BigInt(spaceCost(store.space, isNew) * spaceSteps) * weight(ranks.copy) +
    BigInt(isNew && !mayBalance) * weight(ranks.copy) +
    BigInt(!store.isUp) * weight(ranks.down) +
    BigInt(load) * weight(ranks.load) +
    BigInt(change) * weight(ranks.change) +
    BigInt(store.id) * weight(ranks.storeId)
  );
}
