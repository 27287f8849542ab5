// Two registries share a store that loses its last commits, and blobs that get lost or altered.

import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import type { Store } from "@sampan/kv/txn";
import { createRegistry } from "@sampan/registry";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { brokenInvariants } from "@sampan/registry/meta/invariants";
import { startCopy } from "../recovery/copies.ts";
import { damageBlob } from "../recovery/damage.ts";
import { failOverWithoutLoss, loseCommits } from "../recovery/failovers.ts";
import { Installation, type InstallationParts } from "../recovery/installation.ts";
import { plantedFaults } from "../recovery/planted.ts";
import { Users } from "../recovery/users.ts";
import { installRegistry } from "../registry-life.ts";
import { registryOptions } from "../replication/site.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { sendToApi } from "../workloads/api-client.ts";

export const recovery: Simulation = {
  name: "recovery",
  summary:
    "two registries whose store loses commits or is copied, and whose blobs are lost or altered",
  checks: plantedFaults,
  prepare: async (without) => {
    const installed = await installWithApi();
    return (world, faults) => runRecovery(world, { installed, without, faults });
  },
};

const incidents: Readonly<Record<string, (users: Users) => Promise<void>>> = {
  "lost-commits": loseCommits,
  failover: failOverWithoutLoss,
  "lost-blob": async (users) => damageBlob(users, await users.work(), "lost"),
  "altered-blob": async (users) => damageBlob(users, await users.work(), "altered"),
};

async function runRecovery(
  world: SimulatedWorld,
  parts: Omit<InstallationParts, "problem">,
): Promise<SimulationReport> {
  const { env } = world;
  const problems: string[] = [];
  const installation = new Installation(world, {
    ...parts,
    problem: (text) => problems.push(text),
  });
  const users = new Users(env, installation, problems);
  const planned = Object.entries(incidents)
    .map(([type, run]) => ({ type, run, order: env.random.fraction() }))
    .filter(({ type }) => parts.faults.plan(type))
    .sort((one, other) => one.order - other.order)
    .slice(0, world.seed % 2 === 0 ? 4 : 2);
  // It comes last, because the copy replaces the original.
  if (parts.faults.plan("copy")) planned.push({ type: "copy", run: startCopy, order: 1 });
  world.expectError(/the connection to the database broke|may have lost commits/);
  world.expectError(/damaged|read blob \S+: not found/);
  await installation.setUp({ replicate_deletion: true });
  for (const { type, run } of planned) {
    if (problems.length > 0) break;
    parts.faults.add(type);
    env.log.info("fault", { type });
    await run(users);
  }
  problems.push(...(await installation.database.read(brokenInvariants)));
  return { operations: users.operations.tally, problems };
}

export async function installWithApi(): Promise<InstallationParts["installed"]> {
  const installed = await installRegistry();
  await installRegistry(loadApi);
  return installed;
}

/** The first request to the management API loads modules, which takes real time. */
export async function loadApi(store: Store): Promise<void> {
  const { env } = createSimulatedWorld(0);
  const registry = createRegistry(env, { store, blobs: createMemoryBlobs(env) }, registryOptions);
  await sendToApi(registry, "POST", "labels", { name: "first", scope: "g" });
  await registry.close();
}
