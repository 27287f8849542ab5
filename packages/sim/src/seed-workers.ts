// Runs seeds in worker processes, one seed at a time in each. If an uncaught exception ends a
// worker, its seed fails and a new worker continues with the next seed.

import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { type CommandLine, repeatedAs } from "./command-line.ts";
import type { SeedOptions, SeedResult } from "./run-seed.ts";

type WorkerOptions = Pick<CommandLine, "name" | "without">;

export interface SeedRequest extends SeedOptions {
  readonly seed: number;
}

interface SeedsToRun extends SeedOptions {
  readonly seeds: Iterable<number>;
  readonly processes: number;
}

/**
 * Every core runs a worker, so GC threads only add overhead, and each full GC would drop optimized
 * code that the next seed needs. A young generation of 128 MB was slower.
 */
const v8Flags = [
  "--single-threaded-gc",
  "--no-flush-bytecode",
  "--initial-old-space-size=512",
  "--min-semi-space-size=16",
];

/** A worker keeps up to 50 MB of each seed, so a long run would fill the machine's memory. */
const seedsPerWorker = 25;

/** Calls `onResult` in the order of completion, not in the order of the seeds. */
export async function runSeeds(
  workerOptions: WorkerOptions,
  { processes, seeds, ...options }: SeedsToRun,
  onResult: (result: SeedResult) => void,
): Promise<void> {
  const coming = seeds[Symbol.iterator]();
  const run = async (): Promise<void> => {
    let worker: SeedWorker | null = null;
    for (let next = coming.next(), count = 1; !next.done; next = coming.next(), count += 1) {
      worker ??= new SeedWorker(workerOptions);
      const result = await worker.run({ seed: next.value, ...options });
      const isSpent = count % seedsPerWorker === 0;
      if (isSpent) worker.end();
      if (isSpent || result === null) worker = null;
      onResult(result ?? diedAt(next.value, workerOptions));
    }
    worker?.end();
  };
  await Promise.all(Array.from({ length: processes }, run));
}

/** A child process that runs one seed at a time. */
export class SeedWorker {
  readonly #process: ChildProcess;

  constructor({ name, without }: WorkerOptions) {
    const script = fileURLToPath(new URL("./seed-process.js", import.meta.url));
    const args = without === null ? [name] : [name, without];
    const execArgv = [...v8Flags, ...process.execArgv];
    this.#process = fork(script, args, { execArgv, serialization: "advanced" });
  }

  /** Returns null if the process exits during the seed. */
  run(request: SeedRequest): Promise<SeedResult | null> {
    return new Promise((resolve) => {
      const onExit = (): void => resolve(null);
      this.#process.once("exit", onExit);
      this.#process.once("message", (result: SeedResult) => {
        this.#process.off("exit", onExit);
        resolve(result);
      });
      this.#process.send(request);
    });
  }

  end(): void {
    if (this.#process.connected) this.#process.disconnect();
  }
}

function diedAt(seed: number, workerOptions: WorkerOptions): SeedResult {
  return {
    simulation: repeatedAs(workerOptions),
    seed,
    operations: new Map(),
    faults: new Map(),
    planned: [],
    problems: ["the worker process exited; see its output above"],
    virtualMs: 0,
    traceHash: "",
    log: [],
  };
}
