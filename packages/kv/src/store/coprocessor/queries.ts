// Runs coprocessor requests so that they never stall the store or exhaust its memory. A request is first
// evaluated at once, on this thread (small-queries.ts). If it exceeds the limits of its size (sizes.ts), it
// queues and starts again at the next size, over the same snapshot (large-queries.ts).

import type { Env } from "@sampan/env";
import type { Maybe } from "../../engine/engine.ts";
import { andThen } from "../../engine/maybe.ts";
import type { Draft } from "../../proto/codec.ts";
import type { ExecDetailsV2, KeyRange, Request, Response } from "../../proto/coprocessor.ts";
import type { Outbox } from "../../rpc/handlers.ts";
import type { KeyRange as Range } from "../regions/region-guard.ts";
import { lockInfo } from "../transactional/key-errors.ts";
import type { Outcome } from "./evaluation.ts";
import { LargeQueries, type QueryOptions } from "./large-queries.ts";
import { keyAfter } from "./pair-reader.ts";
import type { QuerySource, Run } from "./run.ts";
import { type Sizes, sizesOf } from "./sizes.ts";
import { Slices } from "./slices.ts";
import { SmallQueries } from "./small-queries.ts";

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
  readonly #small: SmallQueries;
  readonly #large: LargeQueries;
  readonly #unsent: QueryOptions["unsent"];

  constructor(env: Env, options: QueryOptions) {
    this.#env = env;
    this.#unsent = options.unsent;
    this.#sizes = sizesOf(options.responseBytesMax);
    const slices = new Slices(env.clock);
    this.#small = new SmallQueries(env, slices);
    this.#large = new LargeQueries(env, slices, options);
  }

  run(request: Request, source: QuerySource, signal: AbortSignal, outbox?: Outbox): Maybe<Answer> {
    const { clock } = this.#env;
    const started = clock.monotonic();
    const { context, data, pagingSize, tp } = request;
    const job = { tp, data, pageRows: Number(pagingSize), size: this.#sizes.small };
    const deadlineMs =
      started + (Number(context?.maxExecutionDurationMs ?? 0) || durationMsDefault);
    const query = { job, source, signal, deadlineMs, outbox };
    const answerOf = (run: Run): Answer => {
      const { ending, isDescending } = run;
      const stop = ending.type === "result" ? ending.stop : null;
      return {
        response: responseOf(request, run, clock.monotonic() - started),
        scanned: () =>
          stop === null ? source.ranges : upTo(source.ranges, stop.lastKey, isDescending),
      };
    };
    return andThen(this.#small.run(query), (run) =>
      run === null || !this.#fits(run, outbox)
        ? this.#large.run(query).then(answerOf)
        : answerOf(run),
    );
  }

  /** A small request whose response finds no room waits among the large ones, and runs again. */
  #fits({ ending }: Run, outbox: Outbox | undefined): boolean {
    if (ending.type === "result") return this.#unsent.admit(outbox, ending.data.length);
    return ending.type !== "exceeded";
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

function wholeOf(number: number): bigint {
  return number < 1 ? 0n : BigInt(Math.floor(number));
}

/** TiDB shows these in EXPLAIN ANALYZE and in its slow log. */
function detailsOf(
  result: Extract<Outcome, { type: "result" }>,
  totalMs: number,
): Draft<ExecDetailsV2> {
  const { processMs } = result;
  const waitMs = Math.max(0, totalMs - processMs);
  const pairs = BigInt(result.pairs);
  return {
    timeDetail: { waitWallTimeMs: wholeOf(waitMs), processWallTimeMs: wholeOf(processMs) },
    timeDetailV2: {
      waitWallTimeNs: wholeOf(waitMs * 1e6),
      processWallTimeNs: wholeOf(processMs * 1e6),
    },
    scanDetailV2: {
      processedVersions: pairs,
      totalVersions: pairs,
      processedVersionsSize: BigInt(result.pairBytes),
    },
  };
}
