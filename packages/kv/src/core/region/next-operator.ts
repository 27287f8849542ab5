// PD's scheduling decision: the next operator for a region's leader. The goals are the configured
// number of replicas, in separate failure domains, and balanced stores. Each operator is one small
// step, so a failure between steps leaves the region available, and the next check continues from
// there.
//
//   eviction        first of all, a leader on an evicted store transfers its leadership
//   too few peers   add a learner on another store ─► it catches up ─► promote it
//   too many        remove one, preferring a lost store, then an unresponsive peer, then the one
//                   closest to others, then the fullest store; never one that the quorum needs
//   a move          off a store that is leaving, short of space, or too close to others: add a learner
//                   ─► enter the joint state ─► a demoted leader transfers its leadership
//                   ─► leave the joint state ─► remove the old peer, now a learner
//
// A store whose sibling (placement/hosts.ts) has a voter can only take that voter's place.

import { type DiskSpace, spaceCost } from "../placement/disk-space.ts";
import { type HostedStore, isSibling, replicaBeside } from "../placement/hosts.ts";
import { isJoint, type PeerChange, staysVoter } from "./change-peers.ts";
import type { Peer, PeerId, Region, StoreId } from "./region.ts";
import type { RegionStats } from "./region-stats.ts";
import type { SmallSize } from "./small-size.ts";

export interface StorePlacement extends HostedStore {
  /** The store is responding and may be given peers. */
  readonly isUp: boolean;
  /** Its peers must move elsewhere, because it was down for too long or is being removed. */
  readonly isLeaving: boolean;
  /** It retains its peers but must lead no region (PD's evict-leader). */
  readonly isEvicted?: boolean;
  /** The number of peers on the store. To balance bytes, PD passes `peersLike` (placement/shares.ts). */
  readonly peers: number;
  readonly leaders: number;
  /** Balancing gives a store peers and leaders in proportion to these. The default is 1. */
  readonly regionWeight?: number;
  readonly leaderWeight?: number;
  /** The default is `ample`. */
  readonly space?: DiskSpace;
  /** Its location labels, widest first, such as zone, rack and host. */
  readonly place: readonly string[];
}

/** A replica on its way to another store. */
export interface Move {
  readonly from: StoreId;
  readonly to: StoreId;
}

/** Transfers leadership to another peer. */
interface TransferLeader {
  readonly type: "hand-over";
  readonly peer: PeerId;
}

/** An instruction from PD to a region's leader. */
export type Operator = PeerChange | TransferLeader;

/** An operator whose new peer has no ID yet. */
export type OperatorPlan =
  | Exclude<PeerChange, { type: "add" }>
  | { readonly type: "add"; readonly storeId: StoreId }
  | TransferLeader;

/** The Raft state that a leader reports with a replicated region. */
export interface Leading {
  /** The Raft term, or 0 without Raft. A report with a lower term comes from a deposed leader. */
  readonly term: number;
  /** The peers that have not caught up. */
  readonly pending: readonly PeerId[];
  /** Absent if the region is too large to merge, or has not been measured. */
  readonly size?: SmallSize | undefined;
  readonly stats?: RegionStats | undefined;
}

/** The state of a region in a standalone store. */
export const standaloneLeading: Leading = { term: 0, pending: [] };

export interface ReportedRegion {
  readonly region: Region;
  readonly leader: StoreId;
  /** The peers that have not caught up. */
  readonly pending: readonly PeerId[];
}

export interface PlacementRules {
  readonly replicas: number;
  /** Whether regions may move to balance the stores. */
  readonly mayBalance: boolean;
  readonly balances?: Balances;
}

/** What may move to balance the stores. */
export interface Balances {
  readonly peers: boolean;
  readonly leaders: boolean;
}

export const balancesAll: Balances = { peers: true, leaders: true };

/** The number of location labels that `closeness` weighs exactly. */
const levelsMax = 4;

interface PeerWithStore {
  readonly peer: Peer;
  readonly store: StorePlacement;
}

