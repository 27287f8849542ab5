// Limits the memory of the responses to reads and queries that clients have not read yet.
//
// A connection counts for at most half of the limit, and at that size its own requests wait. So one client
// that does not read holds up only itself. Several hold up the long responses of others until they are reset.

import type { Clock } from "@sampan/env";
import type { Semaphore } from "@sampan/env/async";
import type { Outbox } from "../rpc/handlers.ts";

/** The part of the memory for queries that unsent responses get. */
export const unsentShare = 1 / 8;
/** A shorter response takes less memory than its call does, and is not counted. */
export const countedBytesMin = 4096;
/** A connection may have this much to read, whatever the others have. */
const reserveBytes = 256 * 1024;
const pollMs = 10;
/**
 * While requests wait, a call that finishes reading no message is reset. Its time grows with what its
 * connection has to read.
 */
const stalled = { msMin: 5_000, msMax: 30_000, bytesPerMs: 2_000 } as const;
/** For this long after a reset, the connection's other requests cannot use up the room again. */
const probationMs = 60_000;

export class UnsentResponses {
  readonly #clock: Clock;
  readonly #connectionBytesMax: number;
  readonly #calls = new Map<Outbox, { bytes: number; progressMs: number }>();
  readonly #connections = new Map<object, number>();
  readonly #probationEndsMs = new WeakMap<object, number>();
  #total = 0;
  readonly #waiting = new Set<{ readonly isOver: () => boolean; readonly wake: () => void }>();
  readonly bytesMax: number;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.bytesMax = bytesMax;
    this.#connectionBytesMax = bytesMax / 2;
  }

  /** Counts what the call has to send, until that is nothing. It gets `bytes` more in this turn. */
  watch(outbox: Outbox | undefined, bytes: number): void {
    if (outbox === undefined) return;
    if (this.#calls.size === 0) this.#clock.timer(pollMs, () => this.#measure());
    if (!this.#calls.has(outbox))
      this.#calls.set(outbox, { bytes: 0, progressMs: this.#clock.monotonic() });
    this.#add(outbox, bytes);
  }

  /** Counts a finished response. If it returns false, the caller must drop the response and wait. */
  admit(outbox: Outbox | undefined, bytes: number): boolean {
    if (bytes < countedBytesMin) return true;
    if (!this.hasRoom(outbox) && this.#bytesOf(outbox) + bytes > reserveBytes) return false;
    this.watch(outbox, bytes);
    return true;
  }

  hasRoom(outbox: Outbox | undefined): boolean {
    if (this.#total < this.#connectionBytesMax) return true;
    const endMs = outbox && this.#probationEndsMs.get(outbox.connection ?? outbox);
    if (endMs !== undefined && this.#clock.monotonic() < endMs) return false;
    return this.#total < this.bytesMax && this.#bytesOf(outbox) < this.#connectionBytesMax;
  }

  /** Returns the number of requests that wait for room, or 0 if the call would not join them. */
  waitingOn(outbox: Outbox | undefined): number {
    return this.hasRoom(outbox) ? 0 : this.#waiting.size;
  }

  /** Takes a place at a moment when the call has room, and holds none until then. Rejects on abort. */
  async acquire(places: Semaphore, outbox: Outbox | undefined, signal: AbortSignal): Promise<void> {
    for (;;) {
      await places.acquire(1, { signal });
      if (this.hasRoom(outbox)) return;
      places.release();
      const isOver = () => signal.aborted || this.hasRoom(outbox);
      await new Promise<void>((wake) => this.#waiting.add({ isOver, wake }));
    }
  }

  #bytesOf(outbox: Outbox | undefined): number {
    return outbox === undefined ? 0 : (this.#connections.get(outbox.connection ?? outbox) ?? 0);
  }

  #add(outbox: Outbox, bytes: number): void {
    const before = this.#bytesOf(outbox);
    const max = this.#connectionBytesMax;
    this.#connections.set(outbox.connection ?? outbox, before + bytes);
    this.#total += Math.min(before + bytes, max) - Math.min(before, max);
  }

  #measure(): void {
    const nowMs = this.#clock.monotonic();
    this.#connections.clear();
    this.#total = 0;
    for (const [outbox, seen] of this.#calls) {
      const bytes = outbox.unsentBytes();
      if (bytes !== seen.bytes) seen.progressMs = nowMs;
      seen.bytes = bytes;
      if (bytes === 0) this.#calls.delete(outbox);
      else this.#add(outbox, bytes);
    }
    if (this.#calls.size > 0) this.#clock.timer(pollMs, () => this.#measure());
    for (const waiter of this.#waiting) {
      if (!waiter.isOver()) continue;
      this.#waiting.delete(waiter);
      waiter.wake();
    }
    if (this.#waiting.size === 0) return;
    for (const [outbox, { progressMs }] of this.#calls) {
      const allowedMs = stalled.msMin + this.#bytesOf(outbox) / stalled.bytesPerMs;
      const isStalled = nowMs - progressMs > Math.min(allowedMs, stalled.msMax);
      if (!isStalled || this.hasRoom(outbox)) continue;
      this.#probationEndsMs.set(outbox.connection ?? outbox, nowMs + probationMs);
      outbox.reset();
    }
  }
}
