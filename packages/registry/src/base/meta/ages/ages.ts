// Applies the rule for time (`trustedTime`) to the registry's stored times. A time that may come from a
// wrong clock stands for an interval. Its end decides whether the object is old enough to delete, and its
// start decides whether the object displaces another one.

import { type Clock, ok, skewMsMax, trustedTime } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { isStoreFailure, runTransaction } from "../outcome.ts";
import { setting } from "../table.ts";
import { compact, covers, type Sighting, sightingsMax } from "./sightings.core.ts";

/** Without the record, each distrusted time counts as young again. */
export const distrustedTimes = setting<{ readonly sightings: readonly Sighting[] }>(
  "distrusted-times",
  {
    name: "the distrusted times",
    ifDamaged: "absent",
    repair: "delete",
  },
);

/** An imported or restored time may predate the installation, but not the first container registry. */
const firstRegistryMs = Date.UTC(2013, 0);
/** A clock that was set back is assumed to have been ahead for this long before. */
const aheadForMs = 24 * 3_600_000;

export class Ages {
  readonly #clock: Clock;
  #stored: readonly Sighting[] = [];
  #unsaved: Sighting[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns how much time has surely passed since the last of the times. */
  ageOf(...times: readonly number[]): number {
    const time = trustedTime(this.#clock);
    const ages = times.map((storedMs) => {
      const latestMs = this.latestMs(storedMs);
      if (time.believe(latestMs) === null) return Math.max(time.earliestNow() - latestMs, 0);
      return time.ageOf(time.believe(storedMs) === latestMs ? storedMs : latestMs);
    });
    return Math.min(...ages);
  }

  /** Returns when the time was written, at the latest. */
  latestMs(storedMs: number): number {
    const believedMs = trustedTime(this.#clock).believe(storedMs);
    if (isFuture(this.#clock, storedMs)) {
      return (wasAhead(this.#clock, storedMs) ? believedMs : null) ?? this.#seenMs(storedMs);
    }
    return believedMs ?? (storedMs >= firstRegistryMs ? storedMs : this.#seenMs(storedMs));
  }

  /** For a time that never goes back. One in the future may hide later uses, so no correction dates it. */
  latestUseMs(storedMs: number): number {
    if (storedMs === 0) return 0;
    return isFuture(this.#clock, storedMs) ? this.#seenMs(storedMs) : this.latestMs(storedMs);
  }

  /** Returns when the time was written, at the earliest, or 0 if that is unknown. */
  earliestMs(storedMs: number): number {
    const backMs = setbacksOf(this.#clock, storedMs).map(({ endMs, atMs }) => endMs - atMs);
    // The clock may have run on after its last saved reading, so its error may be larger than the step.
    if (backMs.length > 0) return Math.max(storedMs - Math.max(...backMs) - skewMsMax, 0);
    const wasFuture = (this.#findSeenMs(storedMs) ?? storedMs) < storedMs;
    return wasFuture || isFuture(this.#clock, storedMs) ? 0 : storedMs;
  }

  async load(reader: Reader): Promise<void> {
    this.#stored = await readSightings(reader);
  }

  /** Stores the new sightings. If the store cannot take them, those times stay young for now. */
  async save(store: Store): Promise<void> {
    const unsaved = this.#unsaved;
    if (unsaved.length === 0) return;
    this.#unsaved = [];
    const isUsable = ({ atMs }: Sighting) => trustedTime(this.#clock).believe(atMs) !== null;
    try {
      const saved = await runTransaction<readonly Sighting[], never>(store, async (transaction) => {
        const stored = (await readSightings(transaction)).filter(isUsable);
        const isNew = ({ startMs, endMs }: Sighting) =>
          !stored.some((each) => covers(each, startMs) && covers(each, endMs));
        const added = unsaved.filter(isUsable).filter(isNew);
        const sightings = compact([...stored, ...added]);
        if (added.length > 0) distrustedTimes.put(transaction, null, { sightings });
        return ok(sightings);
      });
      if (saved.ok) this.#stored = saved.value;
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
    }
  }

  /** True if a time was distrusted, and `save` has something to store. */
  get hasUnsaved(): boolean {
    return this.#unsaved.length > 0;
  }

  #findSeenMs(storedMs: number): number | null {
    const found = this.#stored.find((each) => covers(each, storedMs));
    return found === undefined ? null : trustedTime(this.#clock).believe(found.atMs);
  }

  #seenMs(storedMs: number): number {
    const seenMs = this.#findSeenMs(storedMs);
    if (seenMs !== null) return seenMs;
    const atMs = this.#clock.now();
    const count = this.#unsaved.push({ startMs: storedMs, endMs: storedMs, atMs });
    if (count > 16 * sightingsMax) this.#unsaved = compact(this.#unsaved);
    return atMs;
  }
}

/** Like `Ages.ageOf`. It uses the store only if a time is distrusted. */
export async function readAge(
  clock: Clock,
  store: Store,
  times: readonly number[],
): Promise<number> {
  const ages = new Ages(clock);
  const ageMs = ages.ageOf(...times);
  if (!ages.hasUnsaved) return ageMs;
  await ages.save(store);
  return ages.ageOf(...times);
}

/** Returns a bound for range checks: what this clock stamped earlier is surely `ageMs` old. */
export function cutoffMs(clock: Clock, ageMs: number): number {
  const time = trustedTime(clock);
  const shownMs = clock.now() - ageMs;
  const beforeMs = time.ageOf(shownMs) >= ageMs ? shownMs : time.earliestNow() - ageMs;
  const recent = time.history().corrections.filter(({ atMs }) => atMs > beforeMs);
  const bounds = recent.map(({ startMs, endMs, atMs, isSteady }) =>
    isSteady === true ? Math.max(startMs, beforeMs - (atMs - endMs)) : startMs,
  );
  return Math.min(beforeMs, ...bounds);
}

export function isFuture(clock: Clock, storedMs: number): boolean {
  return storedMs > clock.now() + skewMsMax;
}

/** Returns true if this clock showed the future time before it was set back. */
export function wasAhead(clock: Clock, storedMs: number): boolean {
  const nowMs = clock.now();
  // Long after the correction, a time in the near future may be a new one from another host.
  return setbacksOf(clock, storedMs).some(
    ({ atMs }) => nowMs - atMs < aheadForMs || storedMs - nowMs > aheadForMs,
  );
}

function setbacksOf(clock: Clock, storedMs: number) {
  const { corrections } = trustedTime(clock).history();
  return corrections.filter(
    ({ startMs, endMs, atMs }) =>
      atMs < endMs &&
      Math.max(atMs, startMs - skewMsMax, endMs - aheadForMs) < storedMs &&
      storedMs <= endMs + skewMsMax,
  );
}

/** Makes distrusted times count from their next reading, because their records were used again. */
export async function forgetSightings(
  transaction: Transaction,
  times: readonly number[],
): Promise<void> {
  const stored = await readSightings(transaction);
  const sightings = stored.filter((each) => !times.some((ms) => covers(each, ms)));
  if (sightings.length < stored.length) distrustedTimes.put(transaction, null, { sightings });
}

async function readSightings(reader: Reader): Promise<readonly Sighting[]> {
  return (await distrustedTimes.get(reader, null))?.sightings ?? [];
}
