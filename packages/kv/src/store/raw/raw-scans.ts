// The raw scan commands: a scan of one range, and a batch scan of several.

import type { Maybe } from "../../engine/engine.ts";
import { andThen, runSteps } from "../../engine/maybe.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RawScanRequest, RawScanResponse } from "../../proto/kvrpcpb.ts";
import type { Call } from "../../rpc/handlers.ts";
import type { Commands, Rejected } from "../commands.ts";
import { PairsWriter } from "../encoded-pairs.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { checkScanStart, unboundedReason } from "../regions/scan-start.ts";
import { type ResponseLimits, tooLargeReason } from "../response-limits.ts";
import type { RawRequest, RawRequests } from "./raw-requests.ts";
import type { RawRows } from "./raw-rows.ts";

type Response = Draft<RawScanResponse>;

const noBytes = Buffer.alloc(0);

export function createRawScans(rows: RawRows, requests: RawRequests, storeLimits: ResponseLimits) {
  /** Adds the rows of one range to `found`. Returns null, or the response if the scan fails. */
  function scanInto(found: PairsWriter, request: RawScanRequest, { mayHold }: Call) {
    const limits = { bytesMax: storeLimits.bytesMax, mayHold };
    const { reverse, keyOnly, limit } = request;
    return requests.onRange<Response | null>(
      request,
      { range: scanRange(request), from: noBytes },
      (reason) => refusePairs(request, reason),
      (family, range, region) => {
        const outside = checkScanStart(region, request);
        if (outside === "unbounded") return refusePairs(request, unboundedReason);
        const misplaced = outside && requests.misplaced(request, [outside]);
        if (misplaced !== null) return misplaced;
        if (limit === 0) return null;
        const fits = runSteps(
          rows.encode(family, { range, reverse, keyOnly, limit }, found, limits),
        );
        return andThen(fits, (isSmall) =>
          isSmall ? null : refusePairs(request, tooLargeReason(limits)),
        );
      },
    );
  }

  return {
    rawScan(request, call): Maybe<Response> {
      const found = new PairsWriter();
      return andThen(scanInto(found, request, call), (failure) => failure ?? found.finish());
    },

    /** As in TiKV, a range without an end key ends where the next range starts. */
    async rawBatchScan({ ranges, eachLimit: limit, ...options }, call): Promise<Response> {
      const found = new PairsWriter();
      for (const [index, range] of ranges.entries()) {
        const { startKey } = range;
        const next = ranges[index + 1];
        const endKey =
          range.endKey.length === 0 && next !== undefined ? next.startKey : range.endKey;
        const failure = await scanInto(found, { ...options, startKey, endKey, limit }, call);
        if (failure !== null) return failure;
      }
      return found.finish();
    },
  } satisfies Commands;
}

/**
 * Refuses a read whose response has no error field. Clients skip a pair that carries an error, or take
 * it for an empty row. This region error, the one for an oversized request, reaches their callers.
 */
export function refusePairs({ context }: Pick<RawRequest, "context">, message: string): Rejected {
  return { regionError: { message, raftEntryTooLarge: { regionId: context?.regionId ?? 0n } } };
}

/** In a reverse scan, the start key is the exclusive upper bound. An empty bound is unbounded. */
function scanRange({ startKey, endKey, reverse }: RawScanRequest): KeyRange {
  const [start, end] = reverse ? [endKey, startKey] : [startKey, endKey];
  return { start, end: end.length === 0 ? null : end };
}