/** Returns null if the region needs no change, or must wait for one that is in progress. */
export function nextOperator(
  reported: ReportedRegion,
  stores: readonly StorePlacement[],
  { balances = balancesAll, mayBalance, replicas }: PlacementRules,
): OperatorPlan | null {
  const { pending, region } = reported;
  const placed = placedPeers(region, stores);
  const isEvicted = placed.some((each) => each.store.id === reported.leader && !mayLead(each));
  const eviction = isEvicted ? transferLeader(reported, placed.filter(mayLead)) : null;
  if (eviction !== null) return eviction;
  if (isJoint(region.peers)) return leaveJoint(reported, placed);
  const learner = region.peers.find(({ role }) => role === "learner");
  if (learner !== undefined) return settleLearner(reported, learner, { placed, replicas });
  const staying = placed.filter(({ store }) => !store.isLeaving);
  if (staying.length < replicas) {
    const free = freeStores(region, stores);
    // With too few hosts, the replicas that exist are still spread over their hosts' stores.
    const target =
      freestOf(onOtherHosts(free, staying), staying) ??
      betterStore(region, stores, staying, mayBalance && balances.peers);
    return target === null ? null : addTo(target);
  }
  const gone = firstToLeave(reported, placed);
  if (gone !== null) return remove(reported, gone, placed);
  const worst = worstPlaced(staying);
  if (worst === null) return null;
  if (staying.length > replicas) {
    const silent = staying.filter((each) => {
      return each.store.id !== reported.leader && !isReady(each, pending);
    });
    return remove(reported, (worstPlaced(silent) ?? worst).peer, placed);
  }
  const move = betterStore(region, stores, staying, mayBalance && balances.peers);
  if (move !== null) return addTo(move);
  if (!mayBalance) return null;
  return balances.leaders ? shareLeaders(reported, staying) : null;
}

/** Returns the region's peers that are on one of the stores. */
export function placedPeers(
  region: Region,
  stores: readonly StorePlacement[],
): readonly PeerWithStore[] {
  const storeOf = (peer: Peer) => stores.find(({ id }) => id === peer.storeId);
  return region.peers.flatMap((peer): PeerWithStore[] => {
    const store = storeOf(peer);
    return store === undefined ? [] : [{ peer, store }];
  });
}

/** Returns a move that evens out the stores, or spreads the voters further. */
export function balancingMove(region: Region, stores: readonly StorePlacement[]): Move | null {
  if (region.peers.some(({ role }) => role !== "voter")) return null;
  const staying = placedPeers(region, stores).filter(({ store }) => !store.isLeaving);
  const to = betterStore(region, stores, staying, true);
  const old = to && displacedBy(to, staying, true);
  return to && old && { from: old.store.id, to: to.id };
}

/**
 * Returns a store to which a peer should move: to relieve a disk, to leave a host that has two, or for
 * balance if that may be.
 */
function betterStore(
  region: Region,
  stores: readonly StorePlacement[],
  staying: readonly PeerWithStore[],
  mayBalance: boolean,
): StorePlacement | null {
  const isShort = ({ store }: PeerWithStore) => spaceCost(store.space, false) > 0;
  const isDoubled = ({ store }: PeerWithStore) => replicaBeside(store, staying) !== undefined;
  if (!mayBalance && !staying.some(isShort) && !staying.some(isDoubled)) return null;
  const better = freeStores(region, stores).filter((store) => {
    const old = displacedBy(store, staying, true);
    if (old === null) return false;
    return mayBalance || isShort(old) || (isDoubled(old) && !isSibling(store, old.store));
  });
  return freestOf(better, staying);
}

const mayLead = ({ store }: PeerWithStore): boolean => store.isEvicted !== true;

const addTo = ({ id }: StorePlacement): OperatorPlan => ({ type: "add", storeId: id });

/** Never rolls back: whenever the joint state has a quorum, the new voters alone have one. */
export function leaveJoint(
  reported: ReportedRegion,
  placed: readonly PeerWithStore[],
): OperatorPlan | null {
  const leader = reported.region.peers.find(({ storeId }) => storeId === reported.leader);
  if (leader?.role !== "demoting-voter") return { type: "leave-joint" };
  // An evicted leader is better than an endless joint state, in which no peer could be repaired.
  return transferLeader(reported, placed.filter(mayLead)) ?? transferLeader(reported, placed);
}

/**
 * A new learner cannot be told from a demoted voter, and need not be: it is promoted if that
 * improves the region, and removed otherwise.
 */
