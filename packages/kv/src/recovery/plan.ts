// Decides how the surviving stores can serve all keys again (ADR 0037). It is pure and has no
// memory: PD runs the steps, collects new reports and plans again, until no step is left.
//
//   1. A region whose survivors are a quorum is live, and is left to Raft.
//   2. Of every other region, the replica with the newest log applies all of it.
//   3. Each key outside the live regions goes to the newest replica that has it, and becomes part
//      of a new region with that one voter. Keys that no replica has become an empty region.
//   4. Replicas that have no keys left are destroyed.

import {
  isBeforeEnd,
  isLaterEpoch,
  type Peer,
  type PeerRole,
  peerOnStore,
  type Region,
  type StoreId,
} from "../core/index.ts";
import { lowerBound } from "../pd/etcd/key-range.ts";
import type { ReplicaState, StoreState } from "../store/replicas/forced-recovery.ts";

export type KeyRange = Pick<Region, "startKey" | "endKey">;

export interface Replica extends ReplicaState {
  readonly storeId: StoreId;
}

/** A range of keys and the replica that has their newest data, or null if none has any. */
export interface Piece extends KeyRange {
  readonly replica: Replica | null;
}

export type Step =
  | { readonly type: "apply-log"; readonly storeId: StoreId; readonly replica: Region }
  /** Destroys the replica, if there is one, and creates a region for each range. */
  | {
      readonly type: "replace";
      readonly storeId: StoreId;
      readonly replica: Region | null;
      readonly ranges: readonly KeyRange[];
    };

export interface Plan {
  /** The ranges that no live region has, in key order. They may have lost writes. */
  readonly damaged: readonly Piece[];
  /** What can be done now. Other damaged ranges wait for these steps, or for Raft. */
  readonly steps: readonly Step[];
}

/** The conf version in the tombstone of a region that no longer exists. */
const goneConfVersion = Number.MAX_SAFE_INTEGER;

/** A store that is not in `survivors` counts as lost. */
export function planRecovery(survivors: ReadonlyMap<StoreId, StoreState>): Plan {
  const all = replicasOf(survivors);
  const regions = [...groupBy(all, ({ region }) => region.id).values()];
  const byLiveness = groupBy(regions, (replicas) => canElect(replicas, survivors, all));
  const live = byLiveness.get(true) ?? [];
  const broken = byLiveness.get(false) ?? [];
  const serving = new Set(live.map(newestOf));
  const candidates = broken.flat().sort(byNewestData);
  const pieces = divide([...serving, ...candidates]);
  const damaged = pieces.filter(({ replica }) => replica === null || !serving.has(replica));
  const isNeeded = ({ region }: Replica) => intersectsAny(damaged, region);

  // A log may hold a split or a merge, so no range is assigned before all logs are applied.
  const unapplied = broken
    .flatMap((replicas) => replicas.toSorted(byNewestLog).slice(0, 1))
    .filter((replica) => replica.hasUnapplied && isNeeded(replica));
  if (unapplied.length > 0) {
    const steps = unapplied.map(({ region, storeId }): Step => {
      return { type: "apply-log", storeId, replica: region };
    });
    return { damaged, steps };
  }

  // A lagging replica of a live region may yet apply a split, and so produce a newer replica.
  const lagging = live.flatMap((replicas) => {
    const { version } = newestOf(replicas).region.epoch;
    return replicas.filter(({ region }) => region.epoch.version < version);
  });
  const mustWait = (range: KeyRange) => lagging.some(({ region }) => intersects(region, range));
  const owned = groupBy(damaged, ({ replica }) => replica);
  const steps: Step[] = [];
  for (const replica of candidates) {
    const ranges = (owned.get(replica) ?? []).map(({ startKey, endKey }) => ({ startKey, endKey }));
    // A replica is destroyed only after its keys are served again, in case that store fails too.
    const isBlocked = ranges.length === 0 ? isNeeded(replica) : ranges.some(mustWait);
    if (isBlocked || replica.isPinned) continue;
    steps.push({ type: "replace", storeId: replica.storeId, replica: replica.region, ranges });
  }
  const storeIds = [...survivors.keys()].sort((a, b) => a - b);
  for (const [at, { startKey, endKey }] of (owned.get(null) ?? []).entries()) {
    const storeId = storeIds[at % storeIds.length];
    if (storeId === undefined || mustWait({ startKey, endKey })) continue;
    steps.push({ type: "replace", storeId, replica: null, ranges: [{ startKey, endKey }] });
  }
  return { damaged, steps };
}

