// Evaluates one request over batches of pairs. It does no IO, so it runs on any thread.

import { getHeapStatistics } from "node:v8";
import { checkResponseSize, OverBudget, SqlError } from "@sampan/coprocessor";
import { type Env, errorMessage } from "@sampan/env";
import { RequestType } from "../../proto/coprocessor.ts";
import { SelectResponse } from "../../proto/tipb.ts";
import { BatchReader } from "./batch.ts";
import { type Operation, operationOf } from "./operations.ts";
import type { Size } from "./sizes.ts";
import { createTimeUuids } from "./time-uuid.ts";

export interface Job {
  readonly tp: bigint;
  readonly data: Uint8Array;
  /** The rows of output at which a page ends, or 0 if the client does not read in pages. */
  readonly pageRows: number;
  readonly size: Size;
}

/** Where an evaluation has ended early, because its page is full or its limit is reached. */
export interface Stop {
  readonly lastKey: Uint8Array;
  readonly isComplete: boolean;
}

export type Outcome =
  | {
      readonly type: "result";
      readonly data: Uint8Array;
      /** Null if the evaluation has read all of its ranges. */
      readonly stop: Stop | null;
      readonly pairs: number;
      readonly pairBytes: number;
      readonly processMs: number;
    }
  /** The request does not fit its size. */
  | { readonly type: "exceeded"; readonly message: string }
  /** Another request has ended the thread. */
  | { readonly type: "busy"; readonly why: "evicted" }
  | { readonly type: "failure"; readonly message: string };

/** A page also ends at this size, so that wide rows need no more memory than narrow ones. */
const pageBytesMax = 8 * 1024 * 1024;
const noKey = Buffer.alloc(0);

class TooSlow extends Error {}

export type EvaluationEnv = Pick<Env, "clock" | "random">;

/** No request or row makes it throw: an exception would end the client's whole stream of commands. */
export class Evaluation {
  readonly #env: EvaluationEnv;
  readonly #job: Job;
  #operation: Operation | null = null;
  #pairs = 0;
  #pairBytes = 0;
  /** The time spent so far. */
  processMs = 0;
  /** Set once the evaluation has ended. */
  outcome: Outcome | null = null;

  constructor(env: EvaluationEnv, job: Job) {
    this.#env = env;
    this.#job = job;
    const { clock, random } = env;
    const started = clock.monotonic();
    try {
      const host = {
        nowMs: () => clock.now(),
        uuid: createTimeUuids(env),
        random: () => random.fraction(),
        limits: job.size.limits,
        externalBytes: () => getHeapStatistics().external_memory,
      };
      this.#operation = operationOf(job.tp, job.data, host);
    } catch (error) {
      this.outcome = this.#outcomeOf(error);
    }
    this.processMs = clock.monotonic() - started;
  }

  get isDescending(): boolean {
    return this.#operation?.isDescending ?? false;
  }

  /** Returns the outcome, or null if more pairs are needed. `isLast` says that there are no more. */
  push(batch: Buffer, isLast: boolean): Outcome | null {
    const operation = this.#operation;
    if (operation === null || this.outcome !== null) return this.outcome;
    const started = this.#env.clock.monotonic();
    try {
      const stop = this.#consume(operation, batch, started);
      this.processMs += this.#env.clock.monotonic() - started;
      if (stop === null && !isLast) return null;
      const data = operation.finish(this.processMs);
      checkResponseSize(data.length, this.#job.size.limits);
      this.outcome = this.#result(data, stop);
    } catch (error) {
      this.outcome = this.#outcomeOf(error);
    }
    return this.outcome;
  }

  // hot path
  /** Returns null if the batch has run out. */
  #consume(operation: Operation, batch: Buffer, started: number): Stop | null {
    const { size, tp } = this.#job;
    const { msMax } = size;
    const endMs = msMax === null ? null : started + msMax - this.processMs;
    const pageRows = tp === RequestType.dag ? this.#job.pageRows : 0;
    const { readsKeys } = operation;
    this.#pairBytes += batch.length;
    for (const reader = new BatchReader(batch); reader.next(); ) {
      if (reader.isEndOfRange) {
        operation.endRange();
        continue;
      }
      if (endMs !== null && this.#env.clock.monotonic() > endMs)
        throw new TooSlow("it takes too long");
      this.#pairs += 1;
      const key = readsKeys ? reader.key : noKey;
      if (!operation.push(key, batch, reader.valueStart, reader.valueEnd)) {
        return { lastKey: new Uint8Array(reader.key), isComplete: true };
      }
      if (
        pageRows > 0 &&
        (operation.outputRows >= pageRows || operation.outputBytes >= pageBytesMax)
      ) {
        return { lastKey: new Uint8Array(reader.key), isComplete: false };
      }
    }
    return null;
  }

  #result(data: Uint8Array, stop: Stop | null): Outcome {
    const read = { pairs: this.#pairs, pairBytes: this.#pairBytes };
    return { type: "result", data, stop, processMs: this.processMs, ...read };
  }

  /** Only the response to a DAG can carry MySQL's error code. */
  #outcomeOf(error: unknown): Outcome {
    if (error instanceof OverBudget || error instanceof TooSlow) {
      return { type: "exceeded", message: error.message };
    }
    if (!(error instanceof SqlError) || this.#job.tp !== RequestType.dag) {
      return { type: "failure", message: errorMessage(error) };
    }
    return this.#result(
      SelectResponse.encode({ error: { code: error.code, msg: error.message } }),
      null,
    );
  }
}
