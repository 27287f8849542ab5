// What one seed of a simulation does and tells. A simulation composes the same roles as a server
// does, in a world of virtual time, lets workloads and faults loose on them, and asks the checkers.

import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Faults } from "./faults/faults.ts";

export interface Simulation {
  readonly name: string;
  /** One line for `--help`. */
  readonly summary: string;
  /** Checks of the product that `--without` can take out, by name, with what happens then. */
  readonly checks?: Readonly<Record<string, string>>;
  /**
   * What all seeds begin with, made once and in real time: work that leaves the thread, as the hash
   * of a password does, has no place in a world. `without` is one of `checks`, null: none.
   */
  prepare(without: string | null): Promise<Play>;
}

/** Plays one seed, all of it within the world. Each fault is planned with `faults` first. */
export type Play = (world: SimulatedWorld, faults: Faults) => Promise<SimulationReport>;

export interface SimulationReport {
  /** What clients did, by kind and outcome. */
  readonly operations: Tally;
  /** What must not have happened; the run passes when there is none. */
  readonly problems: readonly string[];
}

/** How often each thing happened. */
export type Tally = ReadonlyMap<string, number>;

export class Count {
  readonly #counts = new Map<string, number>();
  #total = 0;

  get total(): number {
    return this.#total;
  }

  add(name: string): void {
    this.#total += 1;
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  get tally(): Tally {
    return new Map([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}

export function sum(tally: Tally): number {
  return [...tally.values()].reduce((total, count) => total + count, 0);
}
