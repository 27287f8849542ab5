// Limits the memory of the large messages that a server is receiving or handling. A message's prefix gives
// its length, so one that finds no room is not read on, and HTTP/2's flow control holds the client back.

import type { Clock } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";

/** A message is copied about this often on its way to the disk. */
const copies = 4;
/** After this long, a message no longer counts, so a slow client or a stuck region stops no others. */
const holdMsMax = 5_000;

export class LargeRequests {
  readonly #clock: Clock;
  readonly #memory: Semaphore;
  /** A longer message can never fit. */
  readonly bytesMax: number;

  constructor(clock: Clock, memoryBytes: number) {
    this.#clock = clock;
    this.#memory = new Semaphore(memoryBytes);
    this.bytesMax = memoryBytes;
  }

  /** Calls `start` later, once there is room. The returned function frees the room or ends the wait. */
  enter(bytes: number, start: () => void): () => void {
    const left = new AbortController();
    const { signal } = left;
    const leave = () => left.abort();
    const release = () => this.#memory.release(copies * bytes);
    const hold = () => {
      if (signal.aborted) return release();
      const timer = this.#clock.timer(holdMsMax, leave);
      signal.addEventListener("abort", () => {
        timer.cancel();
        release();
      });
      start();
    };
    this.#memory.acquire(copies * bytes, { signal }).then(hold, () => undefined);
    return leave;
  }
}
