// Compares TiDB on a standalone Sampan node with TiDB on TiKV, on an earlier release, and on unistore, which
// runs inside TiDB's process. workloads.ts has the workloads.
//
// Unistore needs no network hop and does not sync its writes. On two cores, TiDB alone spends more CPU time
// on a remote store than TiDB and unistore spend together, so no store behind a socket can match it there.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isInstalled } from "#harness/command";
import { missingTikv } from "#harness/tikv";
import { createSampanKv } from "../contenders/sampan-kv.ts";
import { prepareReleasedBuild } from "../contenders/sampan-released.ts";
import { requireTidb } from "../contenders/tidb.ts";
import { ownSetup, peakRow, startTikvNode, tikv } from "../contenders/tikv.ts";
import { untilQuiet, untilSettled } from "../harness/process.ts";
import {
  type BenchOptions,
  BenchRefusal,
  type Better,
  isChosen,
  limitedRow,
  type Row,
  row,
} from "../harness/result.ts";
import { type Figures, openSide, type Side, type StartStore, storeOf } from "./side.ts";
import { goTpcProgram } from "./tpcc.ts";
import { freshStore, release, unistore, type Workload, workloadsOf } from "./workloads.ts";

const ours = "sampan";
const knownPeers = [tikv, unistore, release];
/** A store that is idle for this long has finished the compactions of a table's load. */
const settledMs = 1_000;
/** TiDB's own background requests can keep a store busier than that. */
const settlingMsMax = 10_000;

/** A workload and the names of the sides that it runs on. */
interface Planned {
  readonly workload: Workload;
  readonly names: readonly string[];
}

/** The figures of each round, by the name of the side. */
type Seen = Map<string, Figures[]>;

export async function benchTidb(options: BenchOptions): Promise<Row[]> {
  const plan = planOf(options);
  requirePrograms(plan);
  const setups = new Map<string, StartStore | null>();
  for (const name of new Set(plan.flatMap(({ names }) => names))) {
    setups.set(name, await storeFor(name, options));
  }
  const directory = mkdtempSync(join(tmpdir(), "sampan-tidb-"));
  const opened = new Map<string, Side>();
  try {
    await concurrently([...setups], async ([name, setup]) => {
      opened.set(name, await openSide(name, join(directory, name), setup));
    });
    const rows: Row[] = [];
    const measured = new Map<Workload | undefined, Figures[]>();
    for (const [index, { workload, names }] of plan.entries()) {
      // An idle TiDB still uses CPU time.
      for (const [name, side] of opened) {
        if (!plan.slice(index).some((later) => later.names.includes(name))) await side.stop();
      }
      const sides = names.flatMap((name) => opened.get(name) ?? []);
      for (const { store } of sides) store?.startRecentPeak();
      const seen = await measure(workload, sides, options);
      measured.set(workload, seen.get(ours) ?? []);
      seen.set(freshStore, measured.get(workload.follows) ?? []);
      const found = [...rowsOf(workload, seen), memoryRow(workload, sides, options)];
      await concurrently(sides, async (side) => workload.check?.(side));
      options.report(found);
      rows.push(...found);
    }
    return rows;
  } finally {
    await concurrently([...opened.values()], (side) => side.stop());
    rmSync(directory, { recursive: true, force: true });
  }
}

async function storeFor(name: string, options: BenchOptions): Promise<StartStore | null> {
  if (name === unistore) return null;
  if (name === tikv) return startTikvNode;
  const setup =
    name === release ? { build: await prepareReleasedBuild(release) } : ownSetup(options);
  return createSampanKv("transactional", setup).start;
}