function settleLearner(
  reported: ReportedRegion,
  learner: Peer,
  { placed, replicas }: { readonly placed: readonly PeerWithStore[]; readonly replicas: number },
): OperatorPlan | null {
  const { pending, region } = reported;
  const removal = { type: "remove", peer: learner.id } as const;
  const home = placed.find(({ peer }) => peer === learner)?.store;
  // Another store can catch up sooner.
  if (home === undefined || home.isLeaving || !home.isUp) return removal;
  const hasData = !pending.includes(learner.id);
  if (home.space === "full" && !hasData) return removal;
  const voterCount = region.peers.filter(staysVoter).length;
  const voters = placed.filter(({ peer }) => staysVoter(peer));
  const beside = voters.filter(({ store }) => isSibling(home, store));
  if (voterCount < replicas && beside.length === 0) {
    return hasData ? { type: "promote", peer: learner.id } : null;
  }
  const leaving =
    beside.length === 0
      ? firstToLeave(reported, placed)
      : beside.find(({ store }) => store.isLeaving)?.peer;
  // Score the store as it was before it got the learner.
  const old =
    leaving ?? displacedBy({ ...home, peers: home.peers - 1 }, voters, false)?.peer ?? null;
  if (old === null) return removal;
  return hasData ? { type: "enter-joint", promote: learner.id, demote: old.id } : null;
}

/** Picks a voter on a leaving store: an unresponsive one first, then the closest to other peers. */
function firstToLeave(
  { pending, region }: ReportedRegion,
  placed: readonly PeerWithStore[],
): Peer | null {
  const unknown = region.peers.find((peer) => placed.every((each) => each.peer !== peer));
  if (unknown !== undefined && staysVoter(unknown)) return unknown;
  const leaving = placed.filter(({ peer, store }) => store.isLeaving && staysVoter(peer));
  const rank = (each: PeerWithStore) => [
    Number(isReady(each, pending)),
    -closeness(each.store, placed),
  ];
  return least(leaving, rank)?.peer ?? null;
}

/** Returns the voter that would be better placed on this store. `isNew` means that it has no copy. */
function displacedBy(
  store: StorePlacement,
  voters: readonly PeerWithStore[],
  isNew: boolean,
): PeerWithStore | null {
  const beside = voters.filter((each) => isSibling(store, each.store));
  const rivals = beside.length > 0 ? beside : voters;
  const worse = rivals.filter((each) => isBetter(store, each, voters, isNew));
  return least(worse, (each) => {
    const near = closeness(each.store, voters) + closeness(store, [each]);
    return [
      -near,
      -spaceCost(each.store.space, false),
      -regionScore(each.store, true),
      each.store.id,
    ];
  });
}

/** Returns null if no candidate can lead now. */
function transferLeader(
  { leader, pending }: ReportedRegion,
  candidates: readonly PeerWithStore[],
): TransferLeader | null {
  const able = candidates.filter((each) => {
    return each.store.id !== leader && staysVoter(each.peer) && isReady(each, pending);
  });
  const heir = least(able, ({ store }) => [Number(store.isLeaving), store.leaders]);
  return heir === null ? null : { type: "hand-over", peer: heir.peer.id };
}

/** A leader transfers its leadership first. Returns null while the quorum needs this peer. */
function remove(
  reported: ReportedRegion,
  peer: Peer,
  placed: readonly PeerWithStore[],
): OperatorPlan | null {
  const { leader, pending, region } = reported;
  const ready = placed.filter((each) => isReady(each, pending));
  const others = ready.filter((each) => each.peer !== peer);
  const isNeeded = others.length < ready.length && 2 * others.length <= region.peers.length - 1;
  if (isNeeded) return null;
  if (peer.storeId !== leader) return { type: "remove", peer: peer.id };
  const heirs = others.filter(({ store }) => !store.isLeaving);
  return transferLeader(reported, heirs.filter(mayLead));
}

export function isReady({ peer, store }: PeerWithStore, pending: readonly PeerId[]): boolean {
  return store.isUp && !pending.includes(peer.id);
}

/** Returns the stores that could take a new peer of the region. */
function freeStores(region: Region, stores: readonly StorePlacement[]): readonly StorePlacement[] {
  return stores.filter(({ id, isLeaving, isUp, space }) => {
    if (!isUp || isLeaving || space === "full") return false;
    return region.peers.every(({ storeId }) => storeId !== id);
  });
}

