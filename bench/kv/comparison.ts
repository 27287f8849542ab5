// Compares Sampan's stores with etcd on durable puts, read-modify-write transactions and up-to-date
// reads, at several concurrencies. kv.ts and cluster.ts choose the stores and the targets.
//
// etcd reads more slowly after many writes, so reads are measured twice: right after the puts, and
// after all servers have restarted on their data.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Contender } from "../harness/process.ts";
import type { Served } from "../harness/process-group.ts";
import { type BenchOptions, BenchRefusal, type Better, type Row, row } from "../harness/result.ts";
import { type KvLoad, type KvLoadProgram, kvLoadProgram } from "./load.ts";

/** The concurrency at which the targets apply. */
const targetInFlight = 128;
const secondsPerRound = 2;

export interface KvContender extends Pick<Contender, "name" | "missing"> {
  /** Starts on the data that an earlier start left in `directory`. */
  start(directory: string): Promise<Served>;
  /** Discards the earlier versions of all keys. */
  compact?(server: Served): Promise<void>;
}

export interface KvComparison {
  readonly ours: readonly KvContender[];
  readonly peer: KvContender;
  readonly flights: readonly number[];
  readonly reads: readonly KvLoad["work"][];
  /** The target ratios at 128 in flight, by contender and workload. */
  readonly targets: Readonly<Record<string, Partial<Figures>>>;
}

/** Measurements by unit. */
type Figures = Readonly<Record<keyof typeof units, number>>;

const units = {
  "/s": "more",
  "ms, p50": "less",
  "ms, p99": "less",
  "CPU µs": "less",
} as const satisfies Record<string, Better>;

/** One load, which every server receives. */
interface Cell {
  readonly work: KvLoad["work"];
  readonly inFlight: number;
  /** The suffix of the row's name, such as " after the puts". */
  readonly when: string;
}

export async function compareKv(comparison: KvComparison, options: BenchOptions): Promise<Row[]> {
  const contenders = contendersOf(comparison, options.peers);
  const program = await kvLoadProgram();
  const directory = mkdtempSync(join(tmpdir(), "sampan-kv-"));
  const running: Served[] = [];
  const start = async (): Promise<void> => {
    for (const contender of contenders) running.push(await contender.start(directory));
  };
  const stop = async (): Promise<void> => {
    await Promise.all(running.splice(0).map((server) => server.stop()));
  };
  const measure = (works: readonly KvLoad["work"][], when: string): Promise<Row[]> => {
    const cells = works.flatMap((work) =>
      comparison.flights.map((inFlight) => ({ work, inFlight, when })),
    );
    return measureAll(program, running, { ...options, comparison, cells });
  };
  try {
    await start();
    for (const server of running) await program.fill(server);
    const puts = await measure(["put"], "");
    const readsAfter = await measure(comparison.reads, " after the puts");
    await stop();
    await start();
    const reads = await measure(comparison.reads, "");
    // This comes last, because it begins with a read, and its writes would slow etcd's other reads.
    const updates = await measure(["read-modify-write"], "");
    return [...puts, ...updates, ...readsAfter, ...reads];
  } finally {
    await stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

function contendersOf(
  { ours, peer }: KvComparison,
  peers: BenchOptions["peers"],
): readonly KvContender[] {
  const unknown = peers.find((name) => name !== peer.name);
  if (unknown !== undefined) {
    throw new BenchRefusal(`unknown peer ${unknown}; available: ${peer.name}`);
  }
  const contenders = peers.length === 0 ? ours : [...ours, peer];
  const complaints = contenders.map((each) => each.missing()).filter((text) => text !== null);
  if (complaints.length > 0) throw new BenchRefusal(complaints.join("\n"));
  return contenders;
}

interface Measurement extends BenchOptions {
  readonly comparison: KvComparison;
  readonly cells: readonly Cell[];
}

async function measureAll(
  program: KvLoadProgram,
  servers: readonly Served[],
  { comparison, cells, only, rounds, warmUp }: Measurement,
): Promise<Row[]> {
  const peer = servers.find(({ name }) => name === comparison.peer.name);
  const runs = cells.flatMap((cell) => {
    const isAsked = (each: Served) => nameOf(each, cell).includes(only);
    // The raw API has no transactions.
    const canRun = (each: Served) => each.name !== "raw" || cell.work !== "read-modify-write";
    const ours = servers.filter((each) => each !== peer && canRun(each) && isAsked(each));
    if (ours.length === 0) return [];
    const asked = peer === undefined ? ours : [...ours, peer];
    return { cell, ours, asked, load: { ...cell, seconds: secondsPerRound } };
  });
  for (const { cell, asked, load } of runs) {
    await warmUp.run(describe(cell), asked, (server) => program.load(server, load));
  }
  // The versions that the warm-up wrote must not slow the peer.
  const hasWritten = runs.some(({ cell }) => !comparison.reads.includes(cell.work));
  if (hasWritten && peer !== undefined) await comparison.peer.compact?.(peer);
  const rows: Row[] = [];
  for (const { cell, ours, asked, load } of runs) {
    const seen = await alternate(program, asked, load, rounds);
    for (const each of ours) {
      const targets =
        cell.inFlight === targetInFlight ? comparison.targets[`${each.name} ${cell.work}`] : {};
      rows.push(...rowsOf(each, peer, { cell, seen, targets: targets ?? {} }));
    }
  }
  return rows;
}

function nameOf(server: Served, cell: Cell): string {
  return `${server.name} ${describe(cell)}`;
}

function describe({ work, inFlight, when }: Cell): string {
  return `${work}${when}, ${inFlight} in flight`;
}

type Seen = ReadonlyMap<Served, readonly Figures[]>;

/** Runs each round on every server before starting the next round. */
async function alternate(
  program: KvLoadProgram,
  servers: readonly Served[],
  load: KvLoad,
  rounds: number,
): Promise<Seen> {
  const seen = new Map<Served, Figures[]>(servers.map((server) => [server, []]));
  for (let round = 0; round < rounds; round += 1) {
    for (const [server, figures] of seen) {
      const before = server.cpuSeconds();
      const times = await program.load(server, load);
      const { count, p50Ms, p99Ms } = times;
      figures.push({
        "/s": count / times.seconds,
        "ms, p50": p50Ms,
        "ms, p99": p99Ms,
        "CPU µs": ((server.cpuSeconds() - before) * 1e6) / times.total,
      });
    }
  }
  console.error(`${load.work}, ${load.inFlight} in flight: ${rounds} rounds`);
  return seen;
}

interface Outcome {
  readonly cell: Cell;
  readonly seen: Seen;
  readonly targets: Partial<Figures>;
}

function rowsOf(ours: Served, peer: Served | undefined, { cell, seen, targets }: Outcome): Row[] {
  const figuresOf = (server: Served, unit: keyof Figures): number[] =>
    (seen.get(server) ?? []).map((figures) => figures[unit]);
  return Object.entries(units).map(([name, better]) => {
    const unit = name as keyof Figures;
    const rounds = seen.get(ours)?.length ?? 0;
    const what = { work: nameOf(ours, cell), unit, better, bar: targets[unit] ?? null, rounds };
    const beside = peer === undefined ? null : { name: peer.name, figures: figuresOf(peer, unit) };
    return row(what, figuresOf(ours, unit), beside);
  });
}