function planOf(options: BenchOptions): Planned[] {
  const peers = options.peers.length > 0 ? options.peers : [unistore, release];
  const unknown = peers.find((name) => ![...knownPeers, "none"].includes(name));
  if (unknown !== undefined) {
    throw new BenchRefusal(`unknown peer ${unknown}; available: ${knownPeers.join(", ")}, none`);
  }
  const all = workloadsOf(options);
  const chosen = all.filter(({ name, needsGoTpc }) => {
    if (!isChosen(name, options.only)) return false;
    if (!needsGoTpc || goTpcProgram() !== null) return true;
    console.error(`${name}: skipped, because GO_TPC does not name a built go-tpc`);
    return false;
  });
  if (chosen.length === 0) {
    const names = all.map(({ name }) => `\n  ${name}`).join("");
    throw new BenchRefusal(`--only leaves no workload to run. The workloads are:${names}`);
  }
  return all.flatMap((workload) => {
    if (chosen.includes(workload)) {
      const beside = knownPeers.filter((name) => name in workload.peers);
      return { workload, names: [ours, ...beside.filter((name) => peers.includes(name))] };
    }
    return chosen.some(({ follows }) => follows === workload) ? { workload, names: [ours] } : [];
  });
}

function requirePrograms(plan: readonly Planned[]): void {
  if (!isInstalled("sysbench"))
    throw new BenchRefusal("sysbench is missing: apt-get install sysbench");
  requireTidb();
  const complaint = plan.some(({ names }) => names.includes(tikv)) ? missingTikv() : null;
  if (complaint !== null) throw new BenchRefusal(complaint);
  const goTpc = goTpcProgram() ?? "";
  if (plan.some(({ workload }) => workload.needsGoTpc) && !isInstalled(goTpc)) {
    throw new BenchRefusal(`GO_TPC names ${goTpc}, which is not a program; give an absolute path`);
  }
}

/** Throws the first failure only when all have ended, so that nothing starts during the cleanup. */
async function concurrently<Item>(
  items: readonly Item[],
  use: (item: Item) => Promise<unknown>,
): Promise<void> {
  const running = items.map(use);
  await Promise.allSettled(running);
  await Promise.all(running);
}

/** The sides alternate. */
async function measure(
  workload: Workload,
  sides: readonly Side[],
  { rounds, warmUp }: BenchOptions,
): Promise<Seen> {
  await concurrently(sides, workload.prepare);
  if (workload.follows === undefined) {
    const onNode = sides.filter(({ store }) => store !== null);
    await concurrently(onNode, (side) => untilQuiet(storeOf(side), settledMs, settlingMsMax));
    await warmUp.run(workload.name, onNode, workload.round);
    // Unistore is compiled ahead of time, so it only has to fill its caches.
    for (const side of sides) if (side.store === null) await workload.round(side);
  }
  const seen: Seen = new Map(sides.map(({ name }) => [name, []]));
  for (let round = 0; round < rounds; round += 1) {
    for (const side of sides) {
      seen.get(side.name)?.push(await workload.round(side));
      if (side.store !== null && sides.length > 1) await untilSettled(side.store);
    }
  }
  return seen;
}

function memoryRow({ name: work }: Workload, sides: readonly Side[], options: BenchOptions): Row {
  const peakOf = (name: string): number[] =>
    sides.flatMap((side) => (side.name === name ? storeOf(side).memory().recent : []));
  return peakRow({ work, unit: "MB, peak of the store" }, peakOf(ours), peakOf(tikv), options);
}

function rowsOf({ name: work, peers, limits }: Workload, seen: Seen): Row[] {
  const units = new Set(seen.get(ours)?.flatMap((figures) => Object.keys(figures)));
  return [...units].flatMap((unit) => {
    const figuresOf = (name: string): number[] =>
      (seen.get(name) ?? []).flatMap((figures) => figures[unit] ?? []);
    const mine = figuresOf(ours);
    const better: Better = unit === "/s" ? "more" : "less";
    const what = { work, unit, better, rounds: mine.length };
    const rows = Object.entries(peers).flatMap(([name, targets]) => {
      const figures = figuresOf(name);
      if (figures.length === 0) return [];
      return row({ ...what, bar: targets[unit] ?? null }, mine, { name, figures });
    });
    const limit = limits?.[unit];
    if (limit !== undefined) rows.push(limitedRow(what, mine, limit));
    return rows.length > 0 ? rows : row(what, mine, null);
  });
}
