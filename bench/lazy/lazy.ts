// Starts a container from a large image on several nodes at once: lazily through agents, lazily from
// the registry, and after a full pull through agents. The registry converts the image once. Every
// round has new nodes and agents, and a supernode that has recorded no start.
//
// All nodes share the machine's cores. On two, CPU time limits every start, the full pull most of all.
// The CPU time of ctr-remote leaves out containerd, which stores its layers.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { adviceFor, missingNeeds } from "#clients/install";
import { stargzNeeds } from "#clients/lazy/stargz-node";
import { ownBuild } from "../contenders/sampan.ts";
import {
  type BenchOptions,
  BenchRefusal,
  isChosen,
  limitedRow,
  type Row,
  row,
} from "../harness/result.ts";
import type { LayeredImage } from "../p2p/layered-image.ts";
import { pushImage, startRegistry } from "../p2p/origin.ts";
import { withScene } from "../p2p/scene.ts";
import { starMissing } from "../p2p/star.ts";
import type { Stage } from "../p2p/way.ts";
import { type Cost, convertInRegistry, convertWithCtrRemote, findCtrRemote } from "./conversion.ts";
import { packageImage } from "./package-image.ts";
import { type Round, type Route, type Start, startOnNodes } from "./starts.ts";

const workloads = ["conversion", "lazy pull", "later node", "full pull"] as const;
const agents: Route = { name: "agents", isLazy: true, hasAgents: true };
const direct: Route = { name: "direct", isLazy: true, hasAgents: false };
const full: Route = { name: "full pull", isLazy: false, hasAgents: true };
const addedMegabytesMax = 150;
const labels: Record<keyof Start, Pick<Row, "work" | "unit">> = {
  seconds: { work: "time to first output", unit: "s" },
  megabytes: { work: "sent by the registry's host", unit: "MB" },
  cpuSeconds: { work: "CPU, all servers", unit: "s" },
};