/** Divides all keys among the newest replicas, whether or not their regions are live. */
export function newestPieces(stores: ReadonlyMap<StoreId, StoreState>): readonly Piece[] {
  return divide(replicasOf(stores).sort(byNewestData));
}

/** During joint consensus, both the old and the new voters need a majority. */
export function hasQuorum({ peers }: Region, isAvailable: (peer: Peer) => boolean): boolean {
  return (["incoming-voter", "demoting-voter"] satisfies PeerRole[]).every((jointRole) => {
    const voters = peers.filter(({ role }) => role === "voter" || role === jointRole);
    return 2 * voters.filter(isAvailable).length > voters.length;
  });
}

function groupBy<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    group.push(item);
  }
  return groups;
}

function replicasOf(stores: ReadonlyMap<StoreId, StoreState>): Replica[] {
  return [...stores]
    .sort(([a], [b]) => a - b)
    .flatMap(([storeId, { replicas }]) => replicas.map((replica) => ({ ...replica, storeId })));
}

/** Returns whether Raft can elect a leader among the replicas of one region. */
function canElect(
  replicas: readonly Replica[],
  survivors: ReadonlyMap<StoreId, StoreState>,
  all: readonly Replica[],
): boolean {
  const { isFrozen, region } = newestOf(replicas);
  const leftAt = (storeId: StoreId) => survivors.get(storeId)?.tombstones.get(region.id) ?? 0;
  if ([...survivors.keys()].some((storeId) => leftAt(storeId) === goneConfVersion)) return false;
  const hasTakenOver = (other: Replica) =>
    other.region.epoch.version > region.epoch.version && intersects(other.region, region);
  if (isFrozen && all.some(hasTakenOver)) return false;
  // A store without a replica creates one and votes, unless it has left the region since.
  const isAvailable = ({ storeId }: Peer) =>
    survivors.has(storeId) && leftAt(storeId) <= region.epoch.confVersion;
  const mayCampaign = ({ storeId }: Replica) =>
    (peerOnStore(region, storeId)?.role ?? "learner") !== "learner";
  return hasQuorum(region, isAvailable) && replicas.some(mayCampaign);
}

function newestOf(replicas: readonly Replica[]): Replica {
  return replicas.reduce((a, b) => (isLaterEpoch(b.region.epoch, a.region.epoch) ? b : a));
}

/** Raft's order: the log that has every committed entry that any of the others has. */
function byNewestLog(a: Replica, b: Replica): number {
  return b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;
}

/** The version of the region that has a key only increases. */
function byNewestData(a: Replica, b: Replica): number {
  const [first, second] = [a.region.epoch, b.region.epoch];
  return (
    second.version - first.version || byNewestLog(a, b) || second.confVersion - first.confVersion
  );
}

function intersects(a: KeyRange, b: KeyRange): boolean {
  return isBeforeEnd(a.startKey, b.endKey) && isBeforeEnd(b.startKey, a.endKey);
}

/** `ranges` must be in key order and must not overlap. */
function intersectsAny(ranges: readonly KeyRange[], range: KeyRange): boolean {
  const first = ranges[lowerBound(ranges, ({ endKey }) => !isBeforeEnd(range.startKey, endKey))];
  return first !== undefined && intersects(first, range);
}

/** Gives each key to the first replica that has it. The pieces cover all keys, in order. */
function divide(replicas: readonly Replica[]): readonly Piece[] {
  // Hexadecimal keys sort as the bytes do.
  const nameOf = (key: Uint8Array) => Buffer.from(key).toString("hex");
  const names = new Set([""]);
  for (const { region } of replicas) {
    names.add(nameOf(region.startKey));
    if (region.endKey !== null) names.add(nameOf(region.endKey));
  }
  const starts = [...names].sort();
  const positions = new Map(starts.map((name, at) => [name, at]));
  const positionOf = (key: Uint8Array | null) =>
    (key === null ? undefined : positions.get(nameOf(key))) ?? starts.length;
  const owners = starts.map((): Replica | null => null);
  for (const replica of replicas) {
    const end = positionOf(replica.region.endKey);
    for (let at = positionOf(replica.region.startKey); at < end; at++) owners[at] ??= replica;
  }
  const firsts = starts.flatMap((name, at) => {
    const replica = owners[at] ?? null;
    return at > 0 && owners[at - 1] === replica
      ? []
      : { startKey: Buffer.from(name, "hex"), replica };
  });
  return firsts.map((first, at) => ({ ...first, endKey: firsts[at + 1]?.startKey ?? null }));
}
