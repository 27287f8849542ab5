// Compares TiDB on a standalone Sampan node with TiDB on unistore, which runs inside TiDB's process:
// sysbench's point selects and read-write transactions, and an aggregate over a large table.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { tidbProgram } from "#clients/tidb/servers";
import { connect, type Session } from "#clients/tidb/sql";
import { isInstalled } from "#harness/command";
import { createSampanKv } from "../contenders/sampan-kv.ts";
import { startTidb, type Tidb } from "../contenders/tidb.ts";
import { childrenCpuSeconds, type Running } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Better, type Row, row } from "../harness/result.ts";
import { type Load, prepare, run, type Table } from "./sysbench.ts";

const threads = 16;
const secondsPerRound = 5;
const aggregate = "SELECT COUNT(*), SUM(k) FROM large.sbtest1 WHERE c < '5'";
/** TiDB pushes nothing down through a limit. */
const aggregateInTidb =
  "SELECT COUNT(*), SUM(k) FROM (SELECT k, c FROM large.sbtest1 LIMIT 1000000000) t WHERE c < '5'";
const pointReads: Load = {
  script: "oltp_point_select",
  threads,
  seconds: secondsPerRound,
  rate: 200,
};

interface Side {
  readonly tidb: Tidb;
  /** Null for unistore. */
  readonly store: Running | null;
  readonly session: Session;
  readonly oltp: Table;
  readonly large: Table;
}

/** Measurements by unit. */
type Figures = Readonly<Record<string, number>>;

interface Workload {
  readonly name: string;
  round(side: Side): Promise<Figures>;
  /** The target ratios to unistore, by unit. */
  readonly targets?: Figures;
  /** Sampan's figures must stay below these, by unit. */
  readonly limits?: Figures;
}