export async function benchLazy({ only, report, rounds, swarm }: BenchOptions): Promise<Row[]> {
  const wanted = new Set(workloads.filter((name) => isChosen(name, only)));
  if (wanted.size === 0) throw new BenchRefusal(`--only matches none of: ${workloads.join(", ")}`);
  const hasStarts = [...wanted].some((name) => name !== "conversion");
  const missing = hasStarts ? missingNeeds(stargzNeeds) : [];
  const lacking = missing.length > 0 ? adviceFor(missing) : starMissing();
  if (lacking !== null) throw new BenchRefusal(`the benchmark is skipped: ${lacking}`);
  const ctrRemote = findCtrRemote();
  if (ctrRemote === null && wanted.has("conversion")) {
    const remedy = "apt-get install stargz-snapshotter, or name its ctr-remote in BENCH_CTR_REMOTE";
    console.error(`the conversion is not compared with Debian's ctr-remote: ${remedy}`);
  }
  const built = await packageImage(swarm.bytes);
  console.error(`the image has ${built.blobs.length - 1} layers and ${sizeOf(built)}`);

  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const data = join(directory, "origin");
  const withRegistry = <Value>(nodes: number, run: (stage: Stage) => Promise<Value>) =>
    withScene({ directory, links: { nodes, rate: swarm.rate } }, async (stage) => {
      rmSync(join(data, "pieces"), { recursive: true, force: true });
      symlinkSync(data, join(stage.directory, "origin"));
      await startRegistry(stage, ownBuild);
      return await run(stage);
    });
  const rows: Row[] = [];
  /** Leaves a registry with only this image and its copy. Returns the image's reference. */
  const convert = async (source: LayeredImage, peer: string | null): Promise<string> => {
    rmSync(data, { recursive: true, force: true });
    mkdirSync(data, { mode: 0o700 });
    const image = await withRegistry(0, (stage) => pushImage(stage, source));
    const measured = await withRegistry(0, async (stage) => {
      const own = await convertInRegistry(stage, image);
      const other = peer === null ? null : await convertWithCtrRemote(stage, image, peer);
      return conversionRows(`conversion of ${sizeOf(source)}`, own, other);
    });
    report(measured);
    rows.push(...measured);
    return image;
  };
  try {
    if (!hasStarts) {
      await convert(built, ctrRemote);
      return rows;
    }
    // ctr-remote needs minutes for the whole image, so here it gets only the first two layers.
    if (wanted.has("conversion") && ctrRemote !== null)
      await convert(await packageImage(1e6), ctrRemote);
    const image = await convert(built, null);

    const [, warmUp] = built.blobs;
    if (warmUp === undefined) throw new Error("the image has no layers");
    const taken = new Map<Route, Round[]>();
    const runRound = async (route: Route): Promise<void> => {
      const nodes = swarm.nodes + (route.isLazy && wanted.has("later node") ? 1 : 0);
      const options = { image, route, together: swarm.nodes, warmUp };
      const round = await withRegistry(nodes, (stage) => startOnNodes(stage, options));
      taken.set(route, [...(taken.get(route) ?? []), round]);
      const later = round.later === null ? "" : `; a later node: ${describe(round.later)}`;
      console.error(`${route.name}: ${describe(round.together)}${later}`);
    };
    for (let number = 1; number <= rounds; number += 1) {
      await runRound(agents);
      if (wanted.has("lazy pull") || wanted.has("later node")) await runRound(direct);
    }
    // A full pull takes minutes, so it runs once.
    if (wanted.has("full pull")) await runRound(full);
    return [...startRows(taken, swarm.nodes, rounds), ...rows];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function describe({ cpuSeconds, megabytes, seconds }: Start): string {
  const cost = `${megabytes.toFixed(1)} MB from the registry's host, ${cpuSeconds.toFixed(1)} s of CPU`;
  return `first output after ${seconds.toFixed(2)} s, ${cost}`;
}

function sizeOf({ bytes }: LayeredImage): string {
  return `${Math.round(bytes / 1e6)} MB`;
}

function conversionRows(name: string, own: Cost, peer: Cost | null): Row[] {
  const of = (figure: keyof Cost) => peer && { name: "ctr-remote", figures: [peer[figure]] };
  const cpu = { work: `${name}: CPU`, unit: "s", better: "less", rounds: 1 } as const;
  const memory = { ...cpu, work: `${name}: added memory`, unit: "MB" };
  return [
    row({ ...cpu, bar: 1 / 1.2 }, [own.cpuSeconds], of("cpuSeconds")),
    limitedRow(memory, [own.addedMegabytes], addedMegabytesMax),
    ...(peer === null ? [] : [row(memory, [own.addedMegabytes], of("addedMegabytes"))]),
  ];
}

function startRows(
  taken: ReadonlyMap<Route, readonly Round[]>,
  nodes: number,
  rounds: number,
): Row[] {
  const rows: Row[] = [];
  const compare = (when: keyof Round, of: keyof Start) => {
    const figures = (route: Route) =>
      (taken.get(route) ?? []).flatMap((round) => round[when]?.[of] ?? []);
    const group = when === "later" ? "a later node" : `${nodes} nodes`;
    const what = {
      ...labels[of],
      work: `${group}: ${labels[of].work}`,
      better: "less",
      rounds,
    } as const;
    return (route: Route, bar: number | null, name = route.name, share = 1): void => {
      const peer = { name, figures: figures(route).map((figure) => figure * share) };
      if (peer.figures.length > 0) rows.push(row({ ...what, bar }, figures(agents), peer));
    };
  };
  const time = compare("together", "seconds");
  time(full, 5);
  time(direct, 1);
  const sent = compare("together", "megabytes");
  sent(full, null);
  sent(direct, null);
  // Without agents, the host sends each node exactly what it reads.
  sent(direct, 1 / 2, "one node reads", 1 / nodes);
  for (const route of [full, direct]) compare("together", "cpuSeconds")(route, null);
  compare("later", "seconds")(direct, null);
  compare("later", "megabytes")(direct, null);
  return rows;
}
