// The three kinds of coprocessor request. Each decodes its tipb message and encodes its result.

import {
  checkResponseSize,
  type Execution,
  type Host,
  type Limits,
  type PageSize,
  type Pairs,
  Plan,
  startAnalysis,
  startExecution,
} from "@sampan/coprocessor";
import type { DecodeError, Message } from "../../proto/codec.ts";
import { RequestType } from "../../proto/coprocessor.ts";
import * as tipb from "../../proto/tipb.ts";
import { WireWriter } from "../../proto/writer.ts";
import { crc64 } from "../raw/crc64.ts";
import type { PlanCache } from "./plan-cache.ts";

/** Its methods may throw. */
export interface Operation
  extends Pick<
    Execution,
    "isDescending" | "readsCommitTs" | "countsRanges" | "isComplete" | "pushPairs" | "endRange"
  > {
  finish(elapsedMs: number): Uint8Array;
}

export interface OperationHost extends Host {
  readonly limits: Limits;
  random(): number;
}

export interface OperationRequest {
  readonly tp: bigint;
  readonly data: Uint8Array;
  /** The rows of output at which a page ends, or 0 if the client does not read in pages. */
  readonly pageRows: number;
}

/** A page also ends at this size, so that wide rows need no more memory than narrow ones. */
const pageBytesMax = 8 * 1024 * 1024;

/** About what a response needs besides its rows. */
const chunkHeaderBytes = 12;
const trailerBytes = 4096;

/** Throws if the request is malformed or unsupported. */
export function operationOf(
  { tp, data, pageRows }: OperationRequest,
  host: OperationHost,
  plans: PlanCache | null,
): Operation {
  if (tp === RequestType.dag)
    return new Dag(
      data,
      host,
      pageRows > 0 ? { rows: pageRows, bytes: pageBytesMax } : null,
      plans,
    );
  if (tp === RequestType.analyze) return analyze(decode(tipb.AnalyzeReq, data), host);
  if (tp === RequestType.checksum) return checksum(decode(tipb.ChecksumRequest, data), host);
  throw new Error(`Sampan does not support coprocessor requests of type ${tp}`);
}

export function whyUndecodable({ code, text }: DecodeError): string {
  return code === "malformed-message" ? `malformed coprocessor request: ${text}` : text;
}

function decode<Value>(message: Message<Value>, data: Uint8Array): Value {
  const decoded = message.decode(data);
  if (!decoded.ok) throw new Error(whyUndecodable(decoded.error));
  return decoded.value;
}

const littleEndian = 0;

function compile(data: Uint8Array, host: Host): Plan {
  const request = decode(tipb.DAGRequest, data);
  // Chunks are written in little-endian order. Other clients get rows, which the response tells them.
  const isNative = (request.chunkMemoryLayout?.endian ?? littleEndian) === littleEndian;
  return new Plan(isNative ? request : { ...request, encodeType: 0 }, host);
}

class Dag implements Operation {
  readonly #plans: PlanCache | null;
  readonly #key: string | null;
  readonly #plan: Plan;
  readonly #execution: Execution;
  readonly isDescending: boolean;
  readonly readsCommitTs: boolean;
  readonly countsRanges: boolean;

