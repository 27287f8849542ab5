// Shares a supernode's connections to its sources among the blobs that it reads.
//
// Up to the limits, every read begins at once. Beyond them, added parallel reads are stopped first. A new
// blob then takes the slot of a much larger blob, or of a repository that has more slots than its own.
// All other reads take turns. A stopped read later resumes at its first missing piece.

import { assert, type Clock, type Timer } from "@sampan/env";

/** Limits on concurrent reads. Each uses the memory of one piece. */
const readsMax = 64;
export const readsPerHostMax = 16;
/** Parallel reads are added only while a host has fewer reads than this. */
const parallelPerHostMax = 8;
/** If no read can be stopped, as without range requests, new blobs exceed the limits by this many. */
const overdraftMax = 32;
/** The time that running reads have to find out whether they can be stopped. */
const overdraftAfterMs = 1_000;
/** A read that has run for this long stops after its current piece if another is waiting. */
export const turnMs = 30_000;
const checkMs = 250;

export interface SlotRequest {
  readonly host: string;
  readonly repository: string;
  /** `new` is the first read of its content, and `parallel` only speeds up another read. */
  readonly kind: "new" | "resumed" | "parallel";
  bytesLeft(): number;
  /** Returns true if it is known that the read could resume. */
  canResume(): boolean;
}

export interface Slot {
  /** Aborts if the slot is taken away. */
  readonly taken: AbortSignal;
  /** Returns true if the read should stop and queue again. */
  isTurnOver(): boolean;
  release(): void;
}

interface Holder {
  readonly request: SlotRequest;
  readonly sinceMs: number;
  readonly taken: AbortController;
}

interface Waiter {
  readonly request: SlotRequest;
  readonly sinceMs: number;
  readonly start: (slot: Slot) => void;
}

export class ReadSlots {
  readonly #clock: Clock;
  readonly #holders = new Set<Holder>();
  /** Oldest first. It has at most a few entries for each swarm. */
  readonly #waiters = new Set<Waiter>();
  #timer: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  hasRoomForParallel(host: string): boolean {
    return this.#hasRoom(host) && this.#holdersAt(host).length < parallelPerHostMax;
  }

  /** Returns true if a read is waiting that could use a slot of this host. */
  isContended(host: string): boolean {
    return [...this.#waiters].some(
      ({ request }) => request.host === host || !this.#isFull(request.host),
    );
  }

  /** Returns a free slot synchronously. Resolves to null if the signal aborts first. */
  acquire(request: SlotRequest, signal: AbortSignal): Slot | Promise<Slot | null> {
    if (this.#hasRoom(request.host)) return this.#hold(request);
    if (signal.aborted) return Promise.resolve(null);
    return new Promise((resolve) => {
      const start = (slot: Slot | null): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener("abort", leave);
        resolve(slot);
      };
      const leave = (): void => start(null);
      const waiter = { request, sinceMs: this.#clock.monotonic(), start };
      signal.addEventListener("abort", leave);
      this.#waiters.add(waiter);
      this.#checkLater();
    });
  }

  #holdersAt(host: string): Holder[] {
    return [...this.#holders].filter(({ request }) => request.host === host);
  }

  #isFull(host: string, extra = 0): boolean {
    return this.#holdersAt(host).length >= readsPerHostMax + extra;
  }

  #hasRoom(host: string, extra = 0): boolean {
    return this.#holders.size < readsMax + extra && !this.#isFull(host, extra);
  }

  /** Returns the number of slots that the request's repository has. */
  #shareOf({ host, repository }: SlotRequest): number {
    return this.#holdersAt(host).filter(({ request }) => request.repository === repository).length;
  }

  #hold(request: SlotRequest): Slot {
    assert(this.#hasRoom(request.host, overdraftMax), "reads never exceed the overdraft");
    const holder = { request, sinceMs: this.#clock.monotonic(), taken: new AbortController() };
    this.#holders.add(holder);
    return {
      taken: holder.taken.signal,
      isTurnOver: () => {
        const isLong = this.#clock.monotonic() - holder.sinceMs >= turnMs;
        return isLong && this.isContended(request.host) && request.canResume();
      },
      release: () => {
        this.#holders.delete(holder);
        const next = [...this.#waiters].find((waiter) => this.#hasRoom(waiter.request.host));
        next?.start(this.#hold(next.request));
      },
    };
  }

  #checkLater(): void {
    if (this.#waiters.size === 0) return;
    this.#timer ??= this.#clock.timer(checkMs, () => {
      this.#timer = null;
      const waiters = [...this.#waiters].sort(
        (a, b) => a.request.bytesLeft() - b.request.bytesLeft(),
      );
      for (const waiter of waiters) this.#makeRoom(waiter);
      this.#checkLater();
    });
  }

  #makeRoom({ request, sinceMs, start }: Waiter): void {
    const now = this.#clock.monotonic();
    const rivals = this.#isFull(request.host) ? this.#holdersAt(request.host) : [...this.#holders];
    const outranked = request.kind === "new" ? this.#outranked(request, rivals) : [];
    const loser =
      rivals.find((rival) => rival.request.kind === "parallel") ??
      outranked.find((rival) => rival.sinceMs < now && rival.request.canResume());
    if (loser !== undefined) {
      this.#holders.delete(loser);
      loser.taken.abort();
    } else {
      const isStuck = !rivals.some((rival) => rival.request.canResume());
      const isDue = now - sinceMs >= (outranked.length > 0 ? overdraftAfterMs : turnMs);
      if (!isStuck || !isDue || !this.#hasRoom(request.host, overdraftMax)) return;
    }
    start(this.#hold(request));
  }

  /** Returns the reads that a new blob may stop, those of the repository with the most slots first. */
  #outranked(request: SlotRequest, rivals: readonly Holder[]): Holder[] {
    const own = { share: this.#shareOf(request), bytes: request.bytesLeft() };
    return rivals
      .map((holder) => ({
        holder,
        share: this.#shareOf(holder.request),
        bytes: holder.request.bytesLeft(),
      }))
      .filter(({ bytes, share }) => {
        return (
          share > own.share + 1 ||
          (own.share === 0 && 2 * bytes > own.bytes) ||
          bytes >= 2 * own.bytes
        );
      })
      .sort((a, b) => b.share - a.share || b.bytes - a.bytes)
      .map(({ holder }) => holder);
  }
}
