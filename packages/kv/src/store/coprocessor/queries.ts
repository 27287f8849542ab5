// Runs coprocessor requests so that they never stall the store or exhaust its memory. A request is first
// evaluated at once, on this thread. If it exceeds the limits of its size (sizes.ts), it queues and starts
// again at the next size, over the same snapshot (large-queries.ts).

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Draft } from "../../proto/codec.ts";
import {
  type ExecDetailsV2,
  type KeyRange,
  type Request,
  RequestType,
  type Response,
} from "../../proto/coprocessor.ts";
import type { KeyRange as Range } from "../regions/region-guard.ts";
import { lockInfo } from "../transactional/key-errors.ts";
import { Evaluation, type Outcome } from "./evaluation.ts";
import { LargeQueries, type QueryOptions } from "./large-queries.ts";
import { keyAfter, PairReader } from "./pair-reader.ts";
import { busy, interruptionOf, type Query, type QuerySource, type Run } from "./run.ts";
import { runningMax, type Sizes, sizesOf, smallInput, waitingMax } from "./sizes.ts";
import { Slices } from "./slices.ts";

export type { QueryOptions } from "./large-queries.ts";

/** For a request without `max_execution_duration_ms`, as in TiKV. */
const durationMsDefault = 60_000;

/** Clients recognise the first of these reasons by its text. */
const busyReasons = {
  late: "deadline is exceeded",
  cancelled: "the request was cancelled",
  evicted: "another coprocessor request has ended the thread",
  full: "too many coprocessor requests are waiting",
} as const;

export interface Answer {
  readonly response: Draft<Response>;
  /** Returns the parts of the ranges on which the response depends. */
  scanned(): readonly Range[];
}

export class Queries {
  readonly #env: Env;
  readonly #sizes: Sizes;
  readonly #small = new Semaphore(runningMax.small);
  readonly #slices: Slices;
  readonly #large: LargeQueries;

  constructor(env: Env, options: QueryOptions) {
    this.#env = env;
    this.#sizes = sizesOf(options.responseBytesMax);
    this.#slices = new Slices(env.clock);
    this.#large = new LargeQueries(env, this.#slices, options);
  }

  async run(request: Request, source: QuerySource, signal: AbortSignal): Promise<Answer> {
    const { clock } = this.#env;
    const started = clock.monotonic();
    const { context, data, pagingSize, tp } = request;
    const job = { tp, data, pageRows: Number(pagingSize), size: this.#sizes.small };
    const deadlineMs =
      started + (Number(context?.maxExecutionDurationMs ?? 0) || durationMsDefault);
    const query = { job, source, signal, deadlineMs };
    let run = await this.#runSmall(query);
    if (run === null || run.ending.type === "exceeded") run = await this.#large.run(query);
    const { ending, isDescending } = run;
    const stop = ending.type === "result" ? ending.stop : null;
    return {
      response: responseOf(request, run, clock.monotonic() - started),
      scanned: () =>
        stop === null ? source.ranges : upTo(source.ranges, stop.lastKey, isDescending),
    };
  }

  /** Returns null if the request or its input is large. */
  async #runSmall(query: Query): Promise<Run | null> {
    const { job, source } = query;
    // ANALYZE allocates its sketches and samples, however few rows there are.
    if (job.data.length > smallInput.requestBytesMax || job.tp === RequestType.analyze) return null;
    // TiDB enlarges its pages as it reads on, so a long page continues a long scan.
    if (job.pageRows > smallInput.entriesMax) return null;
    if (this.#small.waiting >= waitingMax) return busy("full");
    await this.#small.acquire();
    try {
      while (this.#slices.isUsedUp) await this.#slices.pause();
      const evaluation = new Evaluation(this.#env, job);
      this.#slices.spend(evaluation.processMs);
      const { isDescending } = evaluation;
      if (evaluation.outcome !== null) return { ending: evaluation.outcome, isDescending };
      const reader = new PairReader(source, { isDescending, isBackground: false });
      for (let entries = 0, bytes = 0; ; ) {
        const interrupted = interruptionOf(this.#env.clock, query);
        if (interrupted !== null) return interrupted;
        const batch = await reader.next();
        entries += batch.entries;
        bytes += batch.bytes.length;
        if (entries > smallInput.entriesMax || bytes > smallInput.bytesMax) return null;
        while (this.#slices.isUsedUp) await this.#slices.pause();
        const started = this.#env.clock.monotonic();
        const outcome = evaluation.push(batch.bytes, batch.follows === "end");
        this.#slices.spend(this.#env.clock.monotonic() - started);
        if (outcome !== null) return { ending: outcome, isDescending };
        if (typeof batch.follows === "object") return { ending: batch.follows, isDescending };
      }
    } finally {
      this.#small.release();
    }
  }
}

function responseOf(
  request: Request,
  { ending, isDescending }: Run,
  totalMs: number,
): Draft<Response> {
  switch (ending.type) {
    case "exceeded":
    case "failure":
      return { otherError: ending.message };
    case "locked":
      return { locked: lockInfo(ending.key, ending.lock) };
    case "busy": {
      const reason = busyReasons[ending.why];
      return { regionError: { message: reason, serverIsBusy: { reason } } };
    }
    case "result": {
      const { data, stop } = ending;
      const range =
        stop === null || stop.isComplete ? null : pageRange(request, stop.lastKey, isDescending);
      return { data, range, execDetailsV2: detailsOf(ending, totalMs) };
    }
  }
}

/** Returns what a scan has passed once it has read the key. */
function upTo(ranges: readonly Range[], key: Uint8Array, isDescending: boolean): Range[] {
  const holdsKey = ({ start, end }: Range): boolean =>
    Buffer.compare(start, key) <= 0 && (end === null || Buffer.compare(key, end) < 0);
  const index = isDescending ? ranges.findIndex(holdsKey) : ranges.findLastIndex(holdsKey);
  const { start, end } = ranges[index] as Range;
  return isDescending
    ? [{ start: key, end }, ...ranges.slice(index + 1)]
    : [...ranges.slice(0, index), { start, end: keyAfter(key) }];
}

/** TiDB asks next for the keys beyond this range. */
function pageRange(
  { ranges }: Request,
  lastKey: Uint8Array,
  isDescending: boolean,
): Draft<KeyRange> {
  return isDescending
    ? { start: lastKey, end: ranges.at(-1)?.end }
    : { start: ranges[0]?.start, end: keyAfter(lastKey) };
}

/** TiDB shows these in EXPLAIN ANALYZE and in its slow log. */
function detailsOf(
  result: Extract<Outcome, { type: "result" }>,
  totalMs: number,
): Draft<ExecDetailsV2> {
  const processNs = BigInt(Math.round(result.processMs * 1e6));
  const waitNs = BigInt(Math.round(Math.max(0, totalMs - result.processMs) * 1e6));
  const pairs = BigInt(result.pairs);
  return {
    timeDetail: { waitWallTimeMs: waitNs / 1_000_000n, processWallTimeMs: processNs / 1_000_000n },
    timeDetailV2: { waitWallTimeNs: waitNs, processWallTimeNs: processNs },
    scanDetailV2: {
      processedVersions: pairs,
      totalVersions: pairs,
      processedVersionsSize: BigInt(result.pairBytes),
    },
  };
}
