// Runs the YCSB workloads on a standalone node with go-ycsb, with raw keys and with transactions.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build, isBuilt, programFolder } from "#clients/built-programs";
import { runYcsb, type YcsbFigures, ycsbKinds, ycsbNeed, ycsbWorkloads } from "#clients/kv/ycsb";
import { createSampanKv } from "../contenders/sampan-kv.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";

const size = { rows: 10_000, operations: 20_000, threads: 32 };

export async function benchKvYcsb({ peers, rounds, only, warmUp }: BenchOptions): Promise<Row[]> {
  if (peers.length > 0) throw new BenchRefusal("kv-ycsb has no peers");
  if (!isBuilt(ycsbNeed)) await build(ycsbNeed);
  const program = join(programFolder(ycsbNeed), ycsbNeed.command);
  const directory = mkdtempSync(join(tmpdir(), "sampan-ycsb-"));
  const rows: Row[] = [];
  try {
    for (const kind of ycsbKinds) {
      const server = await createSampanKv(kind === "raw" ? "raw" : "transactional").start(
        directory,
      );
      try {
        const what = { program, pd: new URL(server.url).host, kind, ...size };
        await runYcsb({ ...what, workload: "load" });
        for (const workload of ycsbWorkloads) {
          const name = `${server.name}, workload ${workload.toUpperCase()}`;
          if (!name.includes(only)) continue;
          await warmUp.run(name, [server], () => runYcsb({ ...what, workload }));
          const seen: YcsbFigures[] = [];
          while (seen.length < rounds) seen.push(await runYcsb({ ...what, workload }));
          console.error(`${name}: ${rounds} rounds`);
          rows.push(...rowsOf(name, seen));
        }
      } finally {
        await server.stop();
      }
    }
    return rows;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function rowsOf(work: string, seen: readonly YcsbFigures[]): Row[] {
  const rounds = seen.length;
  const speeds = seen.map(({ operationsPerSecond }) => operationsPerSecond);
  const waits = seen.map(({ p99Ms }) => p99Ms);
  return [
    row({ work, unit: "operations/s", better: "more", rounds }, speeds, null),
    row({ work, unit: "ms, p99", better: "less", rounds }, waits, null),
  ];
}
