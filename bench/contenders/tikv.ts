// The real TiKV with its PD, from the folder that BENCH_TIKV names, with default settings.

import { join } from "node:path";
import { missingTikv, planTikv, type TikvPlan, untilTikvServes } from "#harness/tikv";
import { type Group, startGroup } from "../harness/process-group.ts";
import { type BenchOptions, limitedRow, type Measured, type Row, row } from "../harness/result.ts";
import type { StandaloneNode, StoreSetup } from "./sampan-kv.ts";

export const tikv = "tikv";

/** Beside TiKV, Sampan has no memory limit, so that both size their memory from the machine. */
export function ownSetup({ peers, memoryLimit }: BenchOptions): StoreSetup {
  return peers.includes(tikv) ? {} : { memoryLimit };
}

/** Compares Sampan's peak of memory with TiKV's or, if TiKV has no figure, with the limit. */
export function peakRow(
  { work, unit }: Pick<Measured, "work" | "unit">,
  ours: readonly number[],
  theirs: readonly number[],
  { memoryLimit }: BenchOptions,
): Row {
  const what = { work, unit, better: "less", rounds: 1 } as const;
  if (theirs.length === 0) return limitedRow(what, ours, memoryLimit.megabytes);
  return row(what, ours, { name: tikv, figures: theirs });
}

/** Like Sampan, it gets a cluster for each kind of keys, because API V1 cannot mix them. */
export function createTikv(kind: "raw" | "transactional", storeCount: number) {
  // A restart must reuse the addresses, because they are stored in the data.
  let planned: Promise<TikvPlan> | null = null;
  return {
    name: kind,
    missing: missingTikv,
    start: async (directory: string): Promise<Group> => {
      planned ??= planTikv(join(directory, kind), { storeCount });
      return startCluster(kind, await planned);
    },
  };
}

/** Starts PD and one store. The CPU time is that of both, and `pid` is the store's. */
export async function startTikvNode(directory: string): Promise<StandaloneNode> {
  const plan = await planTikv(directory);
  const cluster = await startCluster(tikv, plan);
  const [, store] = cluster.members;
  if (store === undefined) throw new Error("TiKV was started without a store");
  return { ...cluster, pid: store.pid, storeUrl: `http://${plan.stores[0]}`, statusUrl: store.url };
}

async function startCluster(name: string, plan: TikvPlan): Promise<Group> {
  const group = await startGroup(name, plan.commands);
  // After SIGTERM, a store would first wait for PD to move its leaders.
  const stop = async (): Promise<void> => {
    await Promise.all(group.members.map((member) => member.stop("SIGKILL")));
  };
  await untilTikvServes(plan).catch(async (error) => {
    await stop();
    throw error;
  });
  return { ...group, stop };
}
