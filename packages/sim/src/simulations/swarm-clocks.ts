// Steps the wall clocks of a swarm's hosts. The mesh has no wall clock, so this runs whole agents and a
// supernode. Certificates need real TLS: see wrong-clocks.test.ts in packages/p2p.

import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import { connectTo, createKeys, get, MiB, runAgent, runSupernode } from "@sampan/p2p/agent/testing";
import { createMemoryPieces } from "@sampan/p2p/pieces";
import { createMemorySource } from "@sampan/p2p/source";
import { createMemoryNetwork } from "@sampan/p2p/wire";
import { Count } from "../count.ts";
import type { Faults } from "../faults/faults.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";

const to1970Ms = -1_700_000_000_000;
const sizesMs = [5 * 60_000, 8 * 3_600_000, 365 * 86_400_000];

interface Swarm {
  readonly hosts: ReadonlyMap<string, SimulatedProcess>;
  /** Pulls a new layer through each agent in turn, and returns the problems. */
  share(): Promise<string[]>;
  stop(): Promise<unknown>;
}

export const swarmClocks: Simulation = {
  name: "swarm-clocks",
  summary: "agents share layers while a host's clock is wrong, and afterwards",
  prepare: async () => run,
};

async function run(world: SimulatedWorld, faults: Faults): Promise<SimulationReport> {
  const { clock, random } = world.env;
  const swarm = startSwarm(world);
  const operations = new Count();
  const problems: string[] = [];
  const steps = [...swarm.hosts].flatMap(([name, host]) =>
    [sizesMs, [...sizesMs.map((ms) => -ms), to1970Ms]].map((choices) => ({
      name,
      host,
      errorMs: choices[random.int(choices.length)] ?? 0,
      order: random.int(1_000),
    })),
  );
  for (const { name, host, errorMs } of steps.sort((a, b) => a.order - b.order)) {
    const isPlanned = faults.plan(`clock-jump of ${name} by ${errorMs} ms`);
    for (const byMs of [errorMs, -errorMs]) {
      if (isPlanned) {
        faults.add("clock-jump");
        host.jumpWallClock(byMs);
      }
      await clock.sleep(2_000 + random.int(3_000));
      for (const problem of await swarm.share()) {
        problems.push(`${problem} after the ${name}'s clock moved by ${byMs} ms`);
      }
      operations.add("share");
    }
  }
  await swarm.stop();
  return { operations: operations.tally, problems };
}

function startSwarm(world: SimulatedWorld): Swarm {
  const source = createMemorySource();
  const network = createMemoryNetwork(world.env, { latencyMs: 1 });
  const cluster = { network, source, keys: createKeys() };
  const hosts = new Map<string, SimulatedProcess>();
  const boot = (name: string) => {
    const host = world.process(name);
    hosts.set(name, host);
    return host.env;
  };
  const hub = runSupernode(boot("supernode"), cluster, { name: "supernode", others: [] });
  const agents = ["seeder", "reader"].map((name) => {
    const env = boot(name);
    const store = createMemoryPieces(env, { bytesMax: 64 * MiB });
    return runAgent(env, cluster, { name, supernodes: [hub.address], store });
  });
  let layers = 0;
  const share = async (): Promise<string[]> => {
    const problems: string[] = [];
    const { fromPeers } = hub.supernode.activity().receivedBytes;
    const { sentBytes } = source;
    layers += 1;
    const content = Buffer.alloc(2 * MiB, layers);
    const digest = source.putBlob("library/app", content);
    const url = `http://agent/v2/library/app/blobs/${digest}?ns=registry.example`;
    for (const { agent, address } of agents) {
      const { body } = await get(url, connectTo(agent));
      if (!body.equals(content)) problems.push(`${address} did not serve the layer`);
      await world.env.clock.sleep(5_000);
    }
    const { nodes, receivedBytes } = hub.supernode.activity();
    if (receivedBytes.fromPeers <= fromPeers) problems.push("no bytes came from a peer");
    const copies = (source.sentBytes - sentBytes) / content.length;
    if (copies !== 1) problems.push(`the registry sent ${copies} copies`);
    const connected = nodes.filter(({ isConnected }) => isConnected).length;
    if (connected !== agents.length) problems.push(`${connected} agents are connected`);
    return problems;
  };
  return { hosts, share, stop: () => Promise.all([hub, ...agents].map((node) => node.stop())) };
}
