// Waits until a store's replicas have applied what their leaders had committed at some time after the
// call. That includes the regions that have split off without the store.

import { type Clock, type Env, IoError } from "@sampan/env";
import { forEachConcurrently, sleepUnlessAborted } from "@sampan/env/async";
import { type DataRange, peerOnStore, type Region, regionRange } from "../../core/index.ts";
import type { Replicas } from "./replicas.ts";

/** Each check wakes a hibernating region on all its stores. */
const checksAtOnceMax = 64;
const retryMs = 200;
const warningIntervalMs = 60_000;
const loggedRegionsMax = 10;
/** A range deletion stops waiting when no region has caught up for this long. */
const stalledMsMax = 10_000;
const deletionWaitMsMax = 120_000;
/** After a snapshot, the peers of regions that had split off are created by their leaders' heartbeats. */
const heartbeatsMs = 1_000;

/**
 * Resolves once a restarted store has caught up, or when the signal is aborted. Until then its replicas
 * do not help their regions to commit, so restarting another store would stall them. A region without a
 * quorum delays it, and so does a full disk.
 */
export async function untilCaughtUp(
  { clock, log }: Env,
  replicas: Replicas,
  signal: AbortSignal,
): Promise<void> {
  const startMs = clock.monotonic();
  // A peer hibernates with its leader only if it has applied the whole log.
  const hasSettled = ({ id }: Region) => {
    const state = replicas.group(id)?.hibernation;
    return state?.isHibernating && state.changedMs > startMs + heartbeatsMs && state.isSettled;
  };
  // PD may keep adding learners.
  const isVoter = (region: Region) => peerOnStore(region, replicas.storeId)?.role !== "learner";
  const list = () =>
    replicas.held.all
      .filter((each) => !hasSettled(each))
      .concat(uninitialized(replicas).filter(isVoter));
  while (replicas.awake.queueLength > 0 && !signal.aborted) {
    await sleepUnlessAborted(clock, retryMs, signal);
  }
  let warnedMs = clock.monotonic();
  await readAll(clock, replicas, list, (lagging) => {
    if (clock.monotonic() - warnedMs >= warningIntervalMs) {
      warnedMs = clock.monotonic();
      const ids = lagging.slice(-loggedRegionsMax).map(({ id }) => id);
      log.warn("regions have not caught up: they may need a quorum, a snapshot or disk space", {
        count: lagging.length,
        regions: ids.join(","),
      });
    }
    return signal.aborted;
  });
}

/**
 * Lets the replicas of a range catch up before the store deletes it outside Raft. A write or snapshot that
 * came afterwards would bring keys back. Returns null, or a region that has not caught up in time.
 */
export function awaitWrites(
  clock: Clock,
  replicas: Replicas,
  range: DataRange,
): Promise<Region | null> {
  const endMs = clock.monotonic() + deletionWaitMsMax;
  const list = () =>
    replicas.held.all.concat(uninitialized(replicas)).filter((region) => {
      const { lower, upper } = regionRange(region);
      return Buffer.compare(lower, range.upper) < 0 && Buffer.compare(range.lower, upper) < 0;
    });
  return readAll(clock, replicas, list, (_, progressMs) => {
    return clock.monotonic() > Math.min(progressMs + stalledMsMax, endMs);
  });
}

/** The regions whose peers on this store await their first snapshot. */
function uninitialized(replicas: Replicas): readonly Region[] {
  const { awake, held } = replicas;
  return [...awake.groups].flatMap(({ id }) =>
    held.byId(id) ? [] : (replicas.regionOf(id) ?? []),
  );
}

/** Returns null once a read of each listed region has succeeded, or else a region that lags. */
async function readAll(
  clock: Clock,
  replicas: Replicas,
  list: () => readonly Region[],
  mustStop: (lagging: readonly Region[], progressMs: number) => boolean,
): Promise<Region | null> {
  const checked = new Set<string>();
  const nameOf = ({ epoch, id }: Region) => `${id}/${epoch.version}`;
  let progressMs = clock.monotonic();
  for (;;) {
    const regions = list().filter((region) => !checked.has(nameOf(region)));
    if (regions.length === 0 || mustStop(regions, progressMs)) return regions[0] ?? null;
    await forEachConcurrently(regions, checksAtOnceMax, async (region) => {
      if (mustStop(regions, progressMs)) return;
      try {
        await replicas.read(region);
        checked.add(nameOf(region));
        progressMs = clock.monotonic();
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        await clock.sleep(retryMs);
      }
    });
    if (regions.some(({ epoch, id }) => replicas.regionOf(id)?.epoch.version !== epoch.version))
      await clock.sleep(heartbeatsMs);
  }
}
