// Runs sysbench's OLTP scripts against a TiDB on this machine, and reads their reports.

import { launch } from "#harness/command";

export interface Table {
  readonly sqlPort: number;
  readonly database: string;
  readonly rows: number;
}

export interface Load {
  readonly script: "oltp_point_select" | "oltp_read_write";
  readonly threads: number;
  readonly seconds: number;
  /** Transactions a second, whose latency then includes their wait for a thread. 0 is no limit. */
  readonly rate: number;
  /** More of sysbench's options. */
  readonly options?: readonly string[];
}

export interface Report {
  readonly transactions: number;
  readonly perSecond: number;
  readonly p99Ms: number;
}

/** The rows are random. They differ between calls, because `prepare` ignores `--rand-seed`. */
export async function prepare(
  table: Table,
  { isIndexed }: { readonly isIndexed: boolean },
): Promise<void> {
  const index = `--create_secondary=${isIndexed ? "on" : "off"}`;
  await sysbench(table, ["oltp_read_write", index, "prepare"]);
}

export async function run(table: Table, load: Load): Promise<Report> {
  const { script, threads, seconds, rate, options = [] } = load;
  const args = [`--threads=${threads}`, `--time=${seconds}`, `--rate=${rate}`, ...options];
  const text = await sysbench(table, [script, ...args, "--percentile=99", "run"]);
  const figure = (pattern: RegExp): number => {
    const found = pattern.exec(text)?.[1];
    if (found === undefined) throw new Error(`sysbench's report lacks ${pattern}:\n${text}`);
    return Number(found);
  };
  return {
    transactions: figure(/transactions:\s+(\d+)/),
    perSecond: figure(/transactions:\s+\d+\s+\(([\d.]+)/),
    p99Ms: figure(/99th percentile:\s+([\d.]+)/),
  };
}

async function sysbench(
  { sqlPort, database, rows }: Table,
  args: readonly string[],
): Promise<string> {
  const server = ["--mysql-host=127.0.0.1", `--mysql-port=${sqlPort}`, "--mysql-user=root"];
  const table = [`--mysql-db=${database}`, `--table-size=${rows}`];
  return await launch("sysbench", [...server, ...table, ...args]).succeeded();
}
