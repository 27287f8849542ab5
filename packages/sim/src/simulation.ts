// The interface of a simulation. It composes the same roles as a server in a world of virtual time,
// runs workloads and faults against them, and checks the result.

import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Tally } from "./count.ts";
import type { Faults } from "./faults/faults.ts";

export interface Simulation {
  readonly name: string;
  /** One line for `--help`. */
  readonly summary: string;
  /** The safeguards that `--without` can disable, each with a description of the resulting bug. */
  readonly checks?: Readonly<Record<string, string>>;
  /**
   * Prepares the state that all seeds share, once and in real time. Work on another thread, such as
   * password hashing, cannot run in a simulated world. `without` is a key of `checks`, or null.
   */
  prepare(without: string | null): Promise<RunSimulation>;
}

/** Runs one seed inside the world. Each fault must first be planned with `faults`. */
export type RunSimulation = (world: SimulatedWorld, faults: Faults) => Promise<SimulationReport>;

export interface SimulationReport {
  /** The clients' operations, counted by kind and outcome. */
  readonly operations: Tally;
  /** The invariant violations. The run passes if there are none. */
  readonly problems: readonly string[];
}

export function sum(tally: Tally): number {
  return [...tally.values()].reduce((total, count) => total + count, 0);
}
