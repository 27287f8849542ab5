// Runs one seed of a simulation in a new simulated world.

import { setMaxListeners } from "node:events";
import { errorMessage } from "@sampan/env";
import { createSimulatedWorld, renderLine, type SimulatedWorld } from "@sampan/env/simulated";
import type { Tally } from "./count.ts";
import { Faults } from "./faults/faults.ts";
import type { RunSimulation, SimulationReport } from "./simulation.ts";

export interface SeedResult {
  readonly simulation: string;
  readonly seed: number;
  readonly operations: Tally;
  readonly faults: Tally;
  /** All planned faults, in order. */
  readonly planned: readonly string[];
  /** Empty if the seed passed. */
  readonly problems: readonly string[];
  readonly virtualMs: number;
  /** Equal for two identical runs. */
  readonly traceHash: string;
  /** The latest log lines of all processes. Empty unless the `log` option is set. */
  readonly log: readonly string[];
}

export interface SeedOptions {
  /** The numbers of the faults to inject. Null means all. */
  readonly only?: readonly number[] | null;
  readonly log?: boolean;
}

// A whole cluster runs in one process, so abort signals have many listeners.
setMaxListeners(0);

/** The limit that ends a stuck run. Normal runs take minutes or hours of virtual time. */
const virtualHoursMax = 24;
/** Many problems usually share one cause, which the first ones show. */
const problemsMax = 20;

/** `run` is the result of the simulation's `prepare`. */
export async function runSeed(
  { name, run }: { readonly name: string; readonly run: RunSimulation },
  seed: number,
  { log = false, only = null }: SeedOptions = {},
): Promise<SeedResult> {
  const world = createSimulatedWorld(seed, { buggify: true });
  const faults = new Faults(only);
  let report: SimulationReport;
  try {
    report = await world.drive(Promise.race([run(world, faults), deadline(world)]));
  } catch (error) {
    report = { operations: new Map(), problems: [describe(error)] };
  }
  const { operations, problems } = report;
  const more = problems.length - problemsMax;
  return {
    simulation: name,
    seed,
    operations,
    faults: faults.tally,
    planned: faults.planned,
    problems: [...problems.slice(0, problemsMax), ...(more > 0 ? [`… and ${more} more`] : [])],
    virtualMs: world.nowMs(),
    traceHash: world.traceHash(),
    log: log ? world.lines.map(renderLine) : [],
  };
}

/** Sleeps hour by hour, so that a pause of the main process counts as one hour at most. */
async function deadline(world: SimulatedWorld): Promise<never> {
  for (let hour = 0; hour < virtualHoursMax; hour += 1) await world.env.clock.sleep(3_600_000);
  throw new Error(`the run did not finish within ${virtualHoursMax} hours of virtual time`);
}

function describe(error: unknown): string {
  const stack =
    typeof error === "object" && error !== null && "stack" in error ? error.stack : null;
  return typeof stack === "string" ? stack : errorMessage(error);
}
