// The SplitRegion and UnsafeDestroyRange calls. The latter deletes data regardless of regions.

import { dataRange, encodeRegionKey } from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import type { Draft } from "../proto/codec.ts";
import {
  APIVersion,
  type SplitRegionRequest,
  type SplitRegionResponse,
  type UnsafeDestroyRangeRequest,
  type UnsafeDestroyRangeResponse,
} from "../proto/kvrpcpb.ts";
import type { Tikv } from "../proto/tikvpb.ts";
import type { Handlers } from "../rpc/handlers.ts";
import type { Admission } from "./admission.ts";
import { type Checks, defaultChecks } from "./commands.ts";
import type { Dispatcher } from "./dispatch.ts";
import { putMark } from "./feed/bypass-marks.ts";
import { deletionOf, type RangeDeletions } from "./feed/range-deletions.ts";
import type { MixedRows } from "./key-mode/mixed-rows.ts";
import type { StoreMode } from "./key-mode/store-mode.ts";
import type { RegionBackend } from "./regions/region-backend.ts";
import type { RegionChanges } from "./regions/region-changes.ts";
import { regionToWire } from "./regions/region-message.ts";
import type { StoreRegions } from "./store-regions.ts";

export interface RangeCallDeps {
  readonly backend: Pick<RegionBackend, "awaitWrites">;
  readonly engine: Engine;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly admission: Admission;
  readonly keyMode: StoreMode;
  readonly mixed: MixedRows;
  readonly dispatcher: Dispatcher;
  readonly deletions: RangeDeletions;
}

type Destroyed = Draft<UnsafeDestroyRangeResponse>;

const splitChecks: Checks = { ...defaultChecks, isServedInRestore: true };

export function createRangeCalls(deps: RangeCallDeps) {
  const { engine, regions, changes, admission, dispatcher, keyMode } = deps;

  async function split(request: SplitRegionRequest): Promise<Draft<SplitRegionResponse>> {
    const coding = regions.coding(request.isRawKv ? "raw" : "transactional");
    const { splitKey, splitKeys } = request;
    const keys = (splitKey.length > 0 ? [splitKey] : splitKeys).map((key) =>
      encodeRegionKey(coding, key),
    );
    const divided = await changes.split(() => regions.locate(request.context, "split"), keys);
    if (!divided.ok) return { regionError: divided.error };
    return { regions: divided.value.map(regionToWire) };
  }

  /** Deletes all versions and locks in the range, in any region. Both bounds are required. */
  async function destroy(request: UnsafeDestroyRangeRequest): Promise<Destroyed> {
    const { startKey, endKey } = request;
    if (startKey.length === 0 || endKey.length === 0) {
      return { error: "a range to destroy needs a start and an end" };
    }
    if (Buffer.compare(startKey, endKey) > 0)
      return { error: "a range to destroy must not end before its start" };
    const mode = await keyMode.current();
    // The request names no kind. It is TiDB that sends it, so raw rows stay wherever TiDB is served.
    if (deps.mixed.arePossible && !keyMode.isMixed && mode === "raw") {
      return { error: "the store is still checking which kinds of keys it has: try again later" };
    }
    const isPlain = !deps.mixed.arePossible && regions.coding(mode) === "plain";
    const bound = (key: Uint8Array) => Buffer.concat([dataPrefix, key]);
    const rows = isPlain
      ? { lower: bound(startKey), upper: bound(endKey) }
      : dataRange(startKey, endKey);
    // The deletion's sync also covers the applied indexes, so a restart does not replay these writes.
    const lagging = await deps.backend.awaitWrites(rows);
    // The rows go in any case, because a replica may be lagging for lack of disk space.
    if (isPlain) {
      const batch = deletionOf(rows);
      putMark(batch, "bypass");
      await engine.write(batch, { sync: true });
    } else await deps.deletions.destroy({ start: startKey, end: endKey });
    if (lagging === null) return {};
    const cause = `region ${lagging.id} has not caught up on this store`;
    return { error: `some keys of the range may remain, because ${cause}: try again later` };
  }

  return {
    SplitRegion(request) {
      const mode = request.isRawKv ? "raw" : "transactional";
      const reject = (message: string): Draft<SplitRegionResponse> => ({
        regionError: { message },
      });
      // BR names no API version. With API V2, a boundary has the same form for every client.
      const versioned =
        keyMode.apiVersion === "v2"
          ? { ...request.context, apiVersion: APIVersion.v2 }
          : request.context;
      const run = () =>
        admission.admit({ mode, isWrite: true }, versioned, reject, () => split(request));
      return dispatcher.serve(splitChecks, request, run);
    },
    async UnsafeDestroyRange(request) {
      const reject = (error: string): Destroyed => ({ error });
      const use = { mode: await keyMode.current(), isWrite: true };
      const run = () => admission.admit(use, request.context, reject, () => destroy(request));
      const response: Destroyed = await dispatcher.serve(defaultChecks, request, run);
      // TiDB reads only `error`. After a region error alone, it would consider the range deleted.
      return { ...response, error: response.error ?? response.regionError?.message };
    },
  } satisfies Handlers<(typeof Tikv)["methods"]>;
}

/** The prefix of all data keys (core/data-key.ts). */
const dataPrefix = Buffer.from("z");
