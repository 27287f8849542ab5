// Partition rounds against three nodes in network namespaces, each with a store and a PD member. A
// leader's links are cut while clients run. The majority must accept writes during the cut, the
// node must take part in a quorum afterwards, and the clients' history must pass the simulator's
// checkers.

import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { Count } from "@sampan/sim/kv-node";
import { waitFor } from "../../harness/wait.ts";
import type { PlainOptions } from "../command-line.ts";
import { type Host, LocalCluster } from "./cluster.ts";
import { type Probe, runRounds, underLoad } from "./cluster-series.ts";
import { createHosts, type Link, whileCut } from "./network.ts";
import { inTime, type KvSeriesResult } from "./series.ts";

export interface PartitionReport {
  readonly round: number;
  readonly seed: number;
  readonly fault: string;
  readonly operations: Readonly<Record<string, number>>;
  /** The longest time of a raw write plus a transaction during the cut. */
  readonly pauseMs: number;
  /** The same after the cut, when the quorum needs the affected node. */
  readonly recoveryMs: number;
  readonly failures: readonly string[];
}

interface Cut {
  readonly name: string;
  readonly leaderOf: "region" | "driver";
  links(leader: Host, others: readonly Host[]): readonly Link[];
}

const outgoing: Cut["links"] = (host, others) => others.map((other) => [host, other]);
const incoming: Cut["links"] = (host, others) => others.map((other) => [other, host]);
const both: Cut["links"] = (host, others) => [...outgoing(host, others), ...incoming(host, others)];
const bridge: Cut["links"] = (host, others) => both(host, others.slice(1));

/** Consecutive seeds cycle through these. */
const cuts: readonly [Cut, ...Cut[]] = [
  { name: "no packet leaves the leader", leaderOf: "region", links: outgoing },
  { name: "leader isolated", leaderOf: "region", links: both },
  { name: "PD leader isolated", leaderOf: "driver", links: both },
  { name: "no packet reaches the leader", leaderOf: "region", links: incoming },
  { name: "leader cut off from one follower", leaderOf: "region", links: bridge },
  { name: "PD leader cut off from one follower", leaderOf: "driver", links: bridge },
];

const nodesCount = 3;
/** One cut in seven outlasts the keepalive of connections. */
const hold = { shortMs: 4_000, longMs: 55_000, longEvery: 7 };
const writeMsMax = 20_000;
/** A leader may serve requests for this long without a quorum. */
const leaseMsMax = 1_000;
/**
 * The minimum before and after the cut, so that the checkers have a history even on a slow machine.
 */
const operationsMin = 100;

/** Stops at the first round that fails. */
export function runPartitionSeries(
  options: Pick<PlainOptions, "rounds" | "seed">,
  report: (round: PartitionReport) => void,
): Promise<KvSeriesResult> {
  const hosts = createHosts(nodesCount);
  const start = (directory: string) => LocalCluster.start(directory, nodesCount, { hosts });
  return runRounds(options, { start, runRound, report });
}

async function runRound(
  cluster: LocalCluster,
  round: number,
  seed: number,
): Promise<PartitionReport> {
  const random = createSimulatedRandom(seed, "round");
  const cut = cuts[seed % cuts.length] ?? cuts[0];
  const holdMs = seed % hold.longEvery === 0 ? hold.longMs : hold.shortMs;
  const operations = new Count();
  let pauseMs = 0;
  let recoveryMs = 0;
  const failures = await underLoad(cluster, { seed, operations }, async (probe, leader) => {
    await inTime(moreOperations(operations));
    await sleep(random.int(500));
    const victim =
      cut.leaderOf === "driver" ? await cluster.pdLeader() : cluster.byId(await leader());
    if (victim === null) throw new Error("no store leads the region");
    const allBut = (host: Host) =>
      cluster.stores.map((each) => each.host).filter((each) => each !== host);
    const others = allBut(victim.host);
    pauseMs = await whileCut(cut.links(victim.host, others), () => {
      return writeFor(probe, holdMs, "the majority does not write during the cut");
    });
    // With this node isolated, the only quorum uses a link that was cut.
    const [spare = victim.host] = others;
    recoveryMs = await whileCut(both(spare, allBut(spare)), () => {
      return writeFor(probe, leaseMsMax, `${victim.host.address} has not recovered`);
    });
    await inTime(moreOperations(operations));
  });
  const counts = Object.fromEntries(operations.tally);
  return { round, seed, fault: cut.name, operations: counts, pauseMs, recoveryMs, failures };
}

async function moreOperations(operations: Count): Promise<void> {
  const count = () => [...operations.tally.values()].reduce((sum, each) => sum + each, 0);
  const goal = count() + operationsMin;
  await waitFor(`${operationsMin} more operations`, () => count() >= goal);
}

/** Writes until one write has started after `forMs`. Returns the longest wait. */
async function writeFor(probe: Probe, forMs: number, otherwise: string): Promise<number> {
  const end = performance.now() + forMs;
  for (let longestMs = 0; ; await sleep(50)) {
    const isLast = performance.now() >= end;
    longestMs = Math.max(longestMs, await timeWrite(probe, otherwise));
    if (isLast) return longestMs;
  }
}

async function timeWrite(probe: Probe, otherwise: string): Promise<number> {
  const start = performance.now();
  const late = sleep(writeMsMax, null, { ref: false }).then(() => {
    throw new Error(`no response in ${writeMsMax} ms`);
  });
  await Promise.race([probe.write().then(() => probe.commit()), late]).catch((error: unknown) => {
    throw new Error(`${otherwise}: ${errorMessage(error)}`);
  });
  return performance.now() - start;
}
