// The faults of one run: what was planned, in its order, and how often each kind struck. Some may be left
// out, to find out which of them a failure needs; what is drawn by lot stays the same.

import type { Env } from "@sampan/env";
import { Count, type Tally } from "../simulation.ts";

export interface TimedFault {
  readonly type: string;
  /** Whom it strikes, for a report. */
  readonly of: string;
  /** From now. */
  readonly atMs: number;
}

export class Faults {
  readonly #only: ReadonlySet<number> | null;
  readonly #planned: string[] = [];
  readonly #struck = new Count();

  /** By their numbers, from 1; null: all. */
  constructor(only: readonly number[] | null = null) {
    this.#only = only === null ? null : new Set(only);
  }

  /** To be asked of each one, once. `what` is for people. False: it is left out. */
  plan(what: string): boolean {
    this.#planned.push(what);
    return this.#only === null || this.#only.has(this.#planned.length);
  }

  /** Plans it, and strikes at its time unless it is left out. */
  schedule({ clock, log }: Env, { atMs, of, type }: TimedFault, strike: () => void): void {
    if (!this.plan(`${type} of ${of} at ${atMs.toFixed(0)} ms`)) return;
    clock.timer(atMs, () => {
      this.add(type);
      log.info("fault", { type, of });
      strike();
    });
  }

  add(kind: string): void {
    this.#struck.add(kind);
  }

  get planned(): readonly string[] {
    return this.#planned;
  }

  get tally(): Tally {
    return this.#struck.tally;
  }
}
