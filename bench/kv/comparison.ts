// Compares Sampan's stores with etcd and an earlier release on durable puts, read-modify-write
// transactions and up-to-date reads, at several concurrencies. kv.ts and cluster.ts choose the stores and
// the targets.
//
// etcd reads more slowly after many writes, so reads are measured twice: right after the puts, and
// after all servers have restarted on their data.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { StoreSetup } from "../contenders/sampan-kv.ts";
import { prepareReleasedBuild } from "../contenders/sampan-released.ts";
import type { Contender } from "../harness/process.ts";
import type { Served } from "../harness/process-group.ts";
import {
  type BenchOptions,
  BenchRefusal,
  type Better,
  isChosen,
  limitedRow,
  type Row,
  row,
} from "../harness/result.ts";
import { type KvLoad, type KvLoadProgram, kvLoadProgram } from "./load.ts";

const secondsPerRound = 2;
const releases = ["0.3.0", "0.4.0", "0.5.0"] as const;
const kinds = ["transactional", "raw"] as const;
type Kind = (typeof kinds)[number];

export interface KvContender extends Pick<Contender, "name" | "missing"> {
  /** Starts on the data that an earlier start left in `directory`. */
  start(directory: string): Promise<Served>;
  /** Discards the earlier versions of all keys. */
  compact?(server: Served): Promise<void>;
}