export async function benchTidb(options: BenchOptions): Promise<Row[]> {
  const { peers, only, tableRows } = options;
  if (peers.some((peer) => peer !== "unistore"))
    throw new BenchRefusal("tidb's only peer is unistore");
  if (!isInstalled("sysbench"))
    throw new BenchRefusal("sysbench is missing: apt-get install sysbench");
  if (!existsSync(tidbProgram())) {
    throw new BenchRefusal(
      "TiDB is missing: set TIDB_SERVER, or run npm run clients -- tidb sql --install",
    );
  }
  const directory = mkdtempSync(join(tmpdir(), "sampan-tidb-"));
  const stops: (() => Promise<void>)[] = [];

  async function open(store: Running | null): Promise<Side> {
    const tidb = await startTidb(directory, store === null ? null : new URL(store.url).host);
    stops.push(tidb.stop);
    const { sqlPort } = tidb;
    const session = await connect(sqlPort);
    stops.push(session.close);
    const oltp = { sqlPort, database: "oltp", rows: Math.ceil(tableRows / 10) };
    const large = { sqlPort, database: "large", rows: tableRows };
    for (const table of [oltp, large]) {
      await session.rows(`CREATE DATABASE ${table.database}`);
      await prepare(table, { isIndexed: table === oltp });
      // Otherwise TiDB would analyze the new table by itself, during a measurement.
      await session.rows(`ANALYZE TABLE ${table.database}.sbtest1 ALL COLUMNS`);
    }
    console.error(`${tidb.name}: loaded`);
    return { tidb, store, session, oltp, large };
  }

  try {
    const store = await createSampanKv("transactional").start(directory);
    stops.push(store.stop);
    const opening = [open(store), open(null)] as const;
    // If one fails, the other must have started its server before the cleanup.
    await Promise.allSettled(opening);
    const [ours, theirs] = await Promise.all(opening);
    const pushed = await answerOf(ours);
    const expected = (await ours.session.rows(aggregateInTidb)).join();
    if (pushed !== expected) throw new Error(`the aggregate is ${pushed}, not ${expected}`);
    const rows: Row[] = [];
    for (const workload of workloadsOf(tableRows)) {
      if (workload.name.includes(only))
        rows.push(...(await compare(workload, [ours, theirs], options)));
    }
    return rows;
  } finally {
    for (const stop of stops.reverse()) await stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

function workloadsOf(tableRows: number): Workload[] {
  const transactions = (name: string, script: Load["script"]): Workload => ({
    name: `${name}, ${threads} threads`,
    targets: { "/s": 0.6 },
    async round(side) {
      const cpuOf = startCpuTimes(side);
      const clientBefore = childrenCpuSeconds();
      const report = await run(side.oltp, { script, threads, seconds: secondsPerRound, rate: 0 });
      const client = ((childrenCpuSeconds() - clientBefore) * 1000) / report.transactions;
      const cpu = { ...cpuOf(report.transactions), "CPU ms, sysbench": client };
      return { "/s": report.perSecond, "ms, p99": report.p99Ms, ...cpu };
    },
  });
  return [
    {
      name: `filtered aggregate over ${tableRows.toLocaleString("en")} rows`,
      targets: { ms: 1 },
      async round(side) {
        const cpuOf = startCpuTimes(side);
        const started = performance.now();
        await answerOf(side);
        return { ms: performance.now() - started, ...cpuOf(1) };
      },
    },
    {
      name: `${pointReads.rate} point selects a second during that aggregate`,
      limits: { "ms, p99": 50, "MB, peak of the store": 1000 },
      round: readDuringAggregates,
    },
    transactions("point selects", "oltp_point_select"),
    transactions("read-write transactions", "oltp_read_write"),
  ];
}

async function answerOf({ session }: Side): Promise<string> {
  return (await session.rows(aggregate)).join();
}

async function readDuringAggregates(side: Side): Promise<Figures> {
  side.store?.startRecentPeak();
  let isReading = true;
  const reading = run(side.large, pointReads).finally(() => {
    isReading = false;
  });
  const repeat = async (): Promise<void> => {
    while (isReading) await answerOf(side);
  };
  const [{ p99Ms }] = await Promise.all([reading, repeat()]);
  const memory = side.store === null ? {} : { "MB, peak of the store": side.store.memory().recent };
  return { "ms, p99": p99Ms, ...memory };
}

/** Returns a function that gives the CPU time of each server since now, for each operation. */
function startCpuTimes({ tidb, store }: Side): (operations: number) => Figures {
  const [tidbBefore, storeBefore] = [tidb.cpuSeconds(), store?.cpuSeconds() ?? 0];
  return (operations) => {
    const tidbMs = ((tidb.cpuSeconds() - tidbBefore) * 1000) / operations;
    const storeMs = (((store?.cpuSeconds() ?? 0) - storeBefore) * 1000) / operations;
    const parts = store === null ? {} : { "CPU ms, TiDB": tidbMs, "CPU ms, store": storeMs };
    return { "CPU ms, TiDB and store": tidbMs + storeMs, ...parts };
  };
}

/** The sides alternate. */
async function compare(
  workload: Workload,
  sides: readonly [Side, Side],
  { rounds, warmUp }: BenchOptions,
): Promise<Row[]> {
  const ours: Figures[] = [];
  const theirs: Figures[] = [];
  await warmUp.run(workload.name, sides, workload.round);
  while (ours.length < rounds) {
    ours.push(await workload.round(sides[0]));
    theirs.push(await workload.round(sides[1]));
  }
  console.error(`${workload.name}: ${rounds} rounds`);
  return Object.keys(ours[0] ?? {}).flatMap((unit) => {
    const better: Better = unit === "/s" ? "more" : "less";
    const what = { work: workload.name, unit, better, rounds };
    const [mine = [], figures = []] = [ours, theirs].map((seen) =>
      seen.flatMap((each) => each[unit] ?? []),
    );
    const limit = workload.limits?.[unit];
    const peer = figures.length === 0 ? null : { name: "unistore", figures };
    const beside = row({ ...what, bar: workload.targets?.[unit] ?? null }, mine, peer);
    if (limit === undefined) return [beside];
    const limited = row({ ...what, bar: 1 }, mine, { name: "limit", figures: [limit] });
    return peer === null ? [limited] : [beside, limited];
  });
}
