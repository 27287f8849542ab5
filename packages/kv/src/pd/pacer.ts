// Divides long work among turns of the event loop, so that timestamps and Raft heartbeats do not wait.

import type { Clock } from "@sampan/env";

export class Pacer {
  readonly #clock: Clock;
  readonly #stepsPerTurn: number;
  #steps = 0;
  #pause: Promise<void> | null = null;

  constructor(clock: Clock, stepsPerTurn = 1_000) {
    this.#clock = clock;
    this.#stepsPerTurn = stepsPerTurn;
  }

  /** Counts a step, and returns true if the caller must pause. All callers share one budget. */
  step(): boolean {
    return ++this.#steps >= this.#stepsPerTurn;
  }

  pause(): Promise<void> {
    this.#pause ??= this.#clock.sleep(0).then(() => {
      this.#pause = null;
      this.#steps = 0;
    });
    return this.#pause;
  }

  async each<Item>(items: Iterable<Item>, visit: (item: Item) => unknown): Promise<void> {
    for (const item of items) {
      visit(item);
      if (this.step()) await this.pause();
    }
  }
}
