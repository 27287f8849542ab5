// Compares the CPU time and memory of commands, starts and pulls with an earlier release, distribution
// and nginx. Every round starts new processes, one program at a time.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isInstalled } from "#harness/command";
import type { Build } from "../contenders/sampan.ts";
import { installedBuild } from "../contenders/sampan-installed.ts";
import { prepareReleasedBuild } from "../contenders/sampan-released.ts";
import { type BenchOptions, BenchRefusal, isChosen, type Row } from "../harness/result.ts";
import type { Blob } from "../p2p/way.ts";
import { measureP2p, writeLayers } from "./p2p.ts";
import {
  type BlobServer,
  distributionServer,
  measurePulls,
  nginxServer,
  sampanServer,
} from "./pulls.ts";
import {
  baseline,
  type Figures,
  type Line,
  p2pLines,
  plainLines,
  rowsOf,
  startLines,
  tlsLines,
} from "./rows.ts";
import { type Site, withSite } from "./site.ts";
import { measureStarts } from "./starts.ts";

/** Each command is also the name of its Debian package. */
const otherServers = [
  { name: "distribution", command: "docker-registry", start: distributionServer },
  { name: "nginx", command: "nginx", start: nginxServer },
];
const peersKnown = [baseline, ...otherServers.map(({ name }) => name)];

export async function benchFootprint(options: BenchOptions): Promise<Row[]> {
  const peers = options.peers.length === 0 ? peersKnown : options.peers;
  const unknown = peers.find((name) => name !== "none" && !peersKnown.includes(name));
  if (unknown !== undefined) {
    throw new BenchRefusal(`unknown peer ${unknown}; available: ${peersKnown.join(", ")}, none`);
  }
  const others = otherServers.filter(({ name }) => peers.includes(name));
  const missing = ["curl", ...others.map(({ command }) => command)].filter(
    (each) => !isInstalled(each),
  );
  if (missing.length > 0)
    throw new BenchRefusal(`programs missing: apt-get install ${missing.join(" ")}`);

  const home = mkdtempSync(join(tmpdir(), "sampan-footprint-"));
  const rows: Row[] = [];

  async function compare<Program>(
    lines: readonly Line[],
    programs: ReadonlyMap<string, Program>,
    measure: (site: Site, program: Program) => Promise<Figures>,
  ): Promise<void> {
    const chosen = lines.filter(({ work }) => isChosen(work, options.only));
    if (chosen.length === 0) return;
    const taken: Record<string, Figures[]> = {};
    for (let round = 1; round <= options.rounds; round += 1) {
      for (const [name, program] of programs) {
        const figures = await withSite(home, (site) => measure(site, program));
        taken[name] = [...(taken[name] ?? []), figures];
        const shown = Object.entries(figures).map(([key, value]) => `${key} ${value.toFixed(2)}`);
        console.error(`round ${round} of ${options.rounds}, ${name}: ${shown.join(", ")}`);
      }
    }
    const finished = chosen.flatMap((line) => rowsOf(line, taken));
    options.report(finished);
    rows.push(...finished);
  }

  try {
    const builds = new Map<string, Build>([["sampan", installedBuild(join(home, "sampan"))]]);
    if (peers.includes(baseline)) builds.set(baseline, await prepareReleasedBuild(baseline));
    const servers = new Map<string, BlobServer>();
    for (const [name, build] of builds) servers.set(name, sampanServer(build));
    for (const { name, start } of others) servers.set(name, start);

    await compare(startLines, builds, measureStarts);
    await compare(plainLines, servers, (site, start) => measurePulls(site, start, "http"));
    await compare(tlsLines, servers, (site, start) => measurePulls(site, start, "https"));
    let layers: readonly Blob[] | undefined;
    await compare(p2pLines, builds, (site, build) => {
      layers ??= writeLayers(home);
      return measureP2p(site, build, layers);
    });
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
  if (rows.length === 0)
    throw new BenchRefusal(`no workload's name contains "${options.only}"; see --help`);
  return rows;
}
