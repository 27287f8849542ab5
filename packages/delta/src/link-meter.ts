// Measures the speed of a link from the transfers that use it.

import type { Clock } from "@sampan/env";

/** Less than this shows the link's delay, and not its speed. */
const sampleBytesMin = 1024 * 1024;
/** Earlier bytes count half after this many more. */
const halfLifeBytes = 32 * 1024 * 1024;

/** Concurrent transfers share the link, so it divides their bytes by the time in which any was running. */
export class LinkMeter {
  readonly #clock: Pick<Clock, "monotonic">;
  #transfers = 0;
  #countedMs = 0;
  #bytes = 0;
  #busyMs = 0;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** Null until enough bytes have passed. */
  get bytesPerMs(): number | null {
    return this.#bytes < sampleBytesMin ? null : this.#bytes / Math.max(this.#busyMs, 1);
  }

  /** Begins a transfer. Call it when bytes can flow, so that a wait for the server does not count. */
  begin(): Disposable & { add(bytes: number): void } {
    this.#count(0);
    this.#transfers++;
    return {
      add: (bytes) => this.#count(bytes),
      [Symbol.dispose]: () => {
        this.#count(0);
        this.#transfers--;
      },
    };
  }

  #count(bytes: number): void {
    const nowMs = this.#clock.monotonic();
    const kept = 0.5 ** (bytes / halfLifeBytes);
    this.#busyMs = this.#busyMs * kept + (this.#transfers > 0 ? nowMs - this.#countedMs : 0);
    this.#bytes = this.#bytes * kept + bytes;
    this.#countedMs = nowMs;
  }
}
