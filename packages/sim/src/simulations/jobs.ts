// Simulates the job queue on the embedded store, with workers in several processes as on a cluster.
// Workers are killed one at a time, and all together when the store's machine loses power.

import { errorMessage } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { createJobWorker } from "@sampan/registry/jobs";
import { calmStore, drawStoreSettings, openSimulatedStore } from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { drawLives, type LivesParts, runLives } from "../lives.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { Jobs, type JobsTarget } from "../workloads/jobs.ts";

export const jobs: Simulation = {
  name: "jobs",
  summary: "the job queue with several workers, under crashes, disk faults and clock errors",
  prepare: async () => runJobs,
};

async function runJobs(world: SimulatedWorld, faults: Faults): Promise<SimulationReport> {
  const problems: string[] = [];
  const problem = (text: string): void => {
    world.trace(`problem ${text}`);
    problems.push(text);
  };
  // Long enough for leases to be taken over.
  const drawn = drawLives(world.env);
  const options = { ...drawn, durationMs: drawn.durationMs * 3, pauseMsMax: drawn.pauseMsMax * 9 };
  const settings = drawStoreSettings(world.env);
  const readsPerWait = world.env.random.int(20);
  const workload = new Jobs(world, problem);
  let workers: Workers | null = null;
  let processes = 0;
  const newProcess = (owner: string): SimulatedProcess => {
    processes += 1;
    return world.process(`${owner}#${processes}`);
  };
  const parts: LivesParts<JobsTarget> = {
    workloads: [workload],
    firstEngine: (env) => createMemoryEngine(env, { readsPerWait }),
    open: async (env, engine, isEnding) => {
      const store = await openSimulatedStore(env, engine, isEnding ? calmStore : settings);
      const own = new Workers(world, { store: store.api, workload, newProcess, problem });
      workers = own;
      const stop = async (stopClients: () => Promise<void>): Promise<void> => {
        await stopClients();
        await own.stop();
        await store.stop();
      };
      return { target: { store: store.api, killOne: () => own.killOne() }, stop };
    },
    onCrash: () => {
      workers?.killAll();
      workload.died(null);
    },
    proveLive: async () => [],
    lastCheck: async () => [],
    problem,
    problems,
    faults,
  };
  return runLives(world, parts, options);
}

const workersMax = 4;
const clockWrongMsMax = 5_000;
/** The longest delay before a killed worker restarts. */
const awayMsMax = 40_000;

interface Worker {
  readonly owner: string;
  readonly process: SimulatedProcess;
  readonly stopping: AbortController;
  readonly running: Promise<void>;
  isDead: boolean;
}

interface WorkersParts {
  readonly store: Store;
  readonly workload: Jobs;
  newProcess(owner: string): SimulatedProcess;
  problem(text: string): void;
}

/** The workers during one life of the store. */
class Workers {
  readonly #world: SimulatedWorld;
  readonly #parts: WorkersParts;
  readonly #workers = new Map<string, Worker>();
  #isOver = false;

  constructor(world: SimulatedWorld, parts: WorkersParts) {
    this.#world = world;
    this.#parts = parts;
    const count = 1 + world.env.random.int(workersMax);
    // The owners vary, so jobs from the previous life may have to wait for a lease takeover.
    const first = world.env.random.int(workersMax);
    for (let n = 0; n < count; n += 1) this.#start(`registry-${(first + n) % workersMax}`);
  }

  #start(owner: string): void {
    if (this.#isOver) return;
    const { random } = this.#world.env;
    const process = this.#parts.newProcess(owner);
    process.jumpWallClock(random.int(2 * clockWrongMsMax) - clockWrongMsMax);
    const { store, workload } = this.#parts;
    const stopping = new AbortController();
    const kind = workload.kind(process.name, () => worker.isDead);
    const jobWorker = createJobWorker(process.env, { store, kinds: [kind] }, { owner });
    const running = jobWorker.run(stopping.signal).catch((error: unknown) => {
      if (!worker.isDead) this.#parts.problem(`a worker failed: ${errorMessage(error)}`);
    });
    const worker: Worker = { owner, process, stopping, running, isDead: false };
    this.#workers.set(owner, worker);
  }

  killOne(): void {
    const { random, clock } = this.#world.env;
    const all = [...this.#workers.values()].filter(({ isDead }) => !isDead);
    const one = all[random.int(Math.max(1, all.length))];
    if (one === undefined) return;
    this.#kill(one);
    clock.timer(random.int(awayMsMax), () => this.#start(one.owner));
  }

  #kill(worker: Worker): void {
    worker.isDead = true;
    worker.process.kill();
    this.#parts.workload.died(worker.process.name);
  }

  /** Called when the machine crashes. */
  killAll(): void {
    this.#isOver = true;
    for (const worker of this.#workers.values()) if (!worker.isDead) this.#kill(worker);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    const alive = [...this.#workers.values()].filter(({ isDead }) => !isDead);
    for (const { stopping } of alive) stopping.abort();
    await Promise.all(alive.map(({ running }) => running));
  }
}
