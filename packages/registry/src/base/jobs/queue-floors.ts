// Remembers where each kind's queue starts. The entries of started tasks stay in the store as deleted keys
// until its garbage collection, which is hours in a cluster, and a scan from the start steps over them all.

import { type Clock, skewMsMax } from "@sampan/env";
import { type Range, transactionGoneMs } from "@sampan/kv/txn";
import { waitingRange, waitingTasks } from "./records.store.ts";

/** An entry that is committed from now on is due at most this long ago, if its writer's clock is right. */
const lateMs = transactionGoneMs + skewMsMax;
/** A scan from the start finds the entries of wrong clocks. */
const fullScanMs = 60_000;

interface Floor {
  readonly key: Uint8Array;
  readonly untilMs: number;
}

export class QueueFloors {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #floors = new Map<string, Floor>();

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** Returns the range in which to look for the kind's first task that is due at `nowMs`. */
  range(kind: string, nowMs: number): Range {
    const all = waitingRange(kind, nowMs);
    const floor = this.#floors.get(kind);
    if (floor !== undefined && this.#clock.monotonic() < floor.untilMs) {
      return { ...all, start: limit(floor.key, kind, nowMs) };
    }
    this.#floors.delete(kind);
    return all;
  }

  /** Records the first key in the range for `nowMs`, or with null that the range was empty. */
  raise(kind: string, nowMs: number, first: Uint8Array | null): void {
    const { untilMs = this.#clock.monotonic() + fullScanMs } = this.#floors.get(kind) ?? {};
    this.#floors.set(kind, { key: limit(first, kind, nowMs), untilMs });
  }
}

function limit(key: Uint8Array | null, kind: string, nowMs: number): Uint8Array {
  const late = waitingTasks.key({ kind, dueMs: Math.max(0, nowMs - lateMs), task: 0 });
  return key !== null && Buffer.compare(key, late) < 0 ? key : late;
}
