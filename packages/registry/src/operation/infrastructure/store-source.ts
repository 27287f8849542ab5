// A key-value cluster's sites, moves, traffic and backups, and the draining of its stores. The server
// implements this over PD's HTTP API. No method rejects, and each ends within 5 s.

import type { Result } from "@sampan/env";
import type {
  ApiKvHeatMap,
  ApiKvMoves,
  ApiKvRestoreTimes,
  ApiKvSite,
  HeatFigure,
  HeatSpan,
} from "../../base/index.ts";

export interface StoreFailure {
  /**
   * `unsupported`: PD is TiKV's, or older than 0.6.0. `unavailable`: it is down, hung or has no leader.
   * `not-found`: there is no such store. `refused`: PD has rejected the change.
   */
  readonly kind: "unsupported" | "unavailable" | "not-found" | "refused";
  /** One line for the operator. */
  readonly message: string;
}

export type StoreResult<Value> = Promise<Result<Value, StoreFailure>>;

export interface StoreSource {
  /** Sorted by name. It works with every PD. */
  sites(): StoreResult<readonly ApiKvSite[]>;
  moves(): StoreResult<ApiKvMoves>;
  heatMap(figure: HeatFigure, span: HeatSpan): StoreResult<ApiKvHeatMap>;
  restoreTimes(): StoreResult<ApiKvRestoreTimes>;
  /** Does what `sampan kv cluster remove` does, or `keep` for false. An emptied store cannot return. */
  setRemoving(storeId: number, isRemoving: boolean): StoreResult<null>;
  /** Does what `sampan kv cluster evict` does, or `unevict` for false, without waiting for the leaders. */
  setEvicted(storeId: number, isEvicted: boolean): StoreResult<null>;
}
