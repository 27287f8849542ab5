// The transactional Get, BatchGet and Scan commands, which read at a timestamp.

import { type DataRange, dataRange, type Key, type Timestamp } from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type { Context, KeyError, KvPair } from "../../proto/kvrpcpb.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { checkLeaderAfter, clipRange } from "../regions/region-guard.ts";
import { type ResponseLimits, tooLargeReason } from "../response-limits.ts";
import { checksNewer, findNewer } from "./check-newer.ts";
import { keyError } from "./key-errors.ts";
import { quickGet } from "./quick-get.ts";
import { type ReadResult, ReadView } from "./read-view.ts";
import type { TxnCommand, TxnScheduler } from "./txn-scheduler.ts";

/** This many values of the largest writable size add up to the default limit of a response. */
const valuesAtOnce = 32;
/**
 * How often a quick get may wait for the disk before it falls back to a `ReadView`: once for a lock
 * that turns out to be gone, and once for the write record.
 */
const waitsMax = 2;

async function read<Reply>(
  scheduler: TxnScheduler,
  { context, version }: { readonly context: Context | null; readonly version: Timestamp },
  {
    ready,
    ranges,
  }: { readonly ready: Promise<unknown> | null; readonly ranges: () => DataRange[] },
  look: (view: ReadView) => Promise<Reply>,
): Promise<
  Reply | { readonly regionError: Draft<RegionError> } | { readonly error: Draft<KeyError> }
> {
  const { engine, env, locks, regions } = scheduler;
  const regionError = ready === null ? null : await checkLeaderAfter(regions, context, ready);
  if (regionError !== null) return { regionError };
  const view = new ReadView({ engine, locks, clock: env.clock }, { readTs: version, context });
  try {
    if (checksNewer(context)) {
      const at = { readTs: version, snapshot: view.snapshot };
      const error = await findNewer({ engine, clock: env.clock }, at, ranges());
      if (error !== null) return { error };
    }
    return await look(view);
  } finally {
    view.release();
  }
}

export const get: TxnCommand<"get"> = (scheduler, request) => {
  const { context, key, version } = request;
  const regionError = scheduler.regions.check(context, "transactional", [key]);
  if (regionError !== null) return { regionError };
  const ready = scheduler.times.begin(version, isOneOf([key]));
  const isQuick = ready === null && !checksNewer(context);
  return isQuick ? getQuickly(scheduler, request, waitsMax) : getInView(scheduler, request, ready);
};

function getQuickly(
  scheduler: TxnScheduler,
  request: RequestOf<"get">,
  waitsLeft: number,
): Maybe<Draft<ResponseOf<"get">>> {
  // Do not start a quick get whose promise is dropped: a disk error would be an unhandled
  // rejection.
  const found = waitsLeft === 0 ? null : quickGet(scheduler, request);
  if (found === null) return getInView(scheduler, request, null);
  if (!(found instanceof Promise)) return found;
  return found.then((late) => late ?? getQuickly(scheduler, request, waitsLeft - 1));
}

function getInView(
  scheduler: TxnScheduler,
  request: RequestOf<"get">,
  ready: Promise<unknown> | null,
): Promise<Draft<ResponseOf<"get">>> {
  const { key } = request;
  return read(scheduler, request, { ready, ranges: () => [rangeOfKey(key)] }, async (view) => {
    const result = await view.get(key);
    if (result.type === "locked") return { error: keyError({ code: "locked", ...result }) };
    if (result.type === "none") return { notFound: true };
    const commitTs = request.needCommitTs ? result.commitTs : 0n;
    return { value: await view.value(result.row), commitTs };
  });
}

export const batchGet: TxnCommand<"batchGet"> = async (scheduler, request) => {
  const { limits } = scheduler;
  const { context, keys } = request;
  const regionError = scheduler.regions.check(context, "transactional", keys);
  if (regionError !== null) return { regionError };
  const ready = scheduler.times.begin(request.version, isOneOf(keys));
  return read(scheduler, request, { ready, ranges: () => keys.map(rangeOfKey) }, async (view) => {
    const results: ReadResult[] = [];
    for (const key of keys) results.push(await view.get(key));
    return pairsOf(view, results, request.needCommitTs, limits);
  });
};

export const scan: TxnCommand<"scan"> = async (scheduler, request) => {
  const { limits } = scheduler;
  const { context, startKey, endKey, reverse, keyOnly: keysOnly } = request;
  // One row past the limit of a response shows that the result does not fit.
  const limit = Math.min(request.limit, limits.rowsMax + 1);
  const region = scheduler.regions.range(context, "transactional", reverse ? noKey : startKey);
  if (!("start" in region)) return { regionError: region };
  // A reverse scan starts below `startKey` and includes `endKey`.
  const range = clipRange(region, reverse ? [endKey, startKey] : [startKey, endKey]);
  if (range === null || limit === 0) return {};
  const isIn = (key: Key) =>
    Buffer.compare(key, range.start) >= 0 &&
    (range.end === null || Buffer.compare(key, range.end) < 0);
  const { lower, upper } = dataRange(range.start, range.end);
  const ready = scheduler.times.begin(request.version, isIn);
  return read(scheduler, request, { ready, ranges: () => [{ lower, upper }] }, async (view) => {
    const results = await view.scan({ lower, upper, limit, reverse, keysOnly });
    return results.length > limits.rowsMax
      ? tooLarge(limits)
      : pairsOf(view, results, false, limits);
  });
};

const noKey = Buffer.alloc(0);

/**
 * The set is built lazily, as it is needed only while an async or one-phase commit is in flight.
 */
function isOneOf(keys: readonly Key[]): (key: Key) => boolean {
  let names: ReadonlySet<string> | null = null;
  return (key) => {
    names ??= new Set(keys.map(nameOf));
    return names.has(nameOf(key));
  };
}

function rangeOfKey(key: Key): DataRange {
  return dataRange(key, Buffer.concat([key, Buffer.of(0)]));
}

function nameOf(key: Key): string {
  return Buffer.from(key).toString("latin1");
}

/** Older clients look for the error only in the pairs. */
function tooLarge(limits: ResponseLimits): { pairs: Draft<KvPair>[]; error: Draft<KeyError> } {
  const error = { abort: tooLargeReason(limits) };
  return { pairs: [{ error }], error };
}

async function pairsOf(
  view: ReadView,
  results: readonly ReadResult[],
  needCommitTs: boolean,
  limits: ResponseLimits,
): Promise<{ pairs: Draft<KvPair>[]; error?: Draft<KeyError> }> {
  const pairs: Draft<KvPair>[] = [];
  let bytes = 0;
  for (let start = 0; start < results.length; start += valuesAtOnce) {
    const part = results.slice(start, start + valuesAtOnce);
    const rows = part.filter((each) => each.type === "row").map(({ row }) => row);
    const values = await view.values(rows);
    let next = 0;
    for (const result of part) {
      if (result.type === "none") continue;
      if (result.type === "locked") {
        pairs.push({ error: keyError({ code: "locked", ...result }) });
        continue;
      }
      const value = values[next] ?? noKey;
      next += 1;
      bytes += result.row.key.length + value.length;
      pairs.push({ key: result.row.key, value, commitTs: needCommitTs ? result.commitTs : 0n });
    }
    if (bytes > limits.bytesMax) return tooLarge(limits);
  }
  return { pairs };
}
