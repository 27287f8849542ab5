// Lets the replicas of a range catch up before the store deletes it outside Raft. A write that a replica
// applied afterwards would bring its key back.

import { type Clock, IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { type DataRange, type Region, regionRange } from "../../core/index.ts";
import type { Replicas } from "../replicas/replicas.ts";

/** Each check wakes a hibernating region on all its stores. */
const checksAtOnceMax = 64;
const retryMs = 200;
/** The wait ends when no region has caught up for this long. */
const stalledMsMax = 10_000;
const waitMsMax = 120_000;
/** After a snapshot, the peers of regions that had split off are created by their leaders' heartbeats. */
const heartbeatsMs = 1_000;

/**
 * Waits until the store has applied every write to the range that was acknowledged before the call.
 * Returns null, or a region that has not caught up in time.
 */
export async function awaitWrites(
  clock: Clock,
  replicas: Replicas,
  range: DataRange,
): Promise<Region | null> {
  const checked = new Set<string>();
  const nameOf = ({ epoch, id }: Region) => `${id}/${epoch.version}`;
  const startMs = clock.monotonic();
  let progressMs = startMs;
  const isLate = () => clock.monotonic() > Math.min(progressMs + stalledMsMax, startMs + waitMsMax);
  for (;;) {
    const regions = regionsIn(replicas, range).filter((region) => !checked.has(nameOf(region)));
    if (regions.length === 0 || isLate()) return regions[0] ?? null;
    await forEachConcurrently(regions, checksAtOnceMax, async (region) => {
      if (isLate()) return;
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

/** Includes the replicas that await a snapshot, because it may have been taken before the deletion. */
function regionsIn(replicas: Replicas, range: DataRange): Region[] {
  const { groups, held } = replicas;
  const empty = groups.flatMap(({ id }) => (held.byId(id) ? [] : (replicas.regionOf(id) ?? [])));
  return [...held.all, ...empty].filter((region) => {
    const { lower, upper } = regionRange(region);
    return Buffer.compare(lower, range.upper) < 0 && Buffer.compare(range.lower, upper) < 0;
  });
}
