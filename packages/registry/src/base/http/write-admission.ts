// Keeps a storm of pushes from starving pulls. Writes start a few at a time, so that each turn of the
// event loop stays short: a pull needs several turns, and Node accepts one connection in each. Writes
// beyond a limit are refused before they cost anything.

export interface Write {
  readonly method: string;
  /** A write that waits for its client is no load, and does not count. */
  readonly waitsForClient: boolean;
}

/** From this many writes that are queued or being worked on, no new upload starts. */
export const uploadStartsMax = 1_024;
/** The limit for other writes is higher, so that pushes that have begun can finish. */
export const writesMax = 2_048;
/** Turns follow each other at once while the process is idle, so this limits no rate. */
export const startsPerTurn = 8;

export const overloadMessage = "too many pushes are in progress; try again";

export class WriteAdmission {
  readonly #writes = new Set<Write>();
  readonly #queue: (() => void)[] = [];

  /** Returns null if the write is refused. Otherwise wait for the result, and call `leave` at the end. */
  enter(write: Write): Promise<void> | null {
    if (this.#hasReached(write.method === "POST" ? uploadStartsMax : writesMax)) return null;
    this.#writes.add(write);
    return new Promise((start) => {
      if (this.#queue.push(start) === 1) this.#startSoon();
    });
  }

  leave(write: Write): void {
    this.#writes.delete(write);
  }

  #hasReached(limit: number): boolean {
    if (this.#writes.size < limit) return false;
    let count = 0;
    for (const { waitsForClient } of this.#writes) if (!waitsForClient) count += 1;
    return count >= limit;
  }

  #startSoon(): void {
    // tidy: the turn of the real event loop, in which the sockets are read
    setImmediate(() => {
      for (const start of this.#queue.splice(0, startsPerTurn)) start();
      if (this.#queue.length > 0) this.#startSoon();
    });
  }
}
