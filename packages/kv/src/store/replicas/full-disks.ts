// Tracks which stores have a full disk. A follower cannot refuse its leader's entries, and would fail
// when its reserve ran out, so the leader rejects new values for it. Stores report a full disk in
// the `reject` flag of their keepalives, which a store that does not know it ignores.

import type { Clock } from "@sampan/env";
import type { Region, StoreId } from "../../core/index.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { noRegion } from "./neighbours.ts";

/** A report expires, so that stopping a full store lets the others accept writes again. */
const reportMs = 3_000;

export class FullDisks {
  readonly #clock: Clock;
  readonly #isOwnFull: () => boolean;
  /** When each store last reported a full disk, on the monotonic clock. */
  readonly #reportedMs = new Map<StoreId, number>();

  constructor(clock: Clock, isOwnFull: () => boolean) {
    this.#clock = clock;
    this.#isOwnFull = isOwnFull;
  }

  /** Returns the envelope to send in place of this one. */
  stamp(envelope: Envelope): Envelope {
    if (envelope.group !== noRegion || !this.#isOwnFull()) return envelope;
    return { ...envelope, message: { ...envelope.message, reject: true } };
  }

  receive({ group, message }: Envelope): void {
    if (group !== noRegion) return;
    if (message.reject) this.#reportedMs.set(message.from, this.#clock.monotonic());
    else this.#reportedMs.delete(message.from);
  }

  /** Returns another store of the region whose disk is full, or null. */
  among(region: Region | null): StoreId | null {
    if (this.#reportedMs.size === 0) return null;
    const since = this.#clock.monotonic() - reportMs;
    const isFull = (store: StoreId) => (this.#reportedMs.get(store) ?? since) > since;
    return region?.peers.find(({ storeId }) => isFull(storeId))?.storeId ?? null;
  }
}
