// Rolls out versions of an image as deltas, while their bases vanish and the supernode restarts.

import { createMemoryCodec, type DeltaCodec } from "@sampan/delta";
import { layerVersions } from "@sampan/delta/testing";
import { err, errorMessage } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import { computeDigest, type Digest } from "@sampan/oci/model";
import {
  connectTo,
  createKeys,
  get,
  MiB,
  putImage,
  runAgent,
  runSupernode,
} from "@sampan/p2p/agent/testing";
import { createMemoryPieces, type PieceStore } from "@sampan/p2p/pieces";
import { createMemorySource } from "@sampan/p2p/source";
import { createMemoryNetwork } from "@sampan/p2p/wire";
import { Count } from "../count.ts";
import type { Faults } from "../faults/faults.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";

const repository = "team/app";
/** containerd ends a pull after this long without progress. */
const pullMsMax = 300_000;
/** Each step of the codec takes up to this long, and the faults of a roll-out fall within two steps. */
const stepMsMax = 1_000;

export const swarmDeltas: Simulation = {
  name: "swarm-deltas",
  summary: "agents rebuild new layers from deltas, while bases vanish and the supernode restarts",
  prepare: async () => run,
};

async function run(world: SimulatedWorld, faults: Faults): Promise<SimulationReport> {
  const { clock, random } = world.env;
  const operations = new Count();
  const problems: string[] = [];
  const memory = createMemoryCodec();
  let isDamaging = false;
  const codec: DeltaCodec = {
    ...memory,
    make: (request) => clock.sleep(random.int(stepMsMax)).then(() => memory.make(request)),
    async apply(request) {
      await clock.sleep(random.int(stepMsMax));
      if (isDamaging) return err({ code: "corrupt", message: "the delta is damaged" });
      return await memory.apply(request);
    },
  };
  const source = createMemorySource();
  const network = createMemoryNetwork(world.env, { latencyMs: 1 + random.int(20) });
  const cluster = { network, source, keys: createKeys(), loadCodec: async () => codec };
  let boots = 0;
  const boot = () =>
    runSupernode(world.process(`supernode ${++boots}`).env, cluster, {
      name: "supernode",
      others: [],
    });
  let hub = boot();
  const nodes = Array.from({ length: 2 + random.int(4) }, (_, index) => {
    const name = `agent${index}`;
    const { env } = world.process(name);
    const store = createMemoryPieces(env, { bytesMax: (2 + random.int(8)) * MiB });
    const settings = { name, supernodes: [hub.address], store, downloadRate: MiB / 4 };
    return { ...runAgent(env, cluster, settings), name, store };
  });

  let base: Digest | null = null;
  for (const [version, layer] of layerVersions(random, 0.6 * MiB, 4).entries()) {
    const tag = `v${version}`;
    const digest: Digest = computeDigest(layer);
    const old: Digest | null = base;
    putImage(source, { repository, tag }, [layer]);
    const injected: Promise<unknown>[] = [];
    const maybe = (type: string, of: string, inject: () => Promise<unknown>): void => {
      const atMs = random.int(2 * stepMsMax);
      if (old === null || random.int(5) > 0 || !faults.plan(`${type} of ${of} in ${tag}`)) return;
      faults.add(type);
      injected.push(clock.sleep(atMs).then(inject));
    };
    for (const { agent, name, store } of nodes)
      maybe("lost-base", name, () => remove(agent, store, old));
    maybe("lost-base", "the supernode", () => remove(hub.supernode, hub.pieces, old));
    maybe("bad-delta", "the codec", async () => {
      isDamaging = true;
    });
    maybe("restart", "the supernode", async () => {
      await hub.stop();
      hub = boot();
    });

    const pulls = nodes.map(async ({ agent, name }) => {
      const received = (): number => Object.values(agent.received()).reduce((a, b) => a + b);
      const ask = (path: string) =>
        get(`http://agent/v2/${repository}/${path}?ns=registry.example`, connectTo(agent));
      await clock.sleep(random.int(stepMsMax));
      const [before, beganMs] = [received(), clock.monotonic()];
      await ask(`manifests/${tag}`);
      const { body } = await ask(`blobs/${digest}`);
      if (!body.equals(layer)) problems.push(`${name} got wrong bytes for ${tag}`);
      if (clock.monotonic() - beganMs > pullMsMax) problems.push(`${name} timed out in ${tag}`);
      const isDelta = received() - before < layer.length / 2;
      operations.add(isDelta ? "pull as a delta" : "whole pull");
      if (!isDelta && old !== null && injected.length === 0)
        problems.push(`${name} got all of ${tag} without any fault`);
    });
    for (const pull of await Promise.allSettled([...pulls, ...injected])) {
      if (pull.status === "rejected") problems.push(`${tag}: ${errorMessage(pull.reason)}`);
    }
    isDamaging = false;
    base = digest;
    await clock.sleep(30_000);
  }
  await Promise.all([hub, ...nodes].map((one) => one.stop()));
  return { operations: operations.tally, problems };
}

/** Deletes a blob as an operator's removal does. */
async function remove(
  node: { release(digest: Digest): boolean },
  store: PieceStore,
  digest: Digest | null,
): Promise<void> {
  const held = digest && (await store.find(digest));
  if (held && node.release(held.digest)) held.forget();
  held?.release();
}
