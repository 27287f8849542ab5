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
  #pausedMs = 0;

  /** The length of all finished pauses. */
  get pausedMs(): number {
    return this.#pausedMs;
  }

  /** Runs a turn, after the current pause if there is one. */
  async run(work: Work, turn: number): Promise<void> {
    const running = this.#pause.then(() => work.run(turn));
    if (!work.isLong) this.#turns.add(running);
    await running.finally(() => this.#turns.delete(running));
  }

  async during(action: () => Promise<unknown>): Promise<void> {
    const startMs = performance.now();
    const acting = Promise.allSettled(this.#turns).then(action);
    this.#pause = acting.finally(() => {
      this.#pausedMs += performance.now() - startMs;
    });
    await this.#pause;
  }
}

/** Updates the tally until the signal is aborted. No turn is due during a pause. */
export async function repeat(
  work: Work,
  tally: Tally,
  pauses: Pauses,
  signal: AbortSignal,
): Promise<void> {
  const now = () => performance.now() - pauses.pausedMs;
  let dueMs = now();
  for (let turn = 0; !signal.aborted; turn++) {
    try {
      await pauses.run(work, turn);
      tally.done += 1;
    } catch (error) {
      tally.failed += 1;
      if (error instanceof AssertionError) tally.wrong += 1;
      if (tally.failed <= shownErrorsMax) console.log(`${work.name}: ${errorMessage(error)}`);
    }
    const periods = Math.max(1, Math.floor((now() - dueMs) / work.everyMs));
    tally.skipped += periods - 1;
    dueMs += periods * work.everyMs;
    await sleepUntil(dueMs + pauses.pausedMs, signal);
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