export interface KvComparison {
  sampan(kind: Kind, setup: StoreSetup): KvContender;
  readonly etcd: KvContender;
  readonly flights: readonly number[];
  readonly reads: readonly KvLoad["work"][];
  /** The target ratios, by kind and work, requests in flight, and peer. */
  readonly targets: Readonly<Record<`${Kind} ${string}, ${number}, ${string}`, Partial<Figures>>>;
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
interface Cell extends KvLoad {
  /** The suffix of the row's name, such as " after the puts". */
  readonly when: string;
  /** The kinds of Sampan's stores whose rows were chosen. */
  readonly kinds: readonly Kind[];
}

interface Entrant {
  readonly contender: KvContender;
  /** Null for this tree. */
  readonly peerName: string | null;
  /** The kinds whose rows it appears in. */
  readonly kinds: readonly Kind[];
}

type Started = Entrant & { readonly server: Served };

export async function compareKv(comparison: KvComparison, options: BenchOptions): Promise<Row[]> {
  const cellsOf = (works: readonly KvLoad["work"][], when: string): Cell[] =>
    chosenCells(works, { when, flights: comparison.flights, only: options.only });
  const puts = cellsOf(["put"], "");
  const readsAfter = cellsOf(comparison.reads, " after the puts");
  const reads = cellsOf(comparison.reads, "");
  const updates = cellsOf(["read-modify-write"], "");
  const cells = [...puts, ...readsAfter, ...reads, ...updates];
  if (cells.length === 0) throw new BenchRefusal(`no workload's name contains "${options.only}"`);
  const entrants = await entrantsOf(comparison, cells, options);
  const program = await kvLoadProgram();
  const directory = mkdtempSync(join(tmpdir(), "sampan-kv-"));
  const running: Started[] = [];
  const start = async (): Promise<void> => {
    for (const entrant of entrants) {
      const folder = join(directory, entrant.peerName ?? "sampan");
      mkdirSync(folder, { recursive: true });
      running.push({ ...entrant, server: await entrant.contender.start(folder) });
    }
  };
  const stop = async (): Promise<void> => {
    await Promise.all(running.splice(0).map(({ server }) => server.stop()));
  };
  const measure = (some: readonly Cell[]): Promise<Row[]> =>
    measureAll(program, running, { ...options, comparison, cells: some });
  try {
    await start();
    for (const { server } of running) await program.fill(server);
    const putRows = await measure(puts);
    const readAfterRows = await measure(readsAfter);
    await stop();
    await start();
    const readRows = await measure(reads);
    // This comes last, because it begins with a read, and its writes would slow etcd's other reads.
    const updateRows = await measure(updates);
    return [...putRows, ...updateRows, ...readAfterRows, ...readRows];
  } finally {
    await stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

function chosenCells(
  works: readonly KvLoad["work"][],
  { when, flights, only }: { when: string; flights: readonly number[]; only: string },
): Cell[] {
  return works.flatMap((work) =>
    flights.flatMap((inFlight) => {
      const cell = { work, inFlight, seconds: secondsPerRound, when, kinds };
      // The raw API has no transactions.
      const able = kinds.filter((kind) => kind !== "raw" || work !== "read-modify-write");
      const chosen = able.filter((kind) => isChosen(`${kind} ${describe(cell)}`, only));
      return chosen.length === 0 ? [] : { ...cell, kinds: chosen };
    }),
  );
}

/** Returns only the servers that some cell needs. */
async function entrantsOf(
  { sampan, etcd }: KvComparison,
  cells: readonly Cell[],
  { peers, memoryLimit }: BenchOptions,
): Promise<Entrant[]> {
  const known = [etcd.name, ...releases];
  const unknown = peers.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new BenchRefusal(`unknown peer ${unknown}; available: ${known.join(", ")}`);
  }
  const stores = (peerName: string | null, setup: StoreSetup): Entrant[] =>
    kinds
      .filter((kind) => cells.some((cell) => cell.kinds.includes(kind)))
      .map((kind) => ({ contender: sampan(kind, setup), peerName, kinds: [kind] }));
  const entrants = stores(null, { memoryLimit });
  if (peers.includes(etcd.name)) {
    const complaint = etcd.missing();
    if (complaint !== null) throw new BenchRefusal(complaint);
    entrants.push({ contender: etcd, peerName: etcd.name, kinds });
  }
  for (const release of releases.filter((each) => peers.includes(each))) {
    entrants.push(...stores(release, { build: await prepareReleasedBuild(release) }));
  }
  return entrants;
}

interface Measurement extends BenchOptions {
  readonly comparison: KvComparison;
  readonly cells: readonly Cell[];
}

async function measureAll(
  program: KvLoadProgram,
  running: readonly Started[],
  measurement: Measurement,
): Promise<Row[]> {
  const { comparison, cells, rounds, warmUp, report } = measurement;
  const askedFor = (cell: Cell): Started[] =>
    running.filter((each) => each.kinds.some((kind) => cell.kinds.includes(kind)));
  for (const cell of cells) {
    await warmUp.run(describe(cell), askedFor(cell), ({ server }) => program.load(server, cell));
  }
  // The versions that the warm-up wrote must not slow a peer.
  if (cells.some(({ work }) => !comparison.reads.includes(work))) {
    for (const { contender, server } of running) await contender.compact?.(server);
  }
  const rows: Row[] = [];
  for (const cell of cells) {
    const seen = await alternate(program, askedFor(cell), cell, rounds);
    const found = cell.kinds.flatMap((kind) => rowsOf(kind, cell, seen, measurement));
    report(found);
    rows.push(...found);
  }
  return rows;
}

function describe({ work, inFlight, when }: Cell): string {
  return `${work}${when}, ${inFlight} in flight`;
}

/** A server and the figures of its rounds. */
type Seen = Started & { readonly rounds: Figures[] };

/** Runs each round on every server before starting the next round. */
async function alternate(
  program: KvLoadProgram,
  asked: readonly Started[],
  load: KvLoad,
  roundCount: number,
): Promise<Seen[]> {
  const seen = asked.map((each): Seen => ({ ...each, rounds: [] }));
  for (const { server } of seen) server.startRecentPeak();
  for (let round = 0; round < roundCount; round += 1) {
    for (const { server, rounds } of seen) {
      const before = server.cpuSeconds();
      const times = await program.load(server, load);
      const { count, p50Ms, p99Ms } = times;
      rounds.push({
        "/s": count / times.seconds,
        "ms, p50": p50Ms,
        "ms, p99": p99Ms,
        "CPU µs": ((server.cpuSeconds() - before) * 1e6) / times.total,
      });
    }
  }
  return seen;
}

function rowsOf(
  kind: Kind,
  cell: Cell,
  seen: readonly Seen[],
  { comparison, rounds, memoryLimit }: Measurement,
): Row[] {
  // This tree's store is the first entrant of each kind.
  const [ours, ...peers] = seen.filter((each) => each.kinds.includes(kind));
  if (ours === undefined) throw new Error(`no ${kind} store has run`);
  const work = `${kind} ${describe(cell)}`;
  const rows = Object.entries(units).flatMap(([name, better]) => {
    const unit = name as keyof Figures;
    const figuresOf = (each: Seen): number[] => each.rounds.map((figures) => figures[unit]);
    const what = { work, unit, better, rounds };
    if (peers.length === 0) return row(what, figuresOf(ours), null);
    return peers.map((peer) => {
      const targets =
        comparison.targets[`${kind} ${cell.work}, ${cell.inFlight}, ${peer.peerName}`];
      const beside = { name: peer.peerName ?? "", figures: figuresOf(peer) };
      return row({ ...what, bar: targets?.[unit] ?? null }, figuresOf(ours), beside);
    });
  });
  const memory = { work, unit: "MB, peak", rounds: 1 };
  return [...rows, limitedRow(memory, [ours.server.memory().recent], memoryLimit.megabytes)];
}
