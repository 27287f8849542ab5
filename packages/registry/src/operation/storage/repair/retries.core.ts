// When a failed repair is attempted again. Times are monotonic, and a round visits all damaged content.

const firstWaitMs = 10_000;
const waitMsMax = 3_600_000;
/** While this many repairs are waiting, all others are attempted in one round an hour. */
export const waitingMax = 10_000;

export class RepairRetries {
  readonly #waiting = new Map<string, { waitMs: number; dueMs: number; round: number }>();
  #round = 0;
  #othersDueMs: number | null = null;

  /** Notes that the content is still damaged, and returns true if an attempt is due. */
  visit(key: string, nowMs: number): boolean {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) return this.#othersDueMs === null;
    waiting.round = this.#round;
    return waiting.dueMs <= nowMs;
  }

  hasFailed(key: string): boolean {
    return this.#waiting.has(key);
  }

  noteAttempt(key: string, isRepaired: boolean, nowMs: number): void {
    const before = this.#waiting.get(key);
    this.#waiting.delete(key);
    if (isRepaired || this.#waiting.size === waitingMax) return;
    const waitMs = before ? Math.min(2 * before.waitMs, waitMsMax) : firstWaitMs;
    this.#waiting.set(key, { waitMs, dueMs: nowMs + waitMs, round: this.#round });
  }

  /** Forgets the content that the round has not visited, because it is no longer damaged. */
  endRound(nowMs: number): void {
    for (const [key, { round }] of this.#waiting) {
      if (round !== this.#round) this.#waiting.delete(key);
    }
    this.#round += 1;
    const dueMs = this.#othersDueMs ?? nowMs + waitMsMax;
    this.#othersDueMs = this.#waiting.size < waitingMax || dueMs <= nowMs ? null : dueMs;
  }
}
