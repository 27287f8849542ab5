// Divides an aggregation or a top N over one region among threads. TiDB merges the partial results of
// regions, and a region could end at any key, so it can also merge the results of any pieces of one.

import { executorTypes } from "@sampan/coprocessor";
import { assert } from "@sampan/env";
import type { Key } from "../../core/index.ts";
import { RequestType } from "../../proto/coprocessor.ts";
import { DAGRequest, SelectResponse } from "../../proto/tipb.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import type { Job, Outcome } from "./evaluation.ts";

type Result = Extract<Outcome, { type: "result" }>;

/** Each piece is sent its own copy of the ranges. */
const rangesMax = 1024;

/** True if the request reads its ranges to their end, in key order, and reduces their rows. */
export function isDivisible({ tp, data }: Job, ranges: readonly KeyRange[]): boolean {
  if (tp !== RequestType.dag || ranges.length > rangesMax || !areAscending(ranges)) return false;
  const decoded = DAGRequest.decode(data);
  if (!decoded.ok || decoded.value.collectRangeCounts) return false;
  const [scan, ...rest] = decoded.value.executors;
  const last = rest.pop();
  const { hashAggregation, projection, selection, streamAggregation, topN } = executorTypes;
  if ((scan?.tblScan ?? scan?.idxScan)?.desc !== false || last === undefined) return false;
  if (!rest.every((each) => each.tp === selection || each.tp === projection)) return false;
  // The groups of a stream aggregation fill a page early, and the later pieces would be wasted.
  if (last.tp === streamAggregation) return last.aggregation?.groupBy.length === 0;
  return last.tp === hashAggregation || last.tp === topN;
}

function areAscending(ranges: readonly KeyRange[]): boolean {
  return ranges.every(({ start, end }, index) => {
    const next = ranges[index + 1];
    if (end === null) return next === undefined;
    return Buffer.compare(start, end) <= 0 && Buffer.compare(end, next?.start ?? end) <= 0;
  });
}

/** Returns the parts of ascending ranges that lie below the key. */
export function rangesBelow(ranges: readonly KeyRange[], key: Key): KeyRange[] {
  return ranges
    .filter(({ start }) => Buffer.compare(start, key) < 0)
    .map(({ start, end }) => ({
      start,
      end: end !== null && Buffer.compare(end, key) < 0 ? end : key,
    }));
}

/** Returns the other parts. */
export function rangesFrom(ranges: readonly KeyRange[], key: Key): KeyRange[] {
  return ranges
    .filter(({ end }) => end === null || Buffer.compare(end, key) > 0)
    .map(({ start, end }) => ({ start: Buffer.compare(start, key) > 0 ? start : key, end }));
}

/** Returns a key about halfway from `first` to `last`, or null if they are too close or out of order. */
export function keyBetween(first: Key, last: Key): Key | null {
  let shared = 0;
  while (shared < first.length && first[shared] === last[shared]) shared += 1;
  const numberOf = (key: Key): bigint =>
    Buffer.concat([key.subarray(shared, shared + 8)], 8).readBigUInt64BE();
  const middle = Buffer.concat([first.subarray(0, shared)], shared + 8);
  middle.writeBigUInt64BE((numberOf(first) + numberOf(last)) / 2n, shared);
  return Buffer.compare(first, middle) < 0 && Buffer.compare(middle, last) < 0 ? middle : null;
}

/** As in the result of one evaluation. */
const warningsMax = 64;

/** Joins the results of consecutive pieces. Only the last may have stopped early. */
export function joinResults(results: readonly Result[]): Result {
  const responses = results.map(({ data }) => {
    const decoded = SelectResponse.decode(data);
    assert(decoded.ok, "the store decodes its own response");
    return decoded.value;
  });
  const failed = results[responses.findIndex(({ error }) => error !== null)];
  if (failed !== undefined) return failed;
  const total = (countOf: (response: SelectResponse) => bigint | null | undefined): bigint =>
    responses.reduce((sum, response) => sum + (countOf(response) ?? 0n), 0n);
  const data = SelectResponse.encode({
    chunks: responses.flatMap(({ chunks }) => chunks),
    encodeType: responses[0]?.encodeType,
    warnings: responses.flatMap(({ warnings }) => warnings).slice(0, warningsMax),
    warningCount: total(({ warningCount }) => warningCount),
    executionSummaries: responses[0]?.executionSummaries.map((_, at) => ({
      timeProcessedNs: total(({ executionSummaries: all }) => all[at]?.timeProcessedNs),
      numProducedRows: total(({ executionSummaries: all }) => all[at]?.numProducedRows),
      numIterations: total(({ executionSummaries: all }) => all[at]?.numIterations),
    })),
  });
  const sumOf = (field: "pairs" | "pairBytes" | "processMs"): number =>
    results.reduce((sum, result) => sum + result[field], 0);
  const read = {
    pairs: sumOf("pairs"),
    pairBytes: sumOf("pairBytes"),
    processMs: sumOf("processMs"),
  };
  return { type: "result", data, stop: results.at(-1)?.stop ?? null, ...read };
}
