// Clients push, pull and delete single-platform images on one machine that loses power. Every
// acknowledged write must survive, no image may be incomplete, and the event log must record all of
// it. In some seeds the registry uses the strict store, as if it ran on a cluster.

import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { calmStore, drawStoreSettings, openSimulatedStore } from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { drawLives, type LivesParts, type Opened, runLives } from "../lives.ts";
import {
  createBlobsOfSeed,
  installedName,
  installRegistry,
  openRegistry,
} from "../registry-life.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { checkEvents } from "../workloads/push-pull/events.ts";
import { PushPull } from "../workloads/push-pull/push-pull.ts";
import { Recycle } from "../workloads/recycle.ts";
import type { Distribution } from "../workloads/registry-client.ts";

export const pushPullSimulation: Simulation = {
  name: "push-pull",
  summary: "single-platform images only: what every fourth seed of registry runs",
  prepare: async () => {
    const installed = await installRegistry();
    return (world, faults) => runPushPull(world, installed, faults);
  },
};

/** Some seeds wait this long at the end, to check that referenced content survives the sweeps. */
const sweepsMs = 100 * 60_000;
const uploadExpiryMs = sweepsMs / 2;
/** The short grace period is for seeds in which unreferenced blobs are collected. */
const graceMsShort = 10_000;
const collectingMs = 60_000;
const graceMsLong = 30 * 24 * 3_600_000;

async function runPushPull(
  world: SimulatedWorld,
  installed: MemoryEngine,
  faults: Faults,
): Promise<SimulationReport> {
  const problems: string[] = [];
  const problem = (text: string): void => {
    world.trace(`problem ${text}`);
    problems.push(text);
  };
  const drawn = drawLives(world.env);
  const settings = drawStoreSettings(world.env);
  const engineOptions = { readsPerWait: world.env.random.int(20) };
  const blobs = createBlobsOfSeed(world);
  const retainsUnreferenced = world.env.random.int(2) === 0;
  // The run is long enough for several mark and delete phases.
  const durationMs = drawn.durationMs + (retainsUnreferenced ? 0 : collectingMs);
  const options = { ...drawn, durationMs };
  const pushPull = new PushPull(world.env, problem, { retainsUnreferenced });
  const recycle = new Recycle(world.env, problem);
  const workloads = retainsUnreferenced ? [pushPull] : [pushPull, recycle];
  let store: Store | null = null;

  const open = async (
    env: Env,
    engine: MemoryEngine,
    isEnding: boolean,
  ): Promise<Opened<Distribution>> => {
    const opened = await openSimulatedStore(env, engine, isEnding ? calmStore : settings);
    store = opened.api;
    const graceMs = retainsUnreferenced ? graceMsLong : graceMsShort;
    return openRegistry(env, opened, { blobs, graceMs, uploadExpiryMs });
  };

  const parts: LivesParts<Distribution> = {
    workloads,
    firstEngine: (env) => installed.openCheckpoint(installedName, env, engineOptions),
    open,
    onCrash: () => blobs.crash(),
    proveLive: (client) => pushPull.proveLive(client),
    lastCheck: async (target) => {
      const wrong = store === null ? [] : await checkEvents(world.env, store, pushPull.model);
      if (world.env.random.int(4) > 0) return wrong;
      await world.env.clock.sleep(sweepsMs);
      return [...wrong, ...(await pushPull.check({ env: world.env, target, slot: 0 }))];
    },
    problem,
    problems,
    faults,
  };
  return runLives(world, parts, options);
}
