// A site replicates versions of a layer as deltas, while their bases vanish and the sites crash.

import { createMemoryCodec, type DeltaCodec } from "@sampan/delta";
import { layerVersions } from "@sampan/delta/testing";
import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { mediaTypes } from "@sampan/oci/model";
import { buildImage, content, type TestImage } from "@sampan/oci/testing";
import { createMirrorPolicies } from "@sampan/registry/replication/testing";
import { Count } from "../count.ts";
import { calmStore } from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { installRegistry } from "../registry-life.ts";
import { Network } from "../replication/network.ts";
import { Site } from "../replication/site.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";

const path = "/v2/library/app";
/** A whole layer of this size is enough to measure the link. */
const layerBytes = 1_200_000;
/** Each step of the codec takes up to this long. */
const stepMsMax = 400;
/** The faults of a version fall within this time after its push, as does its transfer. */
const faultMsMax = 2_000;
const arrivalMsMax = 600_000;

export const replicationDeltas: Simulation = {
  name: "replication-deltas",
  summary: "a replica rebuilds new layers from deltas, while bases vanish and the sites crash",
  prepare: async () => {
    const source = await installRegistry((store) => createMirrorPolicies(store, 1));
    const replica = await installRegistry((store) => createMirrorPolicies(store, 0));
    return (world, faults) => run(world, faults, { source, replica });
  },
};

async function run(
  world: SimulatedWorld,
  faults: Faults,
  installed: Readonly<Record<"source" | "replica", MemoryEngine>>,
): Promise<SimulationReport> {
  const { clock, random } = world.env;
  const operations = new Count();
  const problems: string[] = [];
  const state = { isDamaging: false, rebuilt: 0, hasCrashed: false };
  const memory = createMemoryCodec();
  const deltaCodec = (env: Env): DeltaCodec => ({
    ...memory,
    make: (request) => env.clock.sleep(random.int(stepMsMax)).then(() => memory.make(request)),
    async apply(request) {
      await env.clock.sleep(random.int(stepMsMax));
      const delta = state.isDamaging ? random.bytes(100) : request.delta;
      const applied = await memory.apply({ ...request, delta });
      if (applied.ok) state.rebuilt++;
      return applied;
    },
  });
  const network = new Network(world.env, async () => {});
  const open = (name: "source" | "replica", peers: readonly Site[]): Site =>
    new Site(world, {
      name,
      installed: installed[name],
      policies: peers.length,
      losesQueue: false,
      storeSettings: calmStore,
      faults,
      deltaCodec,
      problem: (text) => void problems.push(text),
      connect: (own) => network.connect(own, name, peers),
    });
  const replica = open("replica", []);
  const source = open("source", [replica]);
  for (const { machine } of [source, replica]) machine.start();

  let earlier: TestImage | null = null;
  for (const [version, bytes] of layerVersions(random, layerBytes, 4).entries()) {
    const tag = `v${version}`;
    const layer = content(mediaTypes.ociLayerGzip, bytes);
    const image = buildImage([{ ...layer, diffId: layer.digest }]);
    await Promise.all([source.machine.up(), replica.machine.up()]);
    if (!(await push(source, tag, image))) problems.push(`the source refuses ${tag}`);

    const rebuiltBefore = state.rebuilt;
    const old: TestImage | null = earlier;
    const injected: Promise<unknown>[] = [];
    const maybe = (type: string, of: string, inject: (base: TestImage) => unknown): void => {
      const atMs = random.int(faultMsMax);
      if (old === null || random.int(6) > 0 || !faults.plan(`${type} of ${of} in ${tag}`)) return;
      faults.add(type);
      injected.push(clock.sleep(atMs).then(() => inject(old)));
    };
    for (const site of [source, replica]) {
      maybe("lost-base", site.name, (base) => remove(site, base));
      maybe("restart", site.name, () => {
        state.hasCrashed = true;
        site.machine.crash(0);
      });
    }
    maybe("bad-delta", "the codec", () => {
      state.isDamaging = true;
    });
    await Promise.all(injected);

    const untilMs = clock.monotonic() + arrivalMsMax;
    const hasArrived = async (): Promise<boolean> =>
      (await replica.request("HEAD", `${path}/manifests/${tag}`))?.status === 200;
    while (!(await hasArrived()) && clock.monotonic() < untilMs) await clock.sleep(1_000);
    const served = await replica.request("GET", `${path}/blobs/${layer.digest}`);
    if (!(await hasArrived()) || !served || !bytes.equals(served.body))
      problems.push(`the replica does not serve ${tag}`);
    const isDelta = state.rebuilt > rebuiltBefore;
    operations.add(isDelta ? "copy as a delta" : "whole copy");
    // After a crash, a layer of this size travels whole to measure the link again.
    if (!isDelta && old !== null && injected.length === 0 && !state.hasCrashed)
      problems.push(`all of ${tag} travelled without any fault`);
    state.isDamaging = false;
    earlier = image;
  }
  return { operations: operations.tally, problems };
}

async function push(site: Site, tag: string, image: TestImage): Promise<boolean> {
  for (const { digest, bytes } of [image.config, ...image.layers])
    await site.request("POST", `${path}/blobs/uploads/?digest=${digest}`, { body: bytes });
  const { mediaType, bytes } = image.manifest;
  const asked = { headers: { "content-type": mediaType }, body: bytes };
  return (await site.request("PUT", `${path}/manifests/${tag}`, asked))?.status === 201;
}

async function remove(site: Site, { manifest, layers }: TestImage): Promise<void> {
  await site.request("DELETE", `${path}/manifests/${manifest.digest}`);
  for (const { digest } of layers) await site.request("DELETE", `${path}/blobs/${digest}`);
}
