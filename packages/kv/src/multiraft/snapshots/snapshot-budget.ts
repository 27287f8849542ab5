// Memory budget for the messages of Raft snapshots, which have all rows unless table files carry them.
// When a store comes back, all of its regions may need one at once; the budget makes them wait.

export const memoryBytesDefault = 256 * 1024 * 1024;
/** The reservation for a snapshot that is being created. */
export const expectedBytes = 64 * 1024 * 1024;

/** One budget is shared by all groups of a `Groups`. */
export class SnapshotBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  /** The budget always has room for one snapshot. */
  constructor(bytesMax = memoryBytesDefault) {
    this.#bytesMax = Math.max(bytesMax, expectedBytes);
  }

  /** The bytes of all snapshots that are being created or sent. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Reserves `expectedBytes`. Returns false if the budget is exhausted. */
  take(): boolean {
    if (this.#bytes + expectedBytes > this.#bytesMax) return false;
    this.#bytes += expectedBytes;
    return true;
  }

  /** Adjusts the usage by a positive or negative amount. */
  change(bytes: number): void {
    this.#bytes += bytes;
  }
}
