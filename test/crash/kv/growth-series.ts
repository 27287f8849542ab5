// Grows a cluster from one store to five and shrinks it to three while clients run. Regions must be
// rebalanced, and a client that retries must see no error.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorMessage } from "@sampan/env";
import { Count, startClients } from "@sampan/sim/kv-node";
import { waitFor } from "../../harness/wait.ts";
import type { PlainOptions } from "../command-line.ts";
import { LocalCluster, regionMoves } from "./cluster.ts";
import { openRoundClients } from "./cluster-series.ts";
import { RetryingWriters } from "./retrying-writers.ts";
import { inTime, type KvSeriesResult, wrongIn } from "./series.ts";

export interface GrowthReport {
  readonly round: number;
  readonly seed: number;
  /** Each step, with the time until the regions were rebalanced. */
  readonly steps: readonly { readonly what: string; readonly ms: number }[];
  readonly operations: Readonly<Record<string, number>>;
  /** The longest wait of a retrying client. */
  readonly longestMs: number;
  readonly failures: readonly string[];
}

const storesMax = 5;
const clients = { clients: 4, pauseMsMax: 20, tideMs: 1_000, quietShare: 0 };
/** Enough for several regions at LocalCluster's split limits. */
const rowsAtFirst = 5_000;

/** Stops at the first round that fails. */
export async function runGrowthSeries(
  { rounds, seed }: Pick<PlainOptions, "rounds" | "seed">,
  report: (round: GrowthReport) => void,
): Promise<KvSeriesResult> {
  for (let round = 1; round <= rounds; round += 1) {
    const directory = mkdtempSync(join(tmpdir(), "sampan-crash-growth-"));
    const cluster = await LocalCluster.start(directory, storesMax, { atFirst: 1 });
    try {
      const done = await runRound(cluster, round, seed + round - 1);
      report(done);
      if (done.failures.length > 0) return { passed: round - 1, left: directory };
    } finally {
      await cluster.end();
    }
    rmSync(directory, { recursive: true });
  }
  return { passed: rounds, left: null };
}

async function runRound(cluster: LocalCluster, round: number, seed: number): Promise<GrowthReport> {
  const failures: string[] = [];
  const operations = new Count();
  const steps: { what: string; ms: number }[] = [];
  const retrying = await RetryingWriters.open(cluster, failures, { rows: rowsAtFirst, pauseMs: 0 });
  const step = async (what: string, work: () => Promise<void>): Promise<void> => {
    const beganMs = performance.now();
    await inTime(work());
    steps.push({ what, ms: performance.now() - beganMs });
  };
  try {
    await step(`${rowsAtFirst} rows on one store`, () => retrying.fill());
    const problem = (text: string) => void failures.push(text);
    const { close, ...roundClients } = await openRoundClients(cluster, seed, problem);
    const { client, workloads } = roundClients;
    await inTime(Promise.all(workloads.map((workload) => workload.setUp(client))));
    const world = { trace: () => undefined };
    const running = startClients(client, { world, workloads, operations, problem }, clients);
    retrying.start();
    const [one, two, three, four, five] = cluster.stores;
    if (!one || !two || !three || !four || !five) throw new Error("the cluster lacks stores");
    await step("3 stores", async () => {
      await Promise.all([two, three].map((store) => cluster.start(store)));
      await spread(cluster, 3);
    });
    await step("5 stores", async () => {
      await Promise.all([four, five].map((store) => cluster.start(store)));
      await spread(cluster, 5);
    });
    await step("3 stores again, without the first", async () => {
      for (const store of [one, two]) await cluster.remove(store);
      await spread(cluster, 3);
    });
    await inTime(running.stop());
    await retrying.stop();
    failures.push(...(await inTime(wrongIn({ ...roundClients, close }))));
    close();
  } catch (error) {
    failures.push(errorMessage(error));
  } finally {
    await retrying.close();
  }
  const counts = Object.fromEntries(operations.tally);
  return { round, seed, steps, operations: counts, longestMs: retrying.longestMs, failures };
}

/** Resolves when every region has three voters and each of `count` stores has a region. */
async function spread(cluster: LocalCluster, count: number): Promise<void> {
  await cluster.placed();
  await waitFor(`regions on ${count} stores`, () => cluster.regionsOfStores(), {
    ...regionMoves,
    until: (regions) => regions.size === count && [...regions.values()].every((each) => each > 0),
  });
}
