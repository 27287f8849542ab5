// Reports the regions that the store leads to PD, which uses the reports to route clients and to
// add and remove peers.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Leading, Region, RegionId } from "../../core/index.ts";
import type { PlacementDriver } from "../placement.ts";
import type { RegionStatistics } from "../statistics/region-statistics.ts";
import type { Replicas } from "./replicas.ts";

const intervalMs = 100;

interface ReportDeps {
  readonly placement: PlacementDriver;
  readonly replicas: Replicas;
  readonly statistics: RegionStatistics;
}

/** Runs until the signal is aborted. A report that fails is retried. */
export async function reportLeaders(
  env: Env,
  { placement, replicas, statistics }: ReportDeps,
  signal: AbortSignal,
): Promise<void> {
  const told = new Map<RegionId, Reported>();
  const active = replicas.activity.follow();
  const run = async (): Promise<void> => {
    const reports: LeaderRegion[] = [];
    for (const id of active.take()) {
      const region = replicas.held.byId(id);
      const status = told.has(id) ? replicas.group(id)?.node.status : undefined;
      const hasOtherLeader = status?.role === "follower" && Boolean(status.leader);
      if ((region === null || hasOtherLeader) && told.delete(id)) placement.forget?.(id);
      const report = region && newLeadership(replicas, statistics, region, told.get(id));
      if (report === null) continue;
      reports.push(report);
      // The next round finds out whether this report has succeeded.
      active.retry(id);
    }
    if (reports.length === 0) return;
    try {
      for (const { leading, region, reported } of await confirmed(replicas, reports)) {
        await placement.report([region], replicas.storeId, leading);
        told.set(region.id, reported);
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof IoError)) throw error;
      env.log.warn("cannot report region leaders to the placement driver", {
        error: errorMessage(error),
      });
    }
  };
  await runPeriodically(env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
}

/** If either part changes, the region is reported again. */
interface Reported {
  /** The term, the epoch and the pending peers. */
  readonly state: string;
  readonly revision: number;
}

interface LeaderRegion {
  readonly region: Region;
  readonly leading: Leading;
  readonly reported: Reported;
  /** Figures alone are not worth waking a region, and PD ignores those of an earlier term. */
  readonly hasOnlyFigures: boolean;
}

function newLeadership(
  replicas: Replicas,
  statistics: RegionStatistics,
  region: Region,
  told: Reported | undefined,
): LeaderRegion | null {
  const status = replicas.group(region.id)?.node.status;
  if (status?.role !== "leader") return null;
  const { term } = status;
  const { revision, size, stats } = statistics.of(region);
  const { confVersion, version } = region.epoch;
  const pending = region.peers
    .map(({ id }) => id)
    .filter((peer) => !replicas.isCurrent(region.id, peer));
  const state = `${term} ${confVersion} ${version} ${pending.join(" ")}`;
  const hasOnlyFigures = told?.state === state;
  if (hasOnlyFigures && told.revision === revision) return null;
  return {
    region,
    leading: { term, pending, size, stats },
    reported: { state, revision },
    hasOnlyFigures,
  };
}

/** Filters by ReadIndex, because a partitioned store may still consider itself the leader. */
async function confirmed(
  replicas: Replicas,
  reports: readonly LeaderRegion[],
): Promise<readonly LeaderRegion[]> {
  const asked = reports.map(async ({ hasOnlyFigures, leading, region }) => {
    if (!hasOnlyFigures) await replicas.read(region);
    const now = replicas.group(region.id)?.node.status;
    return now?.role === "leader" && now.term === leading.term;
  });
  const leads = await Promise.all(asked.map((answer) => answer.catch(() => false)));
  return reports.filter((_, at) => leads[at]);
}
