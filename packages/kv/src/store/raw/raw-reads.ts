// The raw read commands: get, batch get and scan.

import type {
  KvPair,
  RawBatchGetResponse,
  RawGetResponse,
  RawScanRequest,
  RawScanResponse,
} from "../../proto/kvrpcpb.ts";
import type { Draft } from "../../proto/message.ts";
import type { Commands } from "../commands.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import type { RawRequests } from "./raw-requests.ts";
import type { RawRows } from "./raw-rows.ts";
import type { RawValue } from "./raw-value.ts";

export function createRawReads(rows: RawRows, requests: RawRequests) {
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
    rawBatchGet: (request) => {
      const { keys } = request;
      return requests.onKeys<Draft<RawBatchGetResponse>>(
        request,
        keys,
        (reason) => ({ pairs: refusedPairs(reason) }),
        async (family) => {
          const found = await rows.getMany(family, keys);
          const pairs = keys.map((key, index) => ({ key, value: found[index]?.value }));
          return { pairs: pairs.filter(({ value }) => value !== undefined) };
        },
      );
    },

    rawScan: (request) =>
      requests.onRange<Draft<RawScanResponse>>(
        request,
        { range: scanRange(request), from: request.startKey },
        (reason) => ({ kvs: refusedPairs(reason) }),
        async (family, range) => {
          const { reverse, keyOnly, limit } = request;
          const kvs: Draft<KvPair>[] = [];
          if (limit === 0) return { kvs };
          await rows.scan(family, { range, reverse, keyOnly }, (key, value) => {
            kvs.push(keyOnly ? { key } : { key, value });
            return kvs.length < limit;
          });
          return { kvs };
        },
      ),
  } satisfies Commands;
}

function rawGetResponse(row: RawValue | null): Draft<RawGetResponse> {
  return row === null ? { notFound: true } : { value: row.value };
}

/** In a reverse scan, the start key is the exclusive upper bound. An empty bound is unbounded. */
function scanRange({ startKey, endKey, reverse }: RawScanRequest): KeyRange {
  const [start, end] = reverse ? [endKey, startKey] : [startKey, endKey];
  return { start, end: end.length === 0 ? null : end };
}

/** If a response has no error field, TiKV sends one pair that carries the error. */
function refusedPairs(reason: string): readonly Draft<KvPair>[] {
  return [{ error: { abort: reason } }];
}
