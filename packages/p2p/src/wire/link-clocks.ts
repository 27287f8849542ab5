// What the two ends of a link know about each other's wall clock. A reading is carried forward on
// the monotonic clock, so it survives a step of the receiver's wall clock.

import type { Clock } from "@sampan/env";

/** A larger step of the wall clock is reported at once. */
const stepMsMax = 1_000;
/** Repeating the reading corrects drift, and a reading that arrived late. */
const repeatMs = 60_000;

export class LinkClocks {
  readonly #clock: Clock;
  /** An offset is a wall clock minus this node's monotonic clock. */
  #peerOffsetMs: number | null = null;
  #sent = { offsetMs: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get peerAheadMs(): number | null {
    if (this.#peerOffsetMs === null) return null;
    return Math.round(this.#peerOffsetMs + this.#clock.monotonic() - this.#clock.now());
  }

  received(nowMs: number): void {
    this.#peerOffsetMs = nowMs - this.#clock.monotonic();
  }

  /** Returns the time to send, or null if the last one still holds. */
  takeReading(): number | null {
    const nowMs = this.#clock.now();
    const atMs = this.#clock.monotonic();
    const offsetMs = nowMs - atMs;
    const hasStepped = Math.abs(offsetMs - this.#sent.offsetMs) > stepMsMax;
    if (!hasStepped && atMs - this.#sent.atMs < repeatMs) return null;
    this.#sent = { offsetMs, atMs };
    return Math.max(Math.floor(nowMs), 0);
  }
}
