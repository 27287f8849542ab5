// Repeats work at a fixed rate. A busy machine skips turns, because a backlog would look like a leak.

import { AssertionError } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "@sampan/env";

export interface Work {
  readonly name: string;
  readonly everyMs: number;
  /** A pause does not wait for the end of a long turn. */
  readonly isLong?: boolean;
  /** Throws an AssertionError if a server returns wrong content. */
  run(turn: number): Promise<unknown>;
}

export interface Tally {
  readonly name: string;
  done: number;
  skipped: number;
  failed: number;
  wrong: number;
}

const shownErrorsMax = 10;
/** On a busy machine, a few requests time out. */
const failedShareMax = 0.02;
const doneShareMin = 0.5;

/** Pauses the load, so that a measurement does not count requests in flight. */
export class Pauses {
  readonly #turns = new Set<Promise<unknown>>();
  #pause: Promise<unknown> = Promise.resolve();

  /** Returns the same work, whose turns wait for the end of a pause. */
  pausable(work: Work): Work {
    const run = (turn: number) => {
      const running = this.#pause.then(() => work.run(turn));
      this.#turns.add(running);
      return running.finally(() => this.#turns.delete(running));
    };
    return work.isLong ? work : { ...work, run };
  }

  during(action: () => Promise<unknown>): Promise<unknown> {
    this.#pause = Promise.allSettled(this.#turns).then(action);
    return this.#pause;
  }
}

/** Updates the tally until the signal is aborted. */
export async function repeat(work: Work, tally: Tally, signal: AbortSignal): Promise<void> {
  let dueMs = performance.now();
  for (let turn = 0; !signal.aborted; turn++) {
    try {
      await work.run(turn);
      tally.done += 1;
    } catch (error) {
      tally.failed += 1;
      if (error instanceof AssertionError) tally.wrong += 1;
      if (tally.failed <= shownErrorsMax) console.log(`${work.name}: ${errorMessage(error)}`);
    }
    const periods = Math.max(1, Math.floor((performance.now() - dueMs) / work.everyMs));
    tally.skipped += periods - 1;
    dueMs += periods * work.everyMs;
    await sleepUntil(dueMs, signal);
  }
}

/** Returns early if the signal is aborted. */
export async function sleepUntil(dueMs: number, signal: AbortSignal): Promise<void> {
  await sleep(Math.max(0, dueMs - performance.now()), null, { signal }).catch(() => {});
}

/** Level figures prove nothing unless the servers did the work. */
export function wasServed({ done, skipped, failed, wrong }: Tally): boolean {
  const isEnough = done >= doneShareMin * (done + skipped + failed);
  return isEnough && wrong === 0 && failed <= Math.ceil(failedShareMax * done);
}