function onOtherHosts(
  stores: readonly StorePlacement[],
  staying: readonly PeerWithStore[],
): readonly StorePlacement[] {
  return stores.filter((store) => replicaBeside(store, staying) === undefined);
}

function freestOf(
  free: readonly StorePlacement[],
  staying: readonly PeerWithStore[],
): StorePlacement | null {
  return least(free, (store) => {
    const { id, space } = store;
    return [closeness(store, staying), spaceCost(space, true), regionScore(store, false), id];
  });
}

function worstPlaced(staying: readonly PeerWithStore[]): PeerWithStore | null {
  return least(staying, ({ store }) => {
    const { id, space } = store;
    return [-closeness(store, staying), -spaceCost(space, false), -regionScore(store, true), id];
  });
}

/**
 * Returns whether moving the peer there is better: for isolation first, then for disk space, then
 * for balance. A store that is low on space is never better.
 */
function isBetter(
  there: StorePlacement,
  { peer, store }: PeerWithStore,
  staying: readonly PeerWithStore[],
  isNew: boolean,
): boolean {
  const others = staying.filter((each) => each.peer !== peer);
  const change = closeness(there, others) - closeness(store, others);
  if (change !== 0) return change < 0 && spaceCost(there.space, false) === 0;
  const space = spaceCost(there.space, isNew) - spaceCost(store.space, false);
  return space < 0 || (space === 0 && regionScore(there, false) < regionScore(store, true));
}

/** A weight of 0 counts as this one. */
export const weightMin = 0.001;

/**
 * Scores a store's share halfway between having one region and not having it. The score is the same
 * before and after a move, so no move is followed by its reverse.
 */
function scoreOf(count: number, hasRegion: boolean, weight = 1): number {
  return (count + (hasRegion ? -0.5 : 0.5)) / Math.max(weight, weightMin);
}

export function regionScore({ peers, regionWeight }: StorePlacement, hasPeer: boolean): number {
  return scoreOf(peers, hasPeer, regionWeight);
}

export function leaderScore({ leaders, leaderWeight }: StorePlacement, leads: boolean): number {
  return scoreOf(leaders, leads, leaderWeight);
}

export function shareLeaders(
  { leader, pending }: ReportedRegion,
  staying: readonly PeerWithStore[],
): TransferLeader | null {
  const now = staying.find(({ store }) => store.id === leader);
  const ready = staying.filter((each) => mayLead(each) && isReady(each, pending));
  const next = least(ready, ({ store }) => [leaderScore(store, false), store.id]);
  if (now === undefined || next === null) return null;
  if (leaderScore(next.store, false) >= leaderScore(now.store, true)) return null;
  return { type: "hand-over", peer: next.peer.id };
}

/**
 * Scores how close a store is to the other peers' stores, by the location labels that they share.
 * Siblings are closest, whatever their labels.
 */
export function closeness(own: StorePlacement, staying: readonly PeerWithStore[]): number {
  const { id, place } = own;
  let sum = 0;
  for (const { store } of staying) {
    if (store.id === id) continue;
    if (isSibling(own, store)) sum += 100 ** (levelsMax + 1);
    const apart = place.findIndex((name, at) => name !== store.place[at]);
    const shared = apart < 0 ? place.length : apart;
    // A shared zone outweighs any number of shared racks or hosts, because losing a zone that has a
    // majority of the voters stops the region.
    for (let level = 0; level < shared; level += 1) sum += 100 ** (levelsMax - level);
  }
  return sum;
}

/** Returns the item with the lowest rank. Ranks are compared lexicographically. */
export function least<Item>(
  items: readonly Item[],
  rank: (item: Item) => readonly number[],
): Item | null {
  let best: { readonly item: Item; readonly by: readonly number[] } | null = null;
  for (const item of items) {
    const by = rank(item);
    if (best === null || ranksLower(by, best.by)) best = { item, by };
  }
  return best?.item ?? null;
}

function ranksLower(one: readonly number[], other: readonly number[]): boolean {
  const differs = one.findIndex((value, at) => value !== other[at]);
  return differs >= 0 && (one[differs] ?? 0) < (other[differs] ?? 0);
}
