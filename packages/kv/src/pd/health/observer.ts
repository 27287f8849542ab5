// Summarizes what PD has in memory for the health checks.

import type { Clock } from "@sampan/env";
import { restoreMarksOf, type Timestamp } from "../../core/index.ts";
import type {
  ClusterState,
  GcState,
  LaggingRegion,
  MemberState,
  StoreState,
} from "../../health/cluster-state.ts";
import { isSlowScore } from "../../multiraft/slow-score.ts";
import type { ClockVotes } from "../clock-votes.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { Collector } from "../gc/collector.ts";
import type { GcLimit } from "../gc/gc-limit.ts";
import type { RegionsApiDeps } from "../http/regions-api.ts";
import type { PdMembers } from "../pd-members.ts";
import { silentMs } from "../schedule/scheduler.ts";
import type { StoreMessage } from "../stores.ts";
import { emptyLogRestore, type LogBackupDeps, logBackupStates } from "./log-backups.ts";
import { RegionHealth } from "./region-health.ts";

export interface ObserverDeps extends LogBackupDeps, RegionsApiDeps {
  readonly nowMs: () => number;
  readonly collector: Pick<Collector, "status">;
  readonly facts: ClusterFacts;
  readonly gcLimit: GcLimit;
  readonly votes: ClockVotes;
  readonly members: () => PdMembers;
}

/** This is longer than a restart or an election takes. */
const downMsMin = 20_000;

export function createObserver(
  clock: Clock,
  deps: ObserverDeps,
): () => Promise<Omit<ClusterState, "mutes">> {
  const regionHealth = new RegionHealth(clock, deps.regions);
  const { nowMs, safePoints } = deps;
  let seen: { readonly safePoint: Timestamp; readonly atMs: number } | null = null;

  function gcState(): GcState {
    const { gc } = safePoints;
    if (seen?.safePoint !== gc) seen = { safePoint: gc, atMs: clock.monotonic() };
    const { holders, lifeTimeMs, pause, safePointMs, summary } = deps.collector.status();
    return {
      safePointMs: safePointMs ?? 0,
      unchangedMs: Math.round(clock.monotonic() - seen.atMs),
      holders,
      lagging: laggingRegion(),
      collector: { lifeTimeMs, pause, summary },
    };
  }

  function laggingRegion(): LaggingRegion | null {
    const limit = deps.gcLimit.current;
    if (limit === null || limit.safeTs >= safePoints.txn || !deps.regions.isBootstrapped)
      return null;
    const { id } = deps.regions.byKey(limit.laggingKey);
    return { id, unchangedMs: Math.round(limit.atMs - limit.advancedAtMs) };
  }

  return async () => {
    const present = deps.stores.all().filter(({ id }) => !deps.stores.hasLeft(id));
    const stores = present.map((store) => storeState(deps, store));
    const members = memberStates(deps.members(), Math.round(clock.now() - nowMs()));
    const [mark] = restoreMarksOf(safePoints.barriers().map(({ id }) => id));
    return {
      nowMs: nowMs(),
      members,
      stores,
      regions: await regionHealth.summary(deps.rules.current, stores),
      gc: gcState(),
      logBackups: logBackupStates(deps),
      emptyLogRestore: emptyLogRestore(deps),
      unfinishedRestore: mark?.backupId ?? null,
      strayKeys: deps.facts.strayMode,
    };
  };
}

function memberStates(
  { absent, all, leader, slowScoreOf }: PdMembers,
  leaderSkewMs: number,
): MemberState[] {
  return all.map(({ clientUrls, memberId, name }) => ({
    name,
    url: clientUrls?.[0] ?? "",
    isLeader: memberId === leader?.memberId,
    skewMs: memberId === leader?.memberId ? leaderSkewMs : null,
    isDown: absent.has(name),
    isSlow: isSlowScore(slowScoreOf?.(memberId) ?? 0),
  }));
}

function storeState(
  { isStandalone, regions, scheduler, stores, votes }: ObserverDeps,
  store: StoreMessage,
): StoreState {
  const id = Number(store.id);
  const silenceMs = isStandalone() ? 0 : Math.round(scheduler.silenceMs(id));
  const disk = stores.diskOf(store.id);
  const own = regions.onStore(id);
  return {
    id,
    address: store.address ?? "",
    downMs: silenceMs < downMsMin ? null : silenceMs,
    isLeaving: stores.isLeaving(id),
    totals: { regions: own.regions.size, leaders: own.leaders.size, bytes: own.regionBytes },
    isEvicted: stores.evicted().includes(store.id),
    isSlow: isSlowScore(stores.slowScoreOf(store.id)),
    isOverloaded: disk?.isBusy ?? false,
    catchingUpMs: Number(disk?.catchingUpMs ?? 0n),
    hasFailedTask: disk?.hasFailedTask ?? false,
    isCutFromPd: stores
      .witnessesOfCut(store.id)
      .some((witness) => scheduler.silenceMs(Number(witness)) < silentMs),
    skewMs: votes.skewMsOf(store.id),
    disk: disk && {
      capacity: Number(disk.capacity),
      available: Number(disk.available),
      isFull: disk.isFull === true,
    },
  };
}
