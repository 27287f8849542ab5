// Runs coprocessor requests so that they never stall the store or exhaust its memory. A request is first
// evaluated at once, on this thread. If it exceeds the limits of its size (sizes.ts), it queues and starts
// again at the next size, over the same snapshot, in a worker thread or in slices.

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
import { Evaluation, type Job, type Outcome } from "./evaluation.ts";
import { type Blocked, keyAfter, PairReader, type PairSource } from "./pair-reader.ts";
import { runningMax, type Sizes, sizesOf, smallInput } from "./sizes.ts";
import { type Evaluator, QueryThreads } from "./threads.ts";

export interface QueryOptions {
  readonly responseBytesMax: number;
  /** With 0, large requests run on this thread. */
  readonly threads: number;
  /** Aborts when the store stops. */
  readonly stopped: AbortSignal;
}

/** Further requests of a size get ServerIsBusy, and clients back off. */
const waitingMax = 1024;
/** Requests let the store's other work run after this time on its thread, all of them together. */
const sliceMs = 4;
/** For a request without `max_execution_duration_ms`, as in TiKV. */
const durationMsDefault = 60_000;

/** Clients recognise the first of these reasons by its text. */
const busyReasons = {
  late: "deadline is exceeded",
  cancelled: "the request was cancelled",
  evicted: "another coprocessor request has ended the thread",
  full: "too many coprocessor requests are waiting",
} as const;

type Ending = Outcome | Blocked | { readonly type: "busy"; readonly why: keyof typeof busyReasons };

interface Query {
  readonly job: Job;
  readonly source: PairSource;
  readonly signal: AbortSignal;
  /** On the monotonic clock. */
  readonly deadlineMs: number;
}

export interface Answer {
  readonly response: Draft<Response>;
  /** Returns the parts of the ranges on which the response depends. */
  scanned(): readonly Range[];
}

export class Queries {
  readonly #env: Env;
  readonly #sizes: Sizes;
  readonly #small = new Semaphore(runningMax.small);
  readonly #large = new Semaphore(runningMax.large);
  readonly #huge = new Semaphore(runningMax.huge);
  readonly #threads: QueryThreads | null;
  /** The time that evaluations have taken on this thread since the last pause. */
  #usedMs = 0;
  #pause: Promise<void> | null = null;

  constructor(env: Env, options: QueryOptions) {
    this.#env = env;
    this.#sizes = sizesOf(options.responseBytesMax);
    this.#threads =
      options.threads === 0 ? null : new QueryThreads(env, options.threads, options.stopped);
  }

  async run(request: Request, source: PairSource, signal: AbortSignal): Promise<Answer> {
    const { clock } = this.#env;
    const started = clock.monotonic();
    const { context, data, pagingSize, tp } = request;
    const { small, large, huge } = this.#sizes;
    const job = { tp, data, pageRows: Number(pagingSize), size: small };
    const deadlineMs =
      started + (Number(context?.maxExecutionDurationMs ?? 0) || durationMsDefault);
    const query = { job, source, signal, deadlineMs };
    let run = await this.#runSmall(query);
    if (run === null || run.ending.type === "exceeded")
      run = await this.#runLarge({ ...query, job: { ...job, size: large } }, this.#large);
    if (run.ending.type === "exceeded")
      run = await this.#runLarge({ ...query, job: { ...job, size: huge } }, this.#huge);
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
    if (this.#small.waiting >= waitingMax) return refused;
    await this.#small.acquire();
    try {
      while (this.#usedMs >= sliceMs) await this.#paused();
      const evaluation = new Evaluation(this.#env, job);
      this.#usedMs += evaluation.processMs;
      const { isDescending } = evaluation;
      if (evaluation.outcome !== null) return { ending: evaluation.outcome, isDescending };
      const reader = new PairReader(source, { isDescending, isBackground: false });
      for (let entries = 0, bytes = 0; ; ) {
        const ending = this.#interruption(query);
        if (ending !== null) return { ending, isDescending };
        const batch = await reader.next();
        entries += batch.entries;
        bytes += batch.bytes.length;
        if (entries > smallInput.entriesMax || bytes > smallInput.bytesMax) return null;
        while (this.#usedMs >= sliceMs) await this.#paused();
        const started = this.#env.clock.monotonic();
        const outcome = evaluation.push(batch.bytes, batch.follows === "end");
        this.#usedMs += this.#env.clock.monotonic() - started;
        if (outcome !== null) return { ending: outcome, isDescending };
        if (typeof batch.follows === "object") return { ending: batch.follows, isDescending };
      }
    } finally {
      this.#small.release();
    }
  }

  /** Resolves after the event loop has turned. Another request may use up the new slice first. */
  #paused(): Promise<void> {
    this.#pause ??= this.#env.clock.sleep(0).then(() => {
      this.#pause = null;
      this.#usedMs = 0;
    });
    return this.#pause;
  }

  async #runLarge(query: Query, running: Semaphore): Promise<Run> {
    if (running.waiting >= waitingMax) return refused;
    return running.run(1, async () => {
      const ending = this.#interruption(query);
      if (ending !== null) return { ending, isDescending: false };
      const evaluator =
        (await this.#threads?.start(query.job, query.deadlineMs)) ??
        localEvaluator(this.#env, query.job);
      const { isDescending } = evaluator;
      const reader = new PairReader(query.source, { isDescending, isBackground: true });
      try {
        return { ending: await this.#feed(query, reader, evaluator), isDescending };
      } finally {
        evaluator.close();
      }
    });
  }

  async #feed(query: Query, reader: PairReader, evaluator: Evaluator): Promise<Ending> {
    const { clock } = this.#env;
    for (let batch = await reader.next(); ; ) {
      const { bytes, follows } = batch;
      // The next batch is read while a thread evaluates this one.
      const started = clock.monotonic();
      const pushed = evaluator.push(bytes, follows === "end");
      if (!(pushed instanceof Promise)) this.#usedMs += clock.monotonic() - started;
      if (follows === "more") batch = await reader.next();
      const outcome = await pushed;
      if (outcome?.type === "result") return outcome;
      const ending =
        this.#interruption(query) ?? outcome ?? (typeof follows === "object" ? follows : null);
      if (ending !== null) return ending;
      if (!(pushed instanceof Promise) && this.#usedMs >= sliceMs) await this.#paused();
    }
  }

  #interruption({ deadlineMs, signal }: Query): Ending | null {
    if (signal.aborted) return { type: "busy", why: "cancelled" };
    return this.#env.clock.monotonic() >= deadlineMs ? { type: "busy", why: "late" } : null;
  }
}

interface Run {
  readonly ending: Ending;
  readonly isDescending: boolean;
}

const refused: Run = { ending: { type: "busy", why: "full" }, isDescending: false };

function localEvaluator(env: Env, job: Job): Evaluator {
  const evaluation = new Evaluation(env, job);
  return {
    isDescending: evaluation.isDescending,
    push: (batch, isLast) => evaluation.push(batch, isLast),
    close: () => undefined,
  };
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
