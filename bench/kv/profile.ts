// Profiles a cluster's CPU time under the transactional loads of bench/kv/cluster.ts, by process
// and by category. Waiting, such as for an fsync, is not counted.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSampanKvCluster } from "../contenders/sampan-kv-cluster.ts";
import { perfMissing, profile, removeSymbols, withSymbols } from "../harness/perf.ts";
import type { Group } from "../harness/process-group.ts";
import { type BenchOptions, BenchRefusal, isChosen, type Row, row } from "../harness/result.ts";
import { bulkLoad, describeLoad, type KvLoad, type KvTimes, kvLoadProgram } from "./load.ts";

const loads: readonly KvLoad[] = [
  { work: "put", inFlight: 16, seconds: 4 },
  { work: "put", inFlight: 128, seconds: 4 },
  { work: "get", inFlight: 128, seconds: 4 },
  { work: "scan", inFlight: 128, seconds: 4 },
  { work: "put", inFlight: 128, seconds: 4, isSpread: true },
  bulkLoad,
];

export async function benchKvProfile(options: BenchOptions): Promise<Row[]> {
  const complaint = perfMissing();
  if (complaint !== null) throw new BenchRefusal(complaint);
  const chosen = loads.filter((load) => isChosen(describeLoad(load), options.only));
  if (chosen.length === 0) throw new BenchRefusal(`no workload's name contains "${options.only}"`);
  const program = await kvLoadProgram();
  return withCluster(async (cluster) => {
    await program.fill(cluster);
    const rows: Row[] = [];
    for (const load of chosen) {
      if (load.isSpread) await program.spread(cluster);
      const work = { name: describeLoad(load), round: () => program.load(cluster, load) };
      const categories = await profile(pidsOf(cluster), work, options);
      rows.push(...(await byProcess(cluster, work)), ...categories);
    }
    return rows;
  });
}

async function withCluster(use: (cluster: Group) => Promise<Row[]>): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-kv-profile-"));
  try {
    const cluster = await createSampanKvCluster("transactional", withSymbols).start(directory);
    try {
      return await use(cluster);
    } finally {
      await cluster.stop();
      removeSymbols(pidsOf(cluster));
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function pidsOf({ members }: Group): number[] {
  return members.map(({ pid }) => pid);
}

/** Uses a separate round, so that `perf` does not distort the times. */
async function byProcess(
  { members }: Group,
  work: { readonly name: string; round(): Promise<KvTimes> },
): Promise<Row[]> {
  const started = members.map((member) => ({ member, before: member.cpuSeconds() }));
  const { cpuSeconds, total } = await work.round();
  const rowOf = (who: string, seconds: number): Row => {
    const what = { work: `${work.name}: ${who}`, unit: "CPU µs", better: "less" } as const;
    return row({ ...what, rounds: 1 }, [(seconds * 1e6) / total], null);
  };
  return [
    rowOf("client", cpuSeconds),
    ...started.map(({ before, member }) => rowOf(member.name, member.cpuSeconds() - before)),
  ];
}
