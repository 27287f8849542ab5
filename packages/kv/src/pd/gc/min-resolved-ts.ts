// The least safe timestamp of each store's replicas. Stores report it every few seconds at most, so
// it is kept only in memory.

import type { Clock } from "@sampan/env";
import { earliest, type StoreId, type Timestamp } from "../../core/index.ts";
import type { PD } from "../../proto/pdpb.ts";
import type { Handlers } from "../../rpc/handlers.ts";
import type { Headers } from "../grpc/header.ts";
import type { Stores } from "../stores.ts";
import type { GcLimit } from "./gc-limit.ts";

/** A store that has not reported for this long does not hold the cluster's minimum back. */
const currentMs = 30_000;
/** A store reports once a second. In a large cluster the stores pause, so that PD gets about this many. */
const reportsPerSecond = 40;
const pauseMsMax = 5_000;

export class MinResolvedTs {
  readonly #clock: Clock;
  readonly #stores: Stores;
  readonly #reports = new Map<StoreId, { readonly safeTs: Timestamp; readonly atMs: number }>();

  constructor(clock: Clock, stores: Stores) {
    this.#clock = clock;
    this.#stores = stores;
  }

  /** Ignores a store that is not registered. */
  report(storeId: StoreId, safeTs: Timestamp): void {
    if (this.#stores.byId(BigInt(storeId)) == null) return;
    this.#reports.set(storeId, { safeTs, atMs: this.#clock.monotonic() });
  }

  /** How long a store should wait before its next report. */
  get pauseMs(): number {
    const { size } = this.#reports;
    if (size <= reportsPerSecond) return 0;
    return Math.min(Math.floor((1_000 * size) / reportsPerSecond), pauseMsMax);
  }

  /** Returns 0 if the store has not reported to this PD leader. */
  of(storeId: StoreId): Timestamp {
    return this.#reports.get(storeId)?.safeTs ?? 0n;
  }

  /** The response to `GET min-resolved-ts`. It lists every store, whatever the request's scope. */
  page() {
    const sinceMs = this.#clock.monotonic() - currentMs;
    const present = [...this.#reports].filter(([id]) => !this.#stores.hasLeft(BigInt(id)));
    const current = present.filter(([, { atMs }]) => atMs >= sinceMs).map(([, r]) => r.safeTs);
    return {
      min_resolved_ts: current.reduce(earliest, current[0] ?? 0n),
      is_real_time: true,
      stores_min_resolved_ts: Object.fromEntries(present.map(([id, r]) => [id, r.safeTs])),
    };
  }
}

export function safeTsHandlers(
  headers: Headers,
  resolved: MinResolvedTs,
  gcLimit: GcLimit,
): Handlers<typeof PD.methods> {
  return {
    ReportMinResolvedTS: headers.checked((request) => {
      const { minResolvedTs, rangesStoreId, storeId } = request;
      if (rangesStoreId !== 0n) return gcLimit.exchange(Number(rangesStoreId), request);
      resolved.report(Number(storeId), minResolvedTs);
      return { pauseMs: BigInt(resolved.pauseMs) };
    }),
  };
}
