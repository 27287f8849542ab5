// The raw read commands: get, batch get and the scans.

import type { Draft } from "../../proto/codec.ts";
import type { RawBatchGetResponse, RawGetResponse } from "../../proto/kvrpcpb.ts";
import type { Commands } from "../commands.ts";
import { type ResponseLimits, tooLargeReason } from "../response-limits.ts";
import type { RawRequests } from "./raw-requests.ts";
import type { RawRows } from "./raw-rows.ts";
import { createRawScans, refusePairs } from "./raw-scans.ts";
import type { RawValue } from "./raw-value.ts";

export function createRawReads(rows: RawRows, requests: RawRequests, limits: ResponseLimits) {
  const { valuesBytesMax: bytesMax = limits.bytesMax } = limits;
  return {
    rawGet: (request) =>
      requests.onKeys<Draft<RawGetResponse>>(
        request,
        [request.key],
        (error) => ({ error }),
        (family) => {
          const found = rows.get(family, request.key);
          return found instanceof Promise ? found.then(rawGetResponse) : rawGetResponse(found);
        },
      ),

    /** Keys without a value are omitted from the response. */
    rawBatchGet: (request, call) => {
      const { keys } = request;
      return requests.onKeys<Draft<RawBatchGetResponse>>(
        request,
        keys,
        (reason) => refusePairs(request, reason),
        async (family) => {
          const fits = (bytes: number) => bytes <= bytesMax && call.mayHold?.(bytes) !== false;
          const found = await rows.getMany(family, keys, fits);
          if (found === null) return refusePairs(request, tooLargeReason({ ...limits, bytesMax }));
          const pairs = keys.map((key, index) => ({ key, value: found[index]?.value }));
          return { pairs: pairs.filter(({ value }) => value !== undefined) };
        },
      );
    },

    ...createRawScans(rows, requests, limits),
  } satisfies Commands;
}

function rawGetResponse(row: RawValue | null): Draft<RawGetResponse> {
  return row === null ? { notFound: true } : { value: row.value };
}
