// The SplitRegion and UnsafeDestroyRange calls. The latter deletes data regardless of regions.

import { encodeRegionKey } from "../core/index.ts";
import { type Engine, families } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Draft } from "../proto/codec.ts";
import type {
  SplitRegionRequest,
  SplitRegionResponse,
  UnsafeDestroyRangeRequest,
  UnsafeDestroyRangeResponse,
} from "../proto/kvrpcpb.ts";
import type { Tikv } from "../proto/tikvpb.ts";
import type { Call, Handlers } from "../rpc/handlers.ts";
import type { Admission } from "./admission.ts";
import type { RegionChanges } from "./regions/region-changes.ts";
import { regionToWire } from "./regions/region-message.ts";
import type { StoreRegions } from "./store-regions.ts";

export interface RangeCallDeps {
  readonly engine: Engine;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly admission: Admission;
  /** Lets handlers run only on the region's leader, and not during a restore. */
  readonly serve: <Served extends object>(handlers: Served) => Served;
}

export function createRangeCalls(deps: RangeCallDeps) {
  const { engine, regions, changes, admission } = deps;

  async function split(request: SplitRegionRequest): Promise<Draft<SplitRegionResponse>> {
    const coding = regions.coding(request.isRawKv ? "raw" : "transactional");
    const keys = request.splitKeys.map((key) => encodeRegionKey(coding, key));
    const divided = await changes.split(() => regions.locate(request.context, "split"), keys);
    if (!divided.ok) return { regionError: divided.error };
    return { regions: divided.value.map(regionToWire) };
  }

  /** Deletes all versions and locks in the range, in any region. Both bounds are required. */
  async function destroy(
    request: UnsafeDestroyRangeRequest,
  ): Promise<Draft<UnsafeDestroyRangeResponse>> {
    const { startKey, endKey } = request;
    if (startKey.length === 0 || endKey.length === 0) {
      return { error: "a range to destroy needs a start and an end" };
    }
    if (Buffer.compare(startKey, endKey) > 0)
      return { error: "a range to destroy must not end before its start" };
    const coding = regions.coding(admission.mode);
    const bound = (key: Uint8Array) => Buffer.concat([dataPrefix, encodeRegionKey(coding, key)]);
    const batch = createWriteBatch();
    for (const family of families) {
      if (family !== "raft") batch.deleteRange(family, bound(startKey), bound(endKey));
    }
    await engine.write(batch, { sync: true });
    return {};
  }

  const served = deps.serve({
    SplitRegion: (request: SplitRegionRequest) => {
      const { context, isRawKv } = request;
      return admission.admit<Draft<SplitRegionResponse>>(
        { context, mode: isRawKv ? "raw" : "transactional" },
        (message) => ({ regionError: { message } }),
        () => split(request),
      );
    },
    UnsafeDestroyRange: (request: UnsafeDestroyRangeRequest, _call: Call) =>
      admission.admit<Draft<UnsafeDestroyRangeResponse>>(
        { context: request.context, mode: admission.mode },
        (error) => ({ error }),
        () => destroy(request),
      ),
  });

  return {
    ...served,
    async UnsafeDestroyRange(request, call) {
      const response: Draft<UnsafeDestroyRangeResponse> = await served.UnsafeDestroyRange(
        request,
        call,
      );
      // TiDB reads only `error`. After a region error alone, it would consider the range deleted.
      return { ...response, error: response.error ?? response.regionError?.message };
    },
  } satisfies Handlers<(typeof Tikv)["methods"]>;
}

/** The prefix of all data keys (core/data-key.ts). */
const dataPrefix = Buffer.from("z");
