// Keeps another store's copy of the idle regions that it shares with this leader up to date.
//
// Each update has everything that has changed since the last acknowledged one, its base. Applied to the
// base or to any later state, it gives the leader's state, so updates may be lost or overtaken.

import type { RegionId, Timestamp } from "../../core/index.ts";
import type { IdleUpdate } from "../../proto/replicationpb.ts";
import type { LedRegion } from "./safe-ts-peers.ts";

export class IdleSender {
  readonly #regions = new Map<RegionId, LedRegion>();
  /** For each unacknowledged change, the first update that has it. */
  readonly #changed = new Map<RegionId, bigint>();
  #sequence = 0n;
  /** While it is 0, updates list all regions. */
  #base = 0n;
  /** Updates up to this one cannot become the base, because changes after them were forgotten. */
  #restartedAt = 0n;

  get isEmpty(): boolean {
    return this.#regions.size === 0;
  }

  set(id: RegionId, led: LedRegion | null): void {
    if (led === null) this.#regions.delete(id);
    else this.#regions.set(id, led);
    this.#changed.set(id, this.#sequence + 1n);
  }

  next(session: Timestamp, timestamp: Timestamp): IdleUpdate {
    this.#sequence += 1n;
    const ids = [...(this.#base === 0n ? this.#regions : this.#changed).keys()];
    const joined = ids.flatMap((id) => this.#regions.get(id) ?? []);
    return {
      session,
      sequence: this.#sequence,
      base: this.#base,
      timestamp,
      left: ids.filter((id) => !this.#regions.has(id)).map(BigInt),
      regions: joined.map(({ region }) => BigInt(region.id)),
      terms: joined.map(({ term }) => BigInt(term)),
      versions: joined.map(({ region }) => BigInt(region.epoch.version)),
      indexes: joined.map(({ index }) => BigInt(index)),
    };
  }

  acknowledge(sequence: bigint): void {
    if (sequence <= this.#base || sequence <= this.#restartedAt) return;
    this.#base = sequence;
    for (const [id, first] of this.#changed) if (first <= sequence) this.#changed.delete(id);
  }

  /** Call this if the other store has lost its copy, or does not respond. */
  restart(): void {
    this.#base = 0n;
    this.#restartedAt = this.#sequence;
    this.#changed.clear();
  }
}
