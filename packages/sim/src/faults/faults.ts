// Records the faults that a run planned and counts those that it injected. Faults can be skipped to
// find out which ones a failure needs; skipping one does not change the random draws of the plan.

import type { Env } from "@sampan/env";
import { Count, type Tally } from "../count.ts";

export interface TimedFault {
  readonly type: string;
  /** The target of the fault, for the report. */
  readonly of: string;
  /** The delay from now. */
  readonly atMs: number;
}

export class Faults {
  readonly #only: ReadonlySet<number> | null;
  readonly #planned: string[] = [];
  readonly #injected = new Count();

  /** `only` lists the numbers of the faults to inject, starting at 1. Null means all. */
  constructor(only: readonly number[] | null = null) {
    this.#only = only === null ? null : new Set(only);
  }

  /**
   * Call this once for each fault, with a description. Returns false if the fault is to be skipped.
   */
  plan(what: string): boolean {
    this.#planned.push(what);
    return this.#only === null || this.#only.has(this.#planned.length);
  }

  /** Plans the fault and injects it at its time, unless it is skipped. */
  schedule({ clock, log }: Env, { atMs, of, type }: TimedFault, inject: () => void): void {
    if (!this.plan(`${type} of ${of} at ${atMs.toFixed(0)} ms`)) return;
    clock.timer(atMs, () => {
      this.add(type);
      log.info("fault", { type, of });
      inject();
    });
  }

  add(kind: string): void {
    this.#injected.add(kind);
  }

  get planned(): readonly string[] {
    return this.#planned;
  }

  get tally(): Tally {
    return this.#injected.tally;
  }
}
