// Measures the speed of a link from the transfers that use it.

import type { Clock, ThreadTimes } from "@sampan/env";

/** Less than this shows the link's delay, and not its speed. */
const sampleBytesMin = 1024 * 1024;
/** Earlier bytes count half after this many more. */
const halfLifeBytes = 32 * 1024 * 1024;
/** In less CPU time than this, one wait for a core would count too much. */
const ranMsMin = 20;
const timesEveryMs = 100;

type MeterClock = Pick<Clock, "monotonic" | "threadTimes">;

/** Concurrent transfers share the link, so it divides their bytes by the time in which any was running. */
export class LinkMeter {
  readonly #clock: MeterClock;
  #transfers = 0;
  #countedMs = 0;
  #bytes = 0;
  #busyMs = 0;
  #countedTimes: ThreadTimes | null = null;
  #timesMs = 0;
  #ranMs = 0;
  #waitedMs = 0;

  constructor(clock: MeterClock) {
    this.#clock = clock;
  }

  /** Null until enough bytes have passed. The time in which this thread waited for a core does not count. */
  get bytesPerMs(): number | null {
    if (this.#bytes < sampleBytesMin) return null;
    return this.#bytes / Math.max(this.#busyMs - this.#waitedMs, 1);
  }

  /**
   * How many times longer this thread's work took during the transfers than on a free core. A lack of CPU
   * time makes a link look slow, but it slows a rebuild too.
   */
  get slowdown(): number {
    return 1 + this.#waitedMs / Math.max(this.#ranMs, ranMsMin);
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
    this.#ranMs *= kept;
    this.#waitedMs *= kept;
    this.#countedMs = nowMs;
    // This reads a file, so it is not done for every chunk.
    const isEdge = bytes === 0 && this.#transfers <= 1;
    if (isEdge || nowMs - this.#timesMs >= timesEveryMs) this.#countTimes();
  }

  #countTimes(): void {
    const [before, now] = [this.#countedTimes, this.#clock.threadTimes?.() ?? null];
    this.#countedTimes = now;
    this.#timesMs = this.#countedMs;
    if (before === null || now === null || this.#transfers === 0) return;
    this.#ranMs += now.ranMs - before.ranMs;
    this.#waitedMs += now.waitedMs - before.waitedMs;
  }
}
