// The registry's /v2/ API over the embedded store and in-memory blobs, on one machine with crashes
// and disk faults. Most seeds run the artifacts workload: indexes, accessories and foreign layers
// under garbage collection. The others run the push-pull simulation, which needs a registry that
// does not delete untagged images.

import { assert, type Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { createProject } from "@sampan/registry/meta";
import { calmStore, drawStoreSettings, openSimulatedStore } from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { drawLives, type LivesMin, type LivesParts, runLives } from "../lives.ts";
import {
  createBlobsOfSeed,
  installedName,
  installRegistry,
  openRegistry,
} from "../registry-life.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { Artifacts } from "../workloads/artifacts/artifacts.ts";
import { graceMs } from "../workloads/artifacts/model.ts";
import type { QuotaProject } from "../workloads/quota.ts";
import type { Distribution } from "../workloads/registry-client.ts";
import { pushPullSimulation } from "./push-pull.ts";

const pushPullEvery = 4;

export const registry: Simulation = {
  name: "registry",
  summary: "images, indexes, accessories and foreign layers under garbage collection and faults",
  prepare: async () => {
    const runPushPull = await pushPullSimulation.prepare(null);
    const installed = await installRegistry(createLimitedProject);
    return (world, faults) =>
      world.seed % pushPullEvery === 0
        ? runPushPull(world, faults)
        : runArtifacts(world, installed, faults);
  },
};

/** Its limit is never reached. The limit makes the registry count usage, which is then checked. */
const limitedProject = "limited" as QuotaProject;

async function createLimitedProject(store: Store): Promise<void> {
  const created = await createProject(store, {
    name: limitedProject,
    storageLimitBytes: 2 ** 40,
    public: true,
    actor: "simulated",
    nowMs: 0,
  });
  assert(created.ok, "an empty registry accepts a new project");
}

/** Several grace periods, so that content is collected while clients still use the repository. */
const runLength: LivesMin = { durationMs: 40_000, moreMs: 30_000, steps: 60, moreSteps: 120 };
const uploadExpiryMs = 3_600_000;

async function runArtifacts(
  world: SimulatedWorld,
  installed: MemoryEngine,
  faults: Faults,
): Promise<SimulationReport> {
  const problems: string[] = [];
  const problem = (text: string): void => {
    world.trace(`problem ${text}`);
    problems.push(text);
  };
  const { random } = world.env;
  const options = drawLives(world.env, runLength);
  const settings = drawStoreSettings(world.env);
  const engineOptions = { readsPerWait: random.int(20) };
  const blobs = createBlobsOfSeed(world);
  let store: Store | null = null;
  const workload = new Artifacts(world.env.clock, {
    // A quota serializes the writes of its project, which would hide races if every seed had one.
    project: random.int(3) === 0 ? limitedProject : "library",
    store: () => {
      assert(store !== null, "clients start after the store is open");
      return store;
    },
    problem,
  });
  const parts: LivesParts<Distribution> = {
    workloads: [workload],
    firstEngine: (env) => installed.openCheckpoint(installedName, env, engineOptions),
    open: async (env: Env, engine: MemoryEngine, isEnding: boolean) => {
      const opened = await openSimulatedStore(env, engine, isEnding ? calmStore : settings);
      store = opened.api;
      return openRegistry(env, opened, { blobs, graceMs, uploadExpiryMs });
    },
    onCrash: () => blobs.crash(),
    proveLive: (client) => workload.proveLive(client),
    lastCheck: async () => [],
    problem,
    problems,
    faults,
  };
  const report = await runLives(world, parts, options);
  return { ...report, operations: new Map([...report.operations, ...workload.observed]) };
}
