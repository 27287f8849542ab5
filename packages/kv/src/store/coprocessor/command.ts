// The Coprocessor command, with which TiDB runs a part of a query next to the data. This file takes the
// snapshot, by the rules of the other reads. The rest loads on first use:
//
//   queries.ts → pair-reader.ts → pages of pairs → evaluation.ts, here or in a thread (large-queries.ts)

import type { Env } from "@sampan/env";
import { collectedMessage, type Key } from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import { andFinally, andThen } from "../../engine/maybe.ts";
import type { Draft } from "../../proto/codec.ts";
import type { Request, Response } from "../../proto/coprocessor.ts";
import type { Call } from "../../rpc/handlers.ts";
import type { Command } from "../commands.ts";
import {
  checkLeaderAfter,
  type KeyRange,
  keyOutside,
  requestedRange,
} from "../regions/region-guard.ts";
import { checksNewer, findNewer } from "../transactional/check-newer.ts";
import { EngineView, locksFor, spanOf } from "../transactional/engine-view.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import type { Answer, Queries, QueryOptions } from "./queries.ts";

const noKey = Buffer.alloc(0);

export function createCoprocessorCommand(
  env: Env,
  scheduler: TxnScheduler,
  options: QueryOptions,
): Command<"coprocessor"> {
  const { engine, regions, safePoint, times } = scheduler;
  const { clock } = env;
  let queries: Maybe<Queries> | null = null;

  async function load(): Promise<Queries> {
    const { Queries } = await import("./queries.ts");
    queries = new Queries(env, options);
    return queries;
  }

  function run(request: Request, ranges: KeyRange[], call: Call): Maybe<Draft<Response>> {
    const { context, startTs: readTs } = request;
    // The safe point is raised before anything is collected, so the snapshot below is complete.
    if (readTs < safePoint.value) {
      return { otherError: `${collectedMessage}: ${readTs} is before ${safePoint.value}` };
    }
    const locks = locksFor(scheduler.locks, context, ranges);
    const view = new EngineView(engine, clock, engine.snapshot(), scheduler.applier.hot);
    const source = { view, clock, readTs, ranges, locks, mixing: scheduler.mixing };
    const respond = (answer: Answer): Maybe<Draft<Response>> => {
      const { response } = answer;
      if (!checksNewer(context) || response.regionError != null) return response;
      return findNewer(source, source, answer.scanned()).then((newer) =>
        newer === null ? response : { otherError: newer.retryable },
      );
    };
    const evaluate = (loaded: Queries) =>
      andThen(loaded.run(request, source, call.signal, call.outbox), respond);
    queries ??= load();
    const loading = queries;
    return andFinally(
      () => andThen(loading, evaluate),
      () => view.release(),
    );
  }

  return (request, call) => {
    const { context, startTs: readTs } = request;
    const region = regions.range(context, "transactional", noKey);
    if (!("start" in region)) return { regionError: region };
    const ranges = rangesOf(request);
    const outside = firstOutside(region, ranges);
    const misplaced = outside === null ? null : regions.check(context, "transactional", [outside]);
    if (misplaced !== null) return { regionError: misplaced };
    if (readTs === 0n) return { otherError: "the coprocessor request has no start_ts" };

    // An index lookup has thousands of ranges. Waiting for a write between them does no harm.
    let span: KeyRange | null = null;
    const ready = times.begin(readTs, (key) => {
      if (ranges.length > 0) span ??= spanOf(ranges);
      return span !== null && contains(span, key);
    });
    if (ready === null) return run(request, ranges, call);
    return checkLeaderAfter(regions, context, ready).then((regionError) =>
      regionError === null ? run(request, ranges, call) : { regionError },
    );
  };
}

function rangesOf({ ranges }: Request): KeyRange[] {
  return ranges.map(({ start, end }) => requestedRange(start, end));
}

/** Returns a key of the ranges that the region lacks. Clipping them would silently lose rows. */
function firstOutside(region: KeyRange, ranges: readonly KeyRange[]): Key | null {
  for (const range of ranges) {
    const key = keyOutside(region, range);
    if (key !== null) return key;
  }
  return null;
}

function contains({ start, end }: KeyRange, key: Key): boolean {
  return Buffer.compare(key, start) >= 0 && (end === null || Buffer.compare(key, end) < 0);
}
