// Describes the stores to the planners, from their records, heartbeats and settings.

import {
  type DiskSpace,
  defaultLocationLabels,
  diskSpaceOf,
  hostOf,
  type LabeledStore,
  type StoreId,
} from "../../core/index.ts";
import { isHungScore, isSlowScore } from "../../multiraft/slow-score.ts";
import type { Regions } from "../regions.ts";
import { evictLeader, type Settings } from "../settings/settings.ts";
import type { StoreMessage, Stores } from "../stores.ts";

export interface StoreStateDeps {
  readonly settings: Settings;
  readonly regions: Regions;
  readonly stores: Stores;
  readonly silenceMs: (store: StoreId) => number;
}

/**
 * A store that misses heartbeats for this long is disconnected and gets no new peers or leaders.
 */
export const silentMs = 7_000;

export function storeStates(deps: StoreStateDeps): readonly LabeledStore[] {
  const { regions, settings, silenceMs, stores } = deps;
  const present = stores.all().filter(({ id }) => !stores.hasLeft(id));
  const evicted = settings.pauseOf(evictLeader) === null ? stores.evicted() : [];
  const spaceOf = diskSpaces(deps, present);
  return present.map((store) => {
    const id = Number(store.id);
    const labels = new Map(store.labels?.map(({ key = "", value = "" }) => [key, value]));
    const own = regions.onStore(id);
    const silence = silenceMs(id);
    const slowScore = stores.slowScoreOf(store.id);
    // A slow store moves its own leaders, if others are faster. PD only gives it none back.
    const isAvoided = own.leaders.size === 0 && isSlowScore(slowScore);
    const space = spaceOf(store);
    const { leaderWeight, regionWeight } = settings.ofStore(id);
    const { hasBusyHost = false, hasIdleThread = false } = stores.diskOf(store.id) ?? {};
    return {
      id,
      peers: own.regions.size,
      leaders: own.leaders.size,
      isUp: silence < silentMs && !isHungScore(slowScore),
      isLeaving: stores.isLeaving(id) || silence >= settings.get("max-store-down-time"),
      isEvicted: evicted.includes(store.id) || isAvoided || space === "full",
      space,
      leaderWeight,
      regionWeight,
      host: hostOf(id, store.labels),
      place: defaultLocationLabels.flatMap((name) => labels.get(name) ?? []),
      labels,
      hasIdleThread,
      hasBusyHost,
    };
  });
}

/** A store that reports no disk, or no longer responds, counts as having ample space. */
function diskSpaces(
  { settings, silenceMs, stores }: StoreStateDeps,
  present: readonly StoreMessage[],
): (store: StoreMessage) => DiskSpace {
  const fillOf = ({ id }: StoreMessage) => {
    const disk = silenceMs(Number(id)) < silentMs ? stores.diskOf(id) : null;
    if (disk === null) return null;
    return {
      used: 1 - Number(disk.available) / Number(disk.capacity),
      isFull: disk.isFull === true,
    };
  };
  const staying = present.filter(({ id }) => !stores.isLeaving(Number(id)));
  const leastUsed = Math.min(...staying.map((store) => fillOf(store)?.used ?? 1));
  const ratios = { high: settings.get("high-space-ratio"), low: settings.get("low-space-ratio") };
  return (store) => {
    const fill = fillOf(store);
    return fill === null ? "ample" : diskSpaceOf(fill, leastUsed, ratios);
  };
}

export function canCatchUp(stores: readonly LabeledStore[], store: StoreId): boolean {
  return stores.some(({ id, isUp, space }) => id === store && isUp && space !== "full");
}
