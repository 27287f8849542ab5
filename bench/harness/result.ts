// The result of a benchmark: rows of Sampan's and a peer's medians, as a table and as JSON.

import { writeFileSync } from "node:fs";
import { runSync } from "#harness/command";
import type { MemoryLimit } from "./memory-limit.ts";
import type { WarmUp } from "./warm-up.ts";

export interface Row {
  readonly work: string;
  readonly unit: string;
  readonly ours: number;
  readonly peer: number | null;
  readonly peerName: string | null;
  /** Above 1 means that Sampan is better, whatever the unit. */
  readonly ratio: number | null;
  /** The target ratio, or null. It is shown in the terminal, not in the docs. */
  readonly bar: number | null;
  readonly rounds: number;
}

/** The benchmark cannot run on this machine. The message gives the cause and the remedy. */
export class BenchRefusal extends Error {
  override readonly name = "BenchRefusal";
}

export interface BenchOptions {
  readonly peers: readonly string[];
  readonly rounds: number;
  readonly warmUp: WarmUp;
  /** The limit of each process of this tree's store. */
  readonly memoryLimit: MemoryLimit;
  /** Shows and saves finished rows, in case the run is interrupted. The benchmark still returns them. */
  report(rows: readonly Row[]): void;
  /** Runs only the workloads whose names contain this text. */
  readonly only: string;
  /** The size of the registry in the backup benchmark. */
  readonly artifacts: number;
  /** The size of the large table in the TiDB benchmark. */
  readonly tableRows: number;
  /** The duration of the TiDB benchmark's long load. */
  readonly longLoadSeconds: number;
  /** The size of all rows in the benchmark `kv-data`, and that of one. */
  readonly kvData: { readonly bytes: number; readonly rowBytes: number };
  /** The number of regions in the benchmarks of many regions. */
  readonly regions: number;
  /** The number of light stores in the benchmark `kv-pd`. */
  readonly stores: number;
  /** How long those stores report traffic. */
  readonly trafficSeconds: number;
  readonly swarm: SwarmOptions;
  readonly production: ProductionOptions;
}

/** Options of the production benchmark. */
export interface ProductionOptions {
  /** The duration of each load. */
  readonly seconds: number;
  /** Only counts the requests of one client, and prints their kinds. */
  readonly isQuick: boolean;
}

/** Options of the P2P benchmark. */
export interface SwarmOptions {
  readonly nodes: number;
  /** The size of the blob. */
  readonly bytes: number;
  /** If set, the image of a roll-out is one layer of this size. */
  readonly layerBytes?: number;
  /** Bits per second of every link, each way. */
  readonly rate: number;
}

export type Better = "more" | "less";

export interface Measured {
  readonly work: string;
  readonly unit: string;
  readonly better: Better;
  /** The target ratio. */
  readonly bar?: number | null;
  readonly rounds: number;
}

/** Returns a row with the medians of all rounds. */
export function row(
  what: Measured,
  ours: readonly number[],
  peer: { readonly name: string; readonly figures: readonly number[] } | null,
): Row {
  const mine = median(ours);
  const theirs = peer === null ? null : median(peer.figures);
  const ratio = theirs === null ? null : ratioOf(what.better, mine, theirs);
  const { work, unit, rounds } = what;
  const bar = theirs === null ? null : (what.bar ?? null);
  return { work, unit, ours: mine, peer: theirs, peerName: peer?.name ?? null, ratio, bar, rounds };
}

/** Returns a row whose target is to stay below a limit. */
export function limitedRow(
  what: Pick<Measured, "work" | "unit" | "rounds">,
  ours: readonly number[],
  limit: number,
): Row {
  return row({ ...what, better: "less", bar: 1 }, ours, { name: "limit", figures: [limit] });
}

/** Whether the name contains one of the texts that `|` separates in `only`. */
export function isChosen(name: string, only: string): boolean {
  return only.split("|").some((text) => name.includes(text));
}

/** Equal figures have a ratio of 1, so that a target of zero can be met. */
function ratioOf(better: Better, mine: number, theirs: number): number {
  if (mine === theirs) return 1;
  return better === "more" ? mine / theirs : theirs / mine;
}

export function median(figures: readonly number[]): number {
  const sorted = [...figures].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? upper) + upper) / 2;
}

export function renderTable(rows: readonly Row[]): string {
  const lines = rows.map((entry) => [
    entry.work,
    entry.unit,
    figure(entry.ours),
    entry.peer === null ? "–" : `${figure(entry.peer)} (${entry.peerName})`,
    entry.ratio === null || entry.ratio === Number.POSITIVE_INFINITY
      ? "–"
      : `${entry.ratio.toFixed(2)}×`,
    entry.bar === null ? "" : `${entry.bar.toFixed(2)}×${isMet(entry) ? "" : " MISSED"}`,
  ]);
  const table = [["workload", "unit", "sampan", "peer", "ratio", "target"], ...lines];
  const widths = table[0]?.map((_, i) => Math.max(...table.map((line) => line[i]?.length ?? 0)));
  return table
    .map((line) =>
      line
        .map((cell, i) => cell.padEnd(widths?.[i] ?? 0))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

export function isMet({ ratio, bar }: Pick<Row, "ratio" | "bar">): boolean {
  return bar === null || (ratio !== null && ratio >= bar);
}

export function figure(value: number): string {
  if (value >= 100) return Math.round(value).toLocaleString("en");
  return value >= 10 ? value.toFixed(1) : value.toFixed(3);
}

/** One run as it is stored in docs/results. */
export interface Run {
  readonly bench: string;
  readonly commit: string;
  readonly node: string;
  /** Early results lack this field and the next. */
  readonly rocksdb?: string;
  /** By workload. A workload that is not listed had no timed warm-up. */
  readonly warmUpSeconds?: WarmUp["seconds"];
  /** The store's limit, if it ran under one. */
  readonly memoryLimitMegabytes?: number;
  /** ISO 8601. */
  readonly taken: string;
  readonly rows: readonly Row[];
}

export function runOf(
  bench: string,
  rows: readonly Row[],
  setup: Pick<Run, "rocksdb" | "warmUpSeconds" | "memoryLimitMegabytes">,
): Run {
  const commit = runSync("git", ["rev-parse", "--short", "HEAD"]).trim();
  return {
    bench,
    commit,
    node: process.versions.node,
    ...setup,
    taken: new Date().toISOString(),
    rows,
  };
}

export function renderSetup(run: Run): string {
  const { node, rocksdb, warmUpSeconds = {}, memoryLimitMegabytes: megabytes } = run;
  const durations = [...new Set(Object.values(warmUpSeconds))].join(" s and ");
  const warmUp = durations === "" ? "no timed warm-up" : `warm-up of ${durations} s`;
  const limit = megabytes === undefined ? "" : `, memory limit of ${figure(megabytes)} MB`;
  return `Node ${node}, RocksDB ${rocksdb}, ${warmUp}${limit}`;
}

export function writeJson(file: string, run: Run): void {
  writeFileSync(file, `${JSON.stringify(run, null, 2)}\n`);
}

/** Parses what `writeJson` wrote. Rows may lack a target. */
export function readRun(text: string): Run {
  const run = JSON.parse(text) as Run;
  return { ...run, rows: run.rows.map((entry) => ({ ...entry, bar: entry.bar ?? null })) };
}
