// Measures the downloads of one large file to one node.

import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "#harness/wait";
import {
  childrenCpuSeconds,
  cpuSeconds,
  mainThreadCpuSeconds,
  readMemory,
} from "../harness/process.ts";
import { type Daemons, type FileSharing, mirror, outputOf, startSharing } from "./file-ways.ts";
import { pull } from "./origin.ts";
import { verifyCopy } from "./random-blob.ts";
import { sum } from "./star.ts";
import type { Scene } from "./way.ts";

export type Workload = "first dfget" | "cached dfget" | "hard link" | "runtime pull";

/** Times are in seconds, and memory is in MB. */
export interface Cost {
  readonly time: number;
  /** The client and the agent together. */
  readonly nodeCpu: number;
  readonly agentCpu: number;
  /** The share of `nodeCpu` that the agent's main thread used. */
  readonly mainThreadPercent: number;
  readonly originCpu: number;
  readonly agentMemory: number;
  readonly originMemory: number;
}

/** Daemons that use less CPU time than this in one interval have finished their background work. */
const idle = { cpuSeconds: 0.025, intervalMs: 400 };

/** Runs the workloads in order, on the same daemons. */
export async function measureWorkloads(
  sharing: FileSharing,
  workloads: readonly Workload[],
  scene: Scene,
): Promise<Map<Workload, Cost>> {
  const { blob, star } = scene;
  const [node] = star.nodes;
  if (node === undefined) throw new Error("the network has no node");
  const daemons = await startSharing(sharing, scene);
  const file = outputOf(scene, node, blob);
  const costs = new Map<Workload, Cost>();
  for (const workload of workloads) {
    const cost = await measure(daemons, () =>
      workload === "runtime pull"
        ? pull(scene, { node, address: mirror, hash: blob.hash, file })
        : daemons.dfget(node, blob, workload === "hard link" ? ["--force-hard-link"] : []),
    );
    costs.set(workload, cost);
    await verifyCopy(file, blob);
    rmSync(file);
  }
  return costs;
}

/** The CPU times include the work that the daemons finish after the client has exited. */
async function measure(daemons: Daemons, download: () => Promise<unknown>): Promise<Cost> {
  const { nodePids, originPids } = daemons;
  const read = async () => {
    await untilIdle([...nodePids, ...originPids]);
    return {
      client: childrenCpuSeconds(),
      agent: sum(nodePids.map(cpuSeconds)),
      mainThread: sum(nodePids.map(mainThreadCpuSeconds)),
      origin: sum(originPids.map(cpuSeconds)),
    };
  };
  const before = await read();
  const startMs = performance.now();
  await download();
  const time = (performance.now() - startMs) / 1000;
  const after = await read();
  const used = (part: keyof typeof after) => after[part] - before[part];
  const nodeCpu = used("client") + used("agent");
  const peak = (pids: readonly number[]) => sum(pids.map((pid) => readMemory(pid).recent));
  return {
    time,
    nodeCpu,
    agentCpu: used("agent"),
    mainThreadPercent: (100 * used("mainThread")) / nodeCpu,
    originCpu: used("origin"),
    agentMemory: peak(nodePids),
    originMemory: peak(originPids),
  };
}

async function untilIdle(pids: readonly number[]): Promise<void> {
  await waitFor("idle daemons", async () => {
    const before = sum(pids.map(cpuSeconds));
    await sleep(idle.intervalMs);
    return sum(pids.map(cpuSeconds)) - before < idle.cpuSeconds;
  });
}