  constructor(data: Uint8Array, host: Host, page: PageSize | null, plans: PlanCache | null) {
    this.#plans = plans;
    this.#key = plans?.keyOf(data) ?? null;
    // A plan refers to its request's bytes, which would keep a whole frame of requests in the cache.
    this.#plan =
      this.#key === null
        ? compile(data, host)
        : (plans?.take(this.#key) ?? compile(new Uint8Array(data), host));
    this.#execution = startExecution(this.#plan, host, page);
    this.isDescending = this.#execution.isDescending;
    this.readsCommitTs = this.#execution.readsCommitTs;
    this.countsRanges = this.#execution.countsRanges;
  }

  get isComplete(): boolean {
    return this.#execution.isComplete;
  }

  pushPairs(pairs: Pairs): number {
    return this.#execution.pushPairs(pairs);
  }

  endRange(): void {
    this.#execution.endRange();
  }

  finish(elapsedMs: number): Uint8Array {
    const result = this.#execution.finish();
    const writer = new WireWriter();
    if (result.chunks.length > 1) {
      writer.expect(
        result.chunks.reduce((sum, { length }) => sum + length + chunkHeaderBytes, trailerBytes),
      );
    }
    tipb.SelectResponse.write(writer, {
      chunks: result.chunks.map((rowsData) => ({ rowsData })),
      encodeType: result.encodeType,
      warnings: result.warnings.map(({ code, message }) => ({ code, msg: message })),
      warningCount: BigInt(result.warningCount),
      outputCounts: result.outputCounts.map(BigInt),
      // A row passes through all executors at once, so each reports the time of the whole request.
      executionSummaries: result.executionSummaries.map(({ numIterations, numProducedRows }) => ({
        timeProcessedNs: BigInt(Math.round(elapsedMs * 1e6)),
        numProducedRows: BigInt(numProducedRows),
        numIterations: BigInt(numIterations),
      })),
    });
    // The chunks are in the plan's buffers, so no other request may have it before they are encoded.
    if (this.#key !== null) this.#plans?.put(this.#key, this.#plan);
    return writer.finish();
  }
}

/** The key is a view of the batch, and the value is the part of `value` from `start` to `end`. */
type PushPair = (key: Buffer, value: Buffer, start: number, end: number) => void;

/** An operation that reads every pair and has one result. */
function wholeScan(
  host: Host,
  { push, finish }: { push: PushPair; finish(): Uint8Array },
): Operation {
  return {
    isDescending: false,
    readsCommitTs: false,
    countsRanges: false,
    isComplete: false,
    pushPairs(pairs) {
      const { bytes, count, valueEnds, valueStarts } = pairs;
      for (let row = 0; row < count; row += 1) {
        host.checkTime?.();
        push(pairs.keyAt(row), bytes, valueStarts[row] as number, valueEnds[row] as number);
      }
      return count;
    },
    endRange: () => undefined,
    finish,
  };
}

function analyze(request: tipb.AnalyzeReq, host: OperationHost): Operation {
  const collector = startAnalysis(request, host, host.random);
  return wholeScan(host, {
    push(key, value, start, end) {
      collector.push(key, value, start, end);
      checkResponseSize(collector.sampleBytes, host.limits);
    },
    finish() {
      const { columnsResp, indexResp } = collector.finish();
      if (columnsResp === null) return tipb.AnalyzeIndexResp.encode(indexResp ?? {});
      if (indexResp === null) return tipb.AnalyzeColumnsResp.encode(columnsResp);
      return tipb.AnalyzeMixedResp.encode({ columnsResp, indexResp });
    },
  });
}

const crc64Xor = 0;
const noPrefix = Buffer.alloc(0);

/** A restore gives a table a new ID. The rule makes its keys count with the prefix that they had. */
function checksum({ algorithm, rule }: tipb.ChecksumRequest, host: Host): Operation {
  if (algorithm !== crc64Xor) throw new Error(`the checksum algorithm ${algorithm} is unknown`);
  const { newPrefix, oldPrefix } = rule ?? { newPrefix: noPrefix, oldPrefix: noPrefix };
  let sum = 0n;
  let pairs = 0;
  let bytes = 0;
  return wholeScan(host, {
    push(key, value, start, end) {
      if (!key.subarray(0, newPrefix.length).equals(newPrefix)) {
        throw new Error(
          `the key ${key.toString("hex")} lacks the prefix of the checksum's rewrite rule`,
        );
      }
      const suffix = key.subarray(newPrefix.length);
      sum ^= crc64([oldPrefix, suffix, value.subarray(start, end)]);
      pairs += 1;
      bytes += oldPrefix.length + suffix.length + end - start;
    },
    finish: () => {
      return tipb.ChecksumResponse.encode({
        checksum: sum,
        totalKvs: BigInt(pairs),
        totalBytes: BigInt(bytes),
      });
    },
  });
}
