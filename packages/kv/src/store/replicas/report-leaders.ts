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
  /** The state last reported for each region. */
  const told = new Map<RegionId, string>();
  const run = async (): Promise<void> => {
    try {
      for (const id of told.keys()) {
        if (replicas.held.byId(id) !== null) continue;
        told.delete(id);
        placement.forget?.(id);
      }
      const reports = newLeaderships(replicas, statistics, told);
      if (reports.length === 0) return;
      for (const { leading, name, region } of await confirmed(replicas, reports)) {
        await placement.report([region], replicas.storeId, leading);
        told.set(region.id, name);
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

interface LeaderRegion {
  readonly region: Region;
  readonly leading: Leading;
  /** A summary of the state. If it changes, the region is reported again. */
  readonly name: string;
}

function newLeaderships(
  replicas: Replicas,
  statistics: RegionStatistics,
  told: ReadonlyMap<RegionId, string>,
): readonly LeaderRegion[] {
  const reports: LeaderRegion[] = [];
  for (const region of replicas.held.all) {
    const group = replicas.group(region.id);
    if (group === null) continue;
    const { role, term } = group.node.status;
    if (role !== "leader") continue;
    const { revision, size, stats } = statistics.of(region);
    const prefix = `${term} ${revision} `;
    if (group.isHibernating && told.get(region.id)?.startsWith(prefix)) continue;
    const { confVersion, version } = region.epoch;
    const pending = region.peers
      .map(({ id }) => id)
      .filter((peer) => !replicas.isCurrent(region.id, peer));
    const name = `${prefix}${confVersion} ${version} ${pending.join(" ")}`;
    if (told.get(region.id) !== name)
      reports.push({ region, leading: { term, pending, size, stats }, name });
  }
  return reports;
}

/** Filters by ReadIndex, because a partitioned store may still consider itself the leader. */
async function confirmed(
  replicas: Replicas,
  reports: readonly LeaderRegion[],
): Promise<readonly LeaderRegion[]> {
  const asked = reports.map(async ({ leading, region }) => {
    await replicas.read(region);
    const now = replicas.group(region.id)?.node.status;
    return now?.role === "leader" && now.term === leading.term;
  });
  const leads = await Promise.all(asked.map((answer) => answer.catch(() => false)));
  return reports.filter((_, at) => leads[at]);
}
