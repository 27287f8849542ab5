// Limits the memory of the large messages that a server is receiving or handling. A message's prefix gives
// its length, so one that finds no room is not read on, and HTTP/2's flow control holds the client back.

import type { Clock } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";

/** A message is copied about this often on its way to the disk, and to the Raft log and the followers. */
const copies = { standalone: 4, replicated: 10 } as const;
/** After this long, a message no longer counts, so a slow client or a stuck region stops no others. */
const holdMsMax = 5_000;

export class LargeRequests {
  readonly #clock: Clock;
  readonly #copies: number;
  readonly #memory: Semaphore;
  /** Separate from `#memory`, because a message that waits here may hold some of that. */
  readonly #expanded: Semaphore;
  readonly #expanding = new Semaphore(1);
  /** A longer message can never fit. */
  readonly bytesMax: number;

  constructor(clock: Clock, memoryBytes: number, store: keyof typeof copies) {
    this.#copies = copies[store];
    this.#clock = clock;
    this.#memory = new Semaphore(memoryBytes);
    this.#expanded = new Semaphore(memoryBytes);
    this.bytesMax = memoryBytes;
  }

  /** Calls `start` later, once there is room. The returned function frees the room or ends the wait. */
  enter(bytes: number, start: () => void): () => void {
    return this.#enter(this.#memory, bytes, start);
  }

  /**
   * Decompresses one message at a time, because its size is not known before. The next one starts when
   * this one has found room, which `leave` frees.
   */
  expand(decompress: () => Promise<Buffer>): Promise<{ plain: Buffer; leave: () => void }> {
    return this.#expanding.run(1, async () => {
      const plain = await decompress();
      const leave = await new Promise<() => void>((resolve) => {
        const entered: () => void = this.#enter(this.#expanded, plain.length, () =>
          resolve(entered),
        );
      });
      return { plain, leave };
    });
  }

  #enter(memory: Semaphore, bytes: number, start: () => void): () => void {
    const left = new AbortController();
    const { signal } = left;
    const leave = () => left.abort();
    const release = () => memory.release(this.#copies * bytes);
    const hold = () => {
      if (signal.aborted) return release();
      const timer = this.#clock.timer(holdMsMax, leave);
      signal.addEventListener("abort", () => {
        timer.cancel();
        release();
      });
      start();
    };
    memory.acquire(this.#copies * bytes, { signal }).then(hold, () => undefined);
    return leave;
  }
}
