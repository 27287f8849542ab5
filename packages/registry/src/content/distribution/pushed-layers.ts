// Remembers the latest pushed layers, and has their pieces hashed while a swarm is in use, so that a
// roll-out finds their lists (ADR 0048). The queue is only a hint: a layer that it loses, at its limit
// or in a restart, is hashed during its first pull.

import type { Clock } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Digest } from "@sampan/oci/model";

/** Beyond either limit, the oldest layers are dropped. The newest always stays. */
export const pushedLayersMax = 256;
const pushedBytesMax = 16 * 1024 ** 3;
/** A swarm counts as in use for this long after a sign of it. */
export const inUseMs = 3_600_000;
/** Each step of hashing waits this long if there was an upload within that time. */
export const yieldMs = 250;

export class PushedLayers {
  readonly #clock: Clock;
  readonly #hash: (digest: Digest) => Promise<unknown>;
  readonly #signal: AbortSignal;
  /** The sizes, oldest first. */
  readonly #layers = new Map<Digest, number>();
  #bytes = 0;
  #inUseUntilMs = Number.NEGATIVE_INFINITY;
  #uploadsUntilMs = Number.NEGATIVE_INFINITY;
  #isWorking = false;

  /** `hash` never rejects. */
  constructor(clock: Clock, hash: (digest: Digest) => Promise<unknown>, signal: AbortSignal) {
    this.#clock = clock;
    this.#hash = hash;
    this.#signal = signal;
  }

  add(digest: Digest, bytes: number): void {
    this.delete(digest);
    for (const oldest of this.#layers.keys()) {
      if (this.#layers.size < pushedLayersMax && this.#bytes + bytes <= pushedBytesMax) break;
      this.delete(oldest);
    }
    this.#layers.set(digest, bytes);
    this.#bytes += bytes;
    void this.#work();
  }

  delete(digest: Digest): void {
    this.#bytes -= this.#layers.get(digest) ?? 0;
    this.#layers.delete(digest);
  }

  expectPulls(): void {
    this.#inUseUntilMs = this.#clock.monotonic() + inUseMs;
    void this.#work();
  }

  /** Call it whenever the number of running uploads changes. */
  noteUploads(count: number): void {
    this.#uploadsUntilMs = count > 0 ? Number.POSITIVE_INFINITY : this.#clock.monotonic() + yieldMs;
  }

  /** The wait is limited, because a busy registry always has an upload. */
  async yieldToUploads(): Promise<void> {
    const waitMs = Math.min(this.#uploadsUntilMs - this.#clock.monotonic(), yieldMs);
    if (waitMs > 0) await sleepUnlessAborted(this.#clock, waitMs, this.#signal);
  }

  async #work(): Promise<void> {
    if (this.#isWorking) return;
    this.#isWorking = true;
    while (this.#clock.monotonic() < this.#inUseUntilMs && !this.#signal.aborted) {
      // The newest image is the likeliest to be pulled. Its last layer comes first, because a pull that
      // has already begun makes the supernode hash the first ones.
      const digest = [...this.#layers.keys()].at(-1);
      if (digest === undefined) break;
      this.delete(digest);
      await this.#hash(digest);
    }
    this.#isWorking = false;
  }
}
