// The link that a blob would cross, and what a delta would save on it.

import { LinkMeter, rebuiltBytesPerMs, savedMs } from "@sampan/delta/choice";
import type { Clock } from "@sampan/env";
import { linkProbeBytes } from "../../model/index.ts";

/** The start of a thread, and two more round trips. */
const overheadMs = 50;
/** A smaller transfer shows the link's delay, and not its speed. */
const timedBytesMin = 1024 * 1024;

export interface Timing extends Disposable {
  /** Counts the chunks. The time runs from the first call until the timing is disposed of. */
  count(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
}

/** Keep it for as long as possible, because a new one may cost a probe. */
export class DeltaLink {
  readonly #meter: LinkMeter;
  readonly #limitBytesPerMs: number;
  #probing: Promise<void> | null = null;

  /** `limitBytesPerMs` is the configured bandwidth limit. */
  constructor(clock: Pick<Clock, "monotonic">, limitBytesPerMs = Number.POSITIVE_INFINITY) {
    this.#meter = new LinkMeter(clock);
    this.#limitBytesPerMs = limitBytesPerMs;
  }

  get isMeasured(): boolean {
    return this.#meter.bytesPerMs !== null;
  }

  /** Returns how much sooner the blob arrives as a delta. An unmeasured link is taken to run at its limit. */
  savedMs(size: number, deltaBytes?: number): number {
    const measured = this.#meter.bytesPerMs ?? Number.POSITIVE_INFINITY;
    const linkBytesPerMs = Math.min(measured, this.#limitBytesPerMs);
    const applyMs = overheadMs + size / rebuiltBytesPerMs;
    return savedMs({ size, deltaBytes, linkBytesPerMs, applyMs });
  }

  /** Measures a transfer of this size. */
  time(bytes: number): Timing {
    const meter = this.#meter;
    let transfer: ReturnType<LinkMeter["begin"]> | undefined;
    let isOver = bytes < timedBytesMin;
    return {
      async *count(chunks) {
        if (!isOver) transfer ??= meter.begin();
        for await (const chunk of chunks) {
          transfer?.add(chunk.length);
          yield chunk;
        }
      },
      [Symbol.dispose]() {
        transfer?.[Symbol.dispose]();
        transfer = undefined;
        isOver = true;
      },
    };
  }

  /** Times `send`, which must move `linkProbeBytes` over the link. Concurrent callers share one probe. */
  probe(send: (timing: Timing) => Promise<unknown>): Promise<void> {
    const run = async (): Promise<void> => {
      using timing = this.time(linkProbeBytes);
      await send(timing);
    };
    this.#probing ??= run().finally(() => {
      this.#probing = null;
    });
    return this.#probing;
  }
}
