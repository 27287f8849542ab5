// What BR's log backup costs three stores under sysbench, and how far its checkpoint is behind.

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Br, brProgram, createBr } from "#clients/tidb/br-program";
import { connect } from "#clients/tidb/sql";
import { createSampanKvCluster } from "../contenders/sampan-kv-cluster.ts";
import { requireTidb, startTidb } from "../contenders/tidb.ts";
import {
  type BenchOptions,
  BenchRefusal,
  limitedRow,
  median,
  type Row,
  row,
} from "../harness/result.ts";
import { prepare, run, type Table } from "./sysbench.ts";

interface Scene {
  readonly directory: string;
  readonly br: Br;
  readonly table: Table;
  /** Returns the CPU time of all stores so far. */
  cpuMs(): number;
}

interface Round {
  readonly cpuMs: number;
  readonly perSecond: number;
}

const costRatioMax = 1.15;
const lagSecondsMax = 60;
/** A round with a log outlasts the limit of the lag, so a checkpoint that never moves misses it. */
const roundSeconds = { warmUp: 10, plain: 15, logged: lagSecondsMax + 5 };
const lagPollMs = 250;
const logicalBits = 18n;

export async function benchLogBackup(options: BenchOptions): Promise<Row[]> {
  requireTidb();
  if (!existsSync(brProgram())) {
    throw new BenchRefusal("br is missing: set BR, or run npm run clients -- tidb pitr --install");
  }
  const directory = mkdtempSync(join(tmpdir(), "sampan-log-backup-"));
  const stops: (() => Promise<void>)[] = [];
  try {
    const setup = { memoryLimit: options.memoryLimit };
    const cluster = await createSampanKvCluster("transactional", {}, setup).start(directory);
    stops.push(cluster.stop);
    const pd = new URL(cluster.url).host;
    const { sqlPort, stop } = await startTidb(directory, pd);
    stops.push(stop);
    const session = await connect(sqlPort);
    stops.push(session.close);
    await session.rows("SET GLOBAL tidb_enable_auto_analyze = OFF");
    const table = { sqlPort, database: "test", rows: Math.ceil(options.tableRows / 10) };
    await prepare(table, { isIndexed: true });
    await session.rows("ANALYZE TABLE test.sbtest1 ALL COLUMNS");
    const stores = cluster.members.slice(1);
    const cpuMs = () => 1000 * stores.reduce((sum, store) => sum + store.cpuSeconds(), 0);
    return await measure(
      { directory, table, cpuMs, br: createBr(pd, { folder: directory }) },
      options,
    );
  } finally {
    for (const stop of stops.reverse()) await stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Each round with a log is compared with the two around it, because the cost drifts as versions pile up. */
async function measure(scene: Scene, { rounds, warmUp }: BenchOptions): Promise<Row[]> {
  await withLog(scene, () =>
    warmUp.run("read-write transactions", [scene], () => load(scene, roundSeconds.warmUp)),
  );
  let before = await load(scene, roundSeconds.plain);
  const plain = [before];
  const logged: Round[] = [];
  const ratios: number[] = [];
  const lags: number[] = [];
  while (logged.length < rounds) {
    const { lagSeconds, result } = await withLog(scene, () => load(scene, roundSeconds.logged));
    const after = await load(scene, roundSeconds.plain);
    logged.push(result);
    plain.push(after);
    lags.push(lagSeconds);
    ratios.push(result.cpuMs / median([before.cpuMs, after.cpuMs]));
    before = after;
  }
  const sides = Object.entries({ "without a log": plain, "with a log": logged });
  return [
    ...sides.flatMap(([work, measured]) => [
      row(
        { work, unit: "transactions/s", better: "more", rounds },
        measured.map(({ perSecond }) => perSecond),
        null,
      ),
      row(
        { work, unit: "stores' CPU ms per transaction", better: "less", rounds },
        measured.map(({ cpuMs }) => cpuMs),
        null,
      ),
    ]),
    limitedRow(
      { work: "CPU time with a log / without", unit: "ratio", rounds },
      ratios,
      costRatioMax,
    ),
    limitedRow(
      { work: "largest lag of the checkpoint", unit: "s", rounds },
      [Math.max(...lags)],
      lagSecondsMax,
    ),
  ];
}

async function load(scene: Scene, seconds: number): Promise<Round> {
  const beforeMs = scene.cpuMs();
  const { perSecond, transactions } = await run(scene.table, {
    script: "oltp_read_write",
    threads: 16,
    seconds,
    rate: 0,
  });
  const cpuMs = (scene.cpuMs() - beforeMs) / transactions;
  console.error(`${seconds} s: ${transactions} transactions of ${cpuMs.toFixed(2)} CPU ms`);
  return { cpuMs, perSecond };
}

/** Runs `work` during a new task. Also returns the largest lag of the checkpoint. */
async function withLog<T>(
  { br, directory }: Scene,
  work: () => Promise<T>,
): Promise<{ result: T; lagSeconds: number }> {
  const folder = mkdtempSync(join(directory, "log-"));
  await br("log", "start", "--task-name", "bench", "-s", `local://${folder}`);
  const startMs = Date.now();
  let lagMs = 0;
  const timer = setInterval(() => {
    lagMs = Math.max(lagMs, Date.now() - Math.max(startMs, ...checkpointsMs(folder)));
  }, lagPollMs);
  const result = await work().finally(() => clearInterval(timer));
  await br("log", "stop", "--task-name", "bench");
  return { result, lagSeconds: lagMs / 1000 };
}

/** BR restores up to the latest of these, which is never ahead of the checkpoint in `br log status`. */
function checkpointsMs(log: string): number[] {
  const folder = join(log, "v1", "global_checkpoint");
  const names = existsSync(folder)
    ? readdirSync(folder).filter((name) => name.endsWith(".ts"))
    : [];
  return names.map((name) =>
    Number(readFileSync(join(folder, name)).readBigUInt64LE() >> logicalBits),
  );
}
