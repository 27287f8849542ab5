// The simulations by name.

import type { Simulation } from "../simulation.ts";
import { clocks } from "./clocks.ts";
import { features } from "./features.ts";
import { fullDisk } from "./full-disk.ts";
import { jobs } from "./jobs.ts";
import { kv } from "./kv.ts";
import { kvCluster } from "./kv-cluster.ts";
import { kvNode } from "./kv-node.ts";
import { pushPullSimulation } from "./push-pull.ts";
import { quota } from "./quota.ts";
import { rebuild } from "./rebuild.ts";
import { recovery } from "./recovery.ts";
import { registry } from "./registry.ts";
import { replication } from "./replication.ts";
import { replicationDeltas } from "./replication-deltas.ts";
import { swarmAccess } from "./swarm-access.ts";
import { swarmClocks } from "./swarm-clocks.ts";
import { swarmDeltas } from "./swarm-deltas.ts";

export const simulations: readonly Simulation[] = [
  kv,
  kvNode,
  kvCluster,
  registry,
  pushPullSimulation,
  jobs,
  quota,
  fullDisk,
  replication,
  replicationDeltas,
  features,
  recovery,
  rebuild,
  clocks,
  swarmClocks,
  swarmAccess,
  swarmDeltas,
];

export function findSimulation(name: string): Simulation | null {
  return simulations.find((simulation) => simulation.name === name) ?? null;
}
