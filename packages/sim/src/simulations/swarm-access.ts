// Closes, blocks or deletes some cached images while no client pulls, and then takes their registry down.

import { err, IoError } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import { connectTo, createKeys, get, MiB, runAgent, runSupernode } from "@sampan/p2p/agent/testing";
import { createMemoryPieces } from "@sampan/p2p/pieces";
import { createMemorySource, type Refusal } from "@sampan/p2p/source";
import { createMemoryNetwork } from "@sampan/p2p/wire";
import { Count } from "../count.ts";
import type { Faults } from "../faults/faults.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";

/** One sweep, plus the time for the agent to reconnect and for a slow response. */
const withdrawnMsMax = 11 * 60_000;

interface Image {
  readonly repository: string;
  state: "public" | "private" | "blocked" | "deleted" | "slow" | "failing" | "upstream-down";
}

const refusals: Partial<Record<Image["state"], Pick<Refusal, "status" | "miss">>> = {
  private: { status: 401 },
  blocked: { status: 412 },
  deleted: { status: 404, miss: "absent" },
  failing: { status: 502 },
  "upstream-down": { status: 404 },
};
const withdrawn: readonly Image["state"][] = ["private", "blocked", "deleted"];

export const swarmAccess: Simulation = {
  name: "swarm-access",
  summary: "cached images are closed, blocked or deleted, and are not served in a later outage",
  prepare: async () => run,
};

async function run(world: SimulatedWorld, faults: Faults): Promise<SimulationReport> {
  const { clock, random } = world.env;
  const images = new Map<string, Image>();
  const swarm = startSwarm(world, images);
  const operations = new Count();
  const problems: string[] = [];
  const [projects, repositories] = [1 + random.int(100) * random.int(2), 1 + random.int(8)];
  for (let left = 20 + random.int(280); left > 0; left--) {
    const repository = `p${random.int(projects)}/r${random.int(repositories)}`;
    const digest = swarm.source.putManifest(repository, "v1", Buffer.from(`{"image":${left}}`));
    images.set(digest, { repository, state: "public" });
    if (!(await swarm.isServed(repository, digest))) problems.push(`cannot pull ${digest}`);
    operations.add("pull");
  }
  await clock.sleep(random.int(withdrawnMsMax));

  const all = [...images.values()];
  const counts = [
    ["slow", random.int(30)],
    ["failing", random.int(30) * random.int(2)],
    ["blocked", 1 + random.int(3)],
    ["deleted", 1 + random.int(3)],
    ["private", 1 + random.int(4)],
  ] as const;
  for (const [state, count] of counts) {
    const chosen = Array.from({ length: count }).flatMap(() => all[random.int(all.length)] ?? []);
    if (count === 0 || !faults.plan(`${count} images turn ${state}`)) continue;
    faults.add(`${state}-images`);
    for (const image of chosen) image.state = state;
  }
  if (projects > 1 && faults.plan("the project p0 is a proxy cache and loses its upstream")) {
    faults.add("upstream-down");
    for (const image of all) if (image.repository.startsWith("p0/")) image.state = "upstream-down";
  }
  if (random.int(3) === 0 && faults.plan("the supernode restarts without its records")) {
    faults.add("restart");
    await swarm.replaceSupernode();
  }
  await clock.sleep(withdrawnMsMax);
  if (random.int(3) === 0 && faults.plan("the blocks end")) {
    faults.add("unblock");
    for (const image of all) if (image.state === "blocked") image.state = "public";
    await clock.sleep(withdrawnMsMax);
  }

  swarm.source.manifest = () => Promise.reject(new IoError("unreachable", "the registry is down"));
  const denied = new Set(all.flatMap((each) => (each.state === "private" ? each.repository : [])));
  const hasFailures = all.some(({ state }) => state === "failing");
  for (const [digest, { repository, state }] of images) {
    // A failure right after a denial withdraws the unchecked images of that repository.
    if (!withdrawn.includes(state) && hasFailures && denied.has(repository)) continue;
    const isServed = await swarm.isServed(repository, digest);
    operations.add("pull in the outage");
    if (isServed !== withdrawn.includes(state)) continue;
    problems.push(
      `the ${state} image ${repository}@${digest} is ${isServed ? "served" : "withdrawn"}`,
    );
  }
  await swarm.stop();
  return { operations: operations.tally, problems };
}

function startSwarm(world: SimulatedWorld, images: ReadonlyMap<string, Image>) {
  const source = createMemorySource();
  const { manifest } = source;
  source.manifest = async (wanted, signal) => {
    const state = images.get(wanted.reference)?.state ?? "public";
    if (state === "slow") await world.env.clock.sleep(20_000);
    const refusal = refusals[state];
    if (refusal === undefined) return manifest(wanted, signal);
    return err({ ...refusal, challenge: null, message: state });
  };
  const network = createMemoryNetwork(world.env, { latencyMs: 1 });
  const cluster = { network, source, keys: createKeys(), publicRecords: new Map() };
  const boot = (name: string) =>
    runSupernode(world.process(name).env, cluster, { name: "supernode", others: [] });
  let hub = boot("supernode");
  const { env } = world.process("agent");
  const store = createMemoryPieces(env, { bytesMax: MiB });
  const node = runAgent(env, cluster, { name: "agent", supernodes: [hub.address], store });
  return {
    source,
    async isServed(repository: string, digest: string): Promise<boolean> {
      const url = `http://agent/v2/${repository}/manifests/${digest}?ns=registry.example`;
      return (await get(url, connectTo(node.agent))).status === 200;
    },
    async replaceSupernode(): Promise<void> {
      await hub.stop();
      cluster.publicRecords.delete("supernode");
      hub = boot("new supernode");
    },
    stop: () => Promise.all([hub.stop(), node.stop()]),
  };
}
