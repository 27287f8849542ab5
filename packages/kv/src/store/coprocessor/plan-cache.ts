// Keeps the compiled plans of recent DAG requests. A request's bytes hold all that compiling depends on,
// including the statement's flags and time zone, but not its ranges or its timestamp.

import type { Plan } from "@sampan/coprocessor";
import { BoundedCache } from "@sampan/env/cache";

/** At this size, the plans that were used least recently go. */
const cacheBytesMax = 8 * 1024 * 1024;
/** A larger plan, or the plan of a longer request, is not kept. */
const planBytesMax = 512 * 1024;
const requestBytesMax = 4096;
/** An estimate of the memory that one byte of a request takes once it is compiled. */
const bytesPerRequestByte = 64;

/** The tag of `start_ts_fallback`, in which the Java client sends its timestamp first. */
const timestampTag = 0x08;

/** All plans of one cache must be compiled with the same limits. */
export class PlanCache {
  readonly #plans = new BoundedCache<string, { readonly plan: Plan; readonly bytes: number }>({
    max: cacheBytesMax,
    sizeOf: ({ bytes }) => bytes,
  });

  get size(): number {
    return this.#plans.size;
  }

  /** Returns null if the request's plan is not to be kept. */
  keyOf(data: Uint8Array): string | null {
    if (data.length > requestBytesMax) return null;
    const bytes = Buffer.isBuffer(data) ? data : Buffer.from(data);
    let start = 0;
    if (bytes[0] === timestampTag) {
      const last = bytes.subarray(1, 10).findIndex((byte) => byte < 0x80);
      if (last >= 0) start = last + 2;
    }
    return bytes.toString("latin1", start);
  }

  /** Removes the plan, which serves one request at a time. An equal request meanwhile compiles its own. */
  take(key: string): Plan | null {
    const entry = this.#plans.peek(key);
    if (entry === undefined) return null;
    this.#plans.delete(key);
    return entry.plan;
  }

  put(key: string, plan: Plan): void {
    const bytes = plan.heldBytes + key.length * bytesPerRequestByte;
    if (plan.isReusable && bytes <= planBytesMax) this.#plans.set(key, { plan, bytes });
  }
}
