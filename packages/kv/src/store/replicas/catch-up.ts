// Finds out when a restarted store has caught up. Until then its replicas do not help their regions
// to commit, so restarting another store would stall them.

import { type Env, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { peerOnStore, type Region, type RegionId } from "../../core/index.ts";
import type { Replicas } from "./replicas.ts";

/** Each check wakes a hibernating region on all its stores. */
const checksAtOnceMax = 256;
const retryMs = 200;
const warningIntervalMs = 60_000;
const loggedRegionsMax = 10;
/** After a snapshot, the peers of regions that had split off are created by their leaders' heartbeats. */
const heartbeatsMs = 1_000;

/**
 * Resolves once every region on the store has applied what its leader had committed at some time
 * after this call, or when the signal is aborted. That includes the regions that split off while the
 * store was down. A region without a quorum delays it, and so does a full disk.
 */
export async function untilCaughtUp(
  env: Env,
  replicas: Replicas,
  signal: AbortSignal,
): Promise<void> {
  const checked = new Set<RegionId>();
  const hasChanged = ({ epoch, id }: Region) =>
    replicas.regionOf(id)?.epoch.version !== epoch.version;
  while (!signal.aborted) {
    const regions = regionsOf(replicas).filter(({ id }) => !checked.has(id));
    if (regions.length === 0) return;
    for (const { id } of regions) checked.add(id);
    await readAll(env, replicas, regions, signal);
    if (regions.some(hasChanged)) await sleepUnlessAborted(env.clock, heartbeatsMs, signal);
  }
}

/** Leaves out the learners that await their first snapshot, because PD may keep adding more. */
function regionsOf(replicas: Replicas): readonly Region[] {
  const uninitialized = replicas.groups
    .filter(({ id }) => replicas.held.byId(id) === null)
    .flatMap(({ id }) => replicas.regionOf(id) ?? [])
    .filter((region) => peerOnStore(region, replicas.storeId)?.role !== "learner");
  return [...replicas.held.all, ...uninitialized];
}

async function readAll(
  { clock, log }: Env,
  replicas: Replicas,
  regions: readonly Region[],
  signal: AbortSignal,
): Promise<void> {
  const lagging = [...regions];
  const check = async (region: Region): Promise<boolean> => {
    try {
      const isHere = (replicas.held.byId(region.id) ?? replicas.group(region.id)) !== null;
      if (isHere) await replicas.read(region);
      return true;
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      lagging.push(region);
      return false;
    }
  };
  let warnedMs = clock.monotonic();
  while (lagging.length > 0 && !signal.aborted) {
    const passed = await Promise.all(lagging.splice(0, checksAtOnceMax).map(check));
    if (!passed.includes(false)) continue;
    if (clock.monotonic() - warnedMs >= warningIntervalMs) {
      warnedMs = clock.monotonic();
      const ids = lagging.slice(-loggedRegionsMax).map(({ id }) => id);
      log.warn("regions have not caught up: they may need a quorum, a snapshot or disk space", {
        count: lagging.length,
        regions: ids.join(","),
      });
    }
    await sleepUnlessAborted(clock, retryMs, signal);
  }
}
