// hot path
// Limits the memory of the requests that wait or run. Requests that can get stuck together share an
// account, which may hold only as much as is still free. So no account takes more than half of the limit.

/** A number stands for writes to one Raft group. The few named accounts each have a reserve. */
export type Account = number | "finishing" | "locks" | "other";

/** Half of this fits 16 requests of 8 MiB. client-rust sends that many at once, and retries no refusal. */
const bytesMax = 256 * 2 ** 20;
const reserveBytes = 8 * 2 ** 20;
/** The memory of a request apart from its keys and values. */
const overheadBytes = 4096;

export class RequestMemory {
  readonly #held = new Map<Account, number>();
  #freeBytes: number;

  constructor(memoryBytes = bytesMax) {
    this.#freeBytes = Math.min(memoryBytes, bytesMax);
  }

  hasRoom(account: Account): boolean {
    return this.#isWithinShare(account, this.#held.get(account) ?? 0);
  }

  /** A bundle must leave room for the requests of earlier bundles, which grow when they are decoded. */
  hasRoomForBundle(account: Account): boolean {
    return this.#isWithinShare(account, 2 * (this.#held.get(account) ?? 0));
  }

  hold(account: Account, requestBytes: number): void {
    this.#add(account, requestBytes + overheadBytes);
  }

  release(account: Account, requestBytes: number): void {
    this.#add(account, -requestBytes - overheadBytes);
  }

  #isWithinShare(account: Account, bytes: number): boolean {
    return bytes < this.#freeBytes || (typeof account === "string" && bytes < reserveBytes);
  }

  #add(account: Account, bytes: number): void {
    this.#freeBytes -= bytes;
    const held = (this.#held.get(account) ?? 0) + bytes;
    if (held === 0) this.#held.delete(account);
    else this.#held.set(account, held);
  }
}
