// Compares the registry with its peers on manifests, blobs, lists and memory.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { previousVersion } from "#clients/swarm/released";
import { run } from "#harness/command";
import { distribution } from "../contenders/distribution.ts";
import { harbor } from "../contenders/harbor.ts";
import { adminPassword, createSampan } from "../contenders/sampan.ts";
import { releasedPeer } from "../contenders/sampan-released.ts";
import { zot } from "../contenders/zot.ts";
import { type Contender, type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { catalogWork, prepareLists, prepareTags, tagsWorks } from "./lists.ts";
import { loadProgramsMissing } from "./load.ts";
import { manyGetsWork, memoryWork, prepareManyGets } from "./pulls.ts";
import { skopeoMissing, skopeoPushWork } from "./skopeo.ts";
import { storeWorks, withRegistryOnEachStore } from "./stores.ts";
import { withEachWorkerCount } from "./workers.ts";
import { firstGetWork, getWork, manifestWork, prepare, putWork, type Work } from "./works.ts";

const peersKnown: Record<string, Contender> = {
  distribution,
  zot,
  harbor,
  [previousVersion]: releasedPeer(previousVersion),
};
/** The targets are relative to this peer. */
const targetPeer = "distribution";
/** No request rate may fall below this share of the last release's. */
const releaseRateShareMin = 0.95;
/** Long enough that the requests still open at the end hardly lower Harbor's figures. */
const harborLoadSeconds = 15;

export async function benchRegistry(options: BenchOptions): Promise<Row[]> {
  const peers = options.peers.map((name) => {
    const peer = peersKnown[name];
    if (peer === undefined) {
      throw new BenchRefusal(
        `unknown peer ${name}; available: ${Object.keys(peersKnown).join(", ")}`,
      );
    }
    return peer;
  });
  if (peers.includes(harbor) && peers.length > 1) {
    throw new BenchRefusal("harbor needs tokens and the other peers do not; run it separately");
  }
  const withLogin = options.peers.includes(previousVersion)
    ? [releasedPeer(previousVersion, "password")]
    : [];
  const contenders = [createSampan("none"), createSampan("password"), ...peers, ...withLogin];
  const missing = [loadProgramsMissing(), ...contenders.map((each) => each.missing())];
  const complaints = missing.filter((text) => text !== null);
  if (complaints.length > 0) throw new BenchRefusal(complaints.join("\n"));
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  try {
    if (options.only.includes("workers")) {
      return await compareSetups("by workers", withEachWorkerCount, directory, options);
    }
    // No other workload has this word in its name.
    if (options.only.includes("store")) {
      return await compareSetups("by store", withRegistryOnEachStore, directory, options);
    }
    return await comparePeers(contenders, directory, options);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function compareSetups(
  prefix: string,
  withRegistries: typeof withRegistryOnEachStore,
  directory: string,
  options: BenchOptions,
): Promise<Row[]> {
  const works = storeWorks(directory, prefix).filter(({ name }) => name.includes(options.only));
  if (works.length === 0) return [];
  return await withRegistries(directory, async (registries) => {
    const rows: Row[] = [];
    for (const work of works) rows.push(...(await compare(work, registries, options)));
    return rows;
  });
}

async function comparePeers(contenders: Contender[], directory: string, options: BenchOptions) {
  const running: Running[] = [];
  try {
    for (const contender of contenders) running.push(await contender.start(directory));
    const rows = await measure(running, directory, options);
    // Harbor's CPU time and memory may be unknown.
    return rows.filter(({ peer }) => !Number.isNaN(peer));
  } finally {
    await Promise.all(running.map((server) => server.stop()));
  }
}

async function measure(servers: Running[], directory: string, options: BenchOptions) {
  // Harbor always requires a token, so beside it Sampan does too.
  const needsTokens = servers.some(({ name }) => name === harbor.name);
  const timed = servers.map((each) =>
    needsTokens ? { ...each, loadSeconds: harborLoadSeconds } : each,
  );
  const [open, closed, ...others] = timed as [Running, Running, ...Running[]];
  // A release runs twice, like this tree, so that requests with a token are compared with the same.
  const peers = others.filter((each) => !isRelease(each) || each.password === undefined);
  const tokenPeers = others.filter((each) => !isRelease(each) || each.password !== undefined);
  const authed = { ...closed, password: adminPassword };
  const ours = needsTokens ? authed : open;
  const rows: Row[] = [];
  await new Promise((resolve) => setTimeout(resolve, 5_000));
  rows.push(...idleMemory(ours, peers));
  await prepare([open, authed, ...others]);
  const manifests = (suffix = "") => [
    manifestWork("GET", directory, suffix),
    manifestWork("HEAD", directory, suffix),
  ];
  const file = join(directory, "big");
  const skopeo = skopeoMissing();
  if (skopeo !== null) console.error(`the push by skopeo is left out: ${skopeo}`);
  // Harbor accepts no token for the catalog, so this would measure its password check.
  const lists: Group = needsTokens
    ? { prepare: prepareTags, works: tagsWorks(directory) }
    : { prepare: prepareLists, works: [...tagsWorks(directory), catalogWork(directory)] };
  const groups: Group[] = [
    { works: manifests() },
    {
      compared: [authed, ...tokenPeers],
      works: needsTokens ? [] : manifests(", Sampan with a token"),
    },
    { works: [putWork(file), firstGetWork(file), getWork(file)] },
    { prepare: prepareManyGets, works: [manyGetsWork(directory), memoryWork(directory)] },
    { works: skopeo === null ? [skopeoPushWork(directory)] : [] },
    lists,
  ];
  for (const { compared = [ours, ...peers], prepare: prepareGroup, works } of groups) {
    const chosen = works.filter(({ name }) => name.includes(options.only));
    if (chosen.length > 0) await prepareGroup?.(compared);
    for (const work of chosen) rows.push(...(await compare(work, compared, options)));
  }
  rows.push(...peakMemory(ours, peers));
  return rows;
}

/** Workloads that share their preparation. */
interface Group {
  /** Sampan and its peers. Defaults to those without authentication. */
  readonly compared?: Running[];
  readonly prepare?: (servers: readonly Running[]) => Promise<void>;
  readonly works: readonly Work[];
}

/** Runs each round on every server before starting the next round. */
async function compare(work: Work, servers: Running[], options: BenchOptions): Promise<Row[]> {
  const [ours, ...peers] = servers as [Running, ...Running[]];
  const seen = new Map<string, Record<string, number>[]>(servers.map((each) => [each.name, []]));
  const runRound = async (server: Running, round: number) => {
    const figures = await work.round(server, round);
    // Harbor goes on logging pulls, which would slow the next measurement.
    if (server.name === harbor.name) await untilQuiet(server);
    return figures;
  };
  // Rounds with the same number write the same large blobs and list entries, which limits the growth.
  await options.warmUp.run(
    work.name,
    servers,
    (server) => runRound(server, options.rounds),
    work.warmUpRoundsMax,
  );
  await run("sync", []);
  for (let round = 0; round < options.rounds; round += 1) {
    for (const server of servers) seen.get(server.name)?.push(await runRound(server, round));
    console.error(`${work.name}: round ${round + 1} of ${options.rounds}`);
  }
  const figuresOf = (server: Running, name: string) =>
    (seen.get(server.name) ?? []).map((figures) => figures[name] ?? Number.NaN);
  return Object.entries(work.figures).flatMap(([name, better]) => {
    const what = { work: work.name, unit: name, better, rounds: options.rounds };
    const mine = figuresOf(ours, name);
    if (peers.length === 0) return [row(what, mine, null)];
    return peers.map((peer) => {
      const bar = targetOf(work, name, peer);
      return row({ ...what, bar }, mine, { name: peer.name, figures: figuresOf(peer, name) });
    });
  });
}

function targetOf(work: Work, unit: string, peer: Running): number | null {
  if (isRelease(peer)) return unit === "req/s" ? releaseRateShareMin : null;
  return peer.name === targetPeer ? (work.targets?.[unit] ?? null) : null;
}

function isRelease({ name }: Running): boolean {
  return name === previousVersion;
}

function idleMemory(ours: Running, peers: Running[]): Row[] {
  return memoryRows("idle memory after startup", ours, peers, (each) => each.memory().now);
}

function peakMemory(ours: Running, peers: Running[]): Row[] {
  return memoryRows("memory, peak of this run", ours, peers, (each) => each.memory().peak);
}

function memoryRows(
  work: string,
  ours: Running,
  peers: Running[],
  read: (server: Running) => number,
): Row[] {
  const what = { work, unit: "MB", better: "less", rounds: 1 } as const;
  if (peers.length === 0) return [row(what, [read(ours)], null)];
  return peers.map((peer) => row(what, [read(ours)], { name: peer.name, figures: [read(peer)] }));
}
