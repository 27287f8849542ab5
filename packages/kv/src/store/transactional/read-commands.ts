// The transactional Get, BatchGet and Scan commands, which read at a timestamp.

import { type DataRange, dataRange, type Key, type Timestamp } from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type { Context, KeyError, KvPair } from "../../proto/kvrpcpb.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { checkLeaderAfter } from "../leader-check.ts";
import { type ResponseLimits, tooLargeReason } from "../response-limits.ts";
import { checksNewer, findNewer } from "./check-newer.ts";
import { clipRange } from "./clip-range.ts";
import { keyError } from "./key-errors.ts";
import type { KeyWriter } from "./key-writer.ts";
import { quickGet } from "./quick-get.ts";
import { ReadView, type Sight } from "./read-view.ts";

/** This many values of the largest writable size add up to the default limit of a response. */
const valuesAtOnce = 32;
/**
 * How often a quick get may wait for the disk before it falls back to a `ReadView`: once for a lock
 * that turns out to be gone, and once for the write record.
 */
const waitsMax = 2;

export function createReadCommands(store: KeyWriter, limits: ResponseLimits) {
  const { engine, env, locks, regions, times } = store;

  async function read<Reply>(
    { context, version }: { readonly context: Context | null; readonly version: Timestamp },
    {
      ready,
      ranges,
    }: { readonly ready: Promise<unknown> | null; readonly ranges: () => DataRange[] },
    look: (view: ReadView) => Promise<Reply>,
  ): Promise<
    Reply | { readonly regionError: Draft<RegionError> } | { readonly error: Draft<KeyError> }
  > {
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

  function get(request: RequestOf<"get">): Maybe<Draft<ResponseOf<"get">>> {
    const { context, key, version } = request;
    const regionError = regions.check(context, "transactional", [key]);
    if (regionError !== null) return { regionError };
    const ready = times.begin(version, isOneOf([key]));
    const isQuick = ready === null && !checksNewer(context);
    return isQuick ? getQuickly(request, waitsMax) : getInView(request, ready);
  }

  function getQuickly(
    request: RequestOf<"get">,
    waitsLeft: number,
  ): Maybe<Draft<ResponseOf<"get">>> {
    // Do not start a quick get whose promise is dropped: a disk error would be an unhandled
    // rejection.
    const found = waitsLeft === 0 ? null : quickGet(store, request);
    if (found === null) return getInView(request, null);
    if (!(found instanceof Promise)) return found;
    return found.then((late) => late ?? getQuickly(request, waitsLeft - 1));
  }

  function getInView(
    request: RequestOf<"get">,
    ready: Promise<unknown> | null,
  ): Promise<Draft<ResponseOf<"get">>> {
    const { key } = request;
    return read(request, { ready, ranges: () => [rangeOfKey(key)] }, async (view) => {
      const sight = await view.get(key);
      if (sight.type === "locked") return { error: keyError({ code: "locked", ...sight }) };
      if (sight.type === "none") return { notFound: true };
      const commitTs = request.needCommitTs ? sight.commitTs : 0n;
      return { value: await view.value(sight.row), commitTs };
    });
  }

  async function batchGet(request: RequestOf<"batchGet">): Promise<Draft<ResponseOf<"batchGet">>> {
    const { context, keys } = request;
    const regionError = regions.check(context, "transactional", keys);
    if (regionError !== null) return { regionError };
    const ready = times.begin(request.version, isOneOf(keys));
    return read(request, { ready, ranges: () => keys.map(rangeOfKey) }, async (view) => {
      const sights: Sight[] = [];
      for (const key of keys) sights.push(await view.get(key));
      return pairsOf(view, sights, request.needCommitTs, limits);
    });
  }

  async function scan(request: RequestOf<"scan">): Promise<Draft<ResponseOf<"scan">>> {
    const { context, startKey, endKey, reverse, keyOnly: keysOnly } = request;
    // One row past the limit of a response shows that the result does not fit.
    const limit = Math.min(request.limit, limits.rowsMax + 1);
    const region = regions.range(context, "transactional", reverse ? noKey : startKey);
    if (!("start" in region)) return { regionError: region };
    // A reverse scan starts below `startKey` and includes `endKey`.
    const range = clipRange(region, reverse ? [endKey, startKey] : [startKey, endKey]);
    if (range === null || limit === 0) return {};
    const isIn = (key: Key) =>
      Buffer.compare(key, range.start) >= 0 &&
      (range.end === null || Buffer.compare(key, range.end) < 0);
    const { lower, upper } = dataRange(range.start, range.end);
    const ready = times.begin(request.version, isIn);
    return read(request, { ready, ranges: () => [{ lower, upper }] }, async (view) => {
      const sights = await view.scan({ lower, upper, limit, reverse, keysOnly });
      return sights.length > limits.rowsMax
        ? tooLarge(limits)
        : pairsOf(view, sights, false, limits);
    });
  }

  return { get, batchGet, scan };
}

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
  sights: readonly Sight[],
  needCommitTs: boolean,
  limits: ResponseLimits,
): Promise<{ pairs: Draft<KvPair>[]; error?: Draft<KeyError> }> {
  const pairs: Draft<KvPair>[] = [];
  let bytes = 0;
  for (let start = 0; start < sights.length; start += valuesAtOnce) {
    const part = sights.slice(start, start + valuesAtOnce);
    const rows = part.filter((each) => each.type === "row").map(({ row }) => row);
    const values = await view.values(rows);
    let next = 0;
    for (const sight of part) {
      if (sight.type === "none") continue;
      if (sight.type === "locked") {
        pairs.push({ error: keyError({ code: "locked", ...sight }) });
        continue;
      }
      const value = values[next] ?? noKey;
      next += 1;
      bytes += sight.row.key.length + value.length;
      pairs.push({ key: sight.row.key, value, commitTs: needCommitTs ? sight.commitTs : 0n });
    }
    if (bytes > limits.bytesMax) return tooLarge(limits);
  }
  return { pairs };
}
