// The common structure of single-machine simulations. A life is the time from one boot to the next
// crash or restart. Clients run in each life; at the end, faults and clients stop and every
// workload checks the result.

import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { Count } from "./count.ts";
import { diskErrorLines } from "./faults/disk-errors.ts";
import type { Faults } from "./faults/faults.ts";
import { planFaults } from "./faults/plan.ts";
import { Machine, type Running } from "./machine.ts";
import type { SimulationReport } from "./simulation.ts";
import {
  type Client,
  type ClientsOptions,
  type RunningClients,
  startClients,
  type Workload,
} from "./workloads/workload.ts";

export interface LivesOptions extends ClientsOptions {
  readonly durationMs: number;
  /** The longest duration of a write without a fault. */
  readonly delayMsMax: number;
}

export interface LivesParts<Target> {
  readonly workloads: readonly Workload<Target>[];
  firstEngine(env: Env): MemoryEngine;
  /**
   * Starts what the clients use. If `isEnding`, it must inject no failures, for the final check.
   */
  open(env: Env, engine: MemoryEngine, isEnding: boolean): Promise<Opened<Target>>;
  /** Discards any other unsynced state at a power loss. */
  onCrash(): void;
  /** Checks that a write succeeds after the faults have stopped. Returns the problems. */
  proveLive(client: Client<Target>): Promise<readonly string[]>;
  /** Runs after the workloads' checks, in the same life. */
  lastCheck(target: Target): Promise<readonly string[]>;
  problem(text: string): void;
  readonly problems: readonly string[];
  readonly faults: Faults;
}

export interface Opened<Target> {
  readonly target: Target;
  /**
   * Stops what was opened. It may call `stopClients`, which resolves when their steps have ended.
   */
  stop(stopClients: () => Promise<void>): Promise<void>;
}

export interface LivesMin {
  readonly durationMs: number;
  /** The most that is added to the duration. */
  readonly moreMs: number;
  /** The number of steps that clients would take if they never had to wait. */
  readonly steps: number;
  readonly moreSteps: number;
}

const shortLives: LivesMin = { durationMs: 5_000, moreMs: 25_000, steps: 100, moreSteps: 1_500 };

/** Draws the duration, the number of clients and pauses that yield the drawn number of steps. */
export function drawLives({ random }: Env, min = shortLives): LivesOptions {
  const durationMs = min.durationMs + random.int(min.moreMs);
  const clients = 1 + random.int(10);
  const steps = min.steps + random.int(min.moreSteps);
  return {
    durationMs,
    clients,
    pauseMsMax: (2 * clients * durationMs) / steps,
    tideMs: 500 + random.int(5_000),
    quietShare: random.int(2) === 0 ? 0 : random.fraction(),
    delayMsMax: random.int(10),
  };
}

export async function runLives<Target>(
  world: SimulatedWorld,
  parts: LivesParts<Target>,
  options: LivesOptions,
): Promise<SimulationReport> {
  const { faults, workloads, problem } = parts;
  const operations = new Count();
  const end: { isNear: boolean; target: Target | null; clients: RunningClients | null } = {
    isNear: false,
    target: null,
    clients: null,
  };
  const boot = async (env: Env, engine: MemoryEngine): Promise<Running> => {
    const opened = await parts.open(env, engine, end.isNear);
    const life = { env, target: opened.target };
    for (const workload of workloads) await workload.setUp({ ...life, slot: 0 });
    const clientsParts = { world, workloads, operations, problem };
    const clients = end.isNear ? null : startClients(life, clientsParts, options);
    end.target = opened.target;
    end.clients = clients;
    return { stop: () => opened.stop(async () => await clients?.stop()) };
  };
  const { firstEngine, onCrash } = parts;
  const machineParts = { firstEngine, boot, onCrash, faults, problem };
  const machine = new Machine(world, machineParts, options.delayMsMax);
  const plan = planFaults(world.env.random, options.durationMs);
  if (plan.some(({ fault }) => fault.type === "write-failure")) world.expectError(diskErrorLines);
  machine.start();
  for (const fault of plan) machine.apply(fault);
  await world.env.clock.sleep(options.durationMs);

  end.isNear = true;
  machine.calm();
  if (machine.isUp) await end.clients?.stop();
  const wrong: string[] = [];
  if (end.target !== null && machine.isWritable) {
    wrong.push(...(await parts.proveLive({ env: world.env, target: end.target, slot: 0 })));
  }
  if (machine.isUp && world.env.random.int(2) === 0) await machine.restart(0);
  else machine.crash(0);
  await machine.up();
  for (const workload of workloads) {
    if (end.target === null) break;
    wrong.push(...(await workload.check({ env: world.env, target: end.target, slot: 0 })));
  }
  if (end.target !== null) wrong.push(...(await parts.lastCheck(end.target)));
  const problems = [...parts.problems, ...wrong];
  return { operations: operations.tally, problems };
}
