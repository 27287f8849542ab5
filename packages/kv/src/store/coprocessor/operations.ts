// The three kinds of coprocessor request. Each decodes its tipb message and encodes its result.

import {
  checkResponseSize,
  createExecution,
  type Execution,
  type Host,
  type Limits,
  startAnalysis,
} from "@sampan/coprocessor";
import type { Message } from "../../proto/codec.ts";
import { RequestType } from "../../proto/coprocessor.ts";
import * as tipb from "../../proto/tipb.ts";
import { crc64 } from "../raw/crc64.ts";

/** Its methods may throw. */
export interface Operation extends Omit<Execution, "finish" | "push"> {
  push(key: Buffer, value: Buffer, start: number, end: number): boolean;
  finish(elapsedMs: number): Uint8Array;
}

export interface OperationHost extends Host {
  readonly limits: Limits;
  random(): number;
}

/** Throws if the request is malformed or unsupported. */
export function operationOf(tp: bigint, data: Uint8Array, host: OperationHost): Operation {
  if (tp === RequestType.dag) return new Dag(decode(tipb.DAGRequest, data), host);
  if (tp === RequestType.analyze) return analyze(decode(tipb.AnalyzeReq, data), host);
  if (tp === RequestType.checksum) return checksum(decode(tipb.ChecksumRequest, data));
  throw new Error(`Sampan does not support coprocessor requests of type ${tp}`);
}

function decode<Value>(message: Message<Value>, data: Uint8Array): Value {
  const decoded = message.decode(data);
  if (!decoded.ok) throw new Error(`malformed coprocessor request: ${decoded.error.text}`);
  return decoded.value;
}

const littleEndian = 0;

class Dag implements Operation {
  readonly #execution: Execution;
  readonly isDescending: boolean;
  readonly readsKeys: boolean;

  constructor(request: tipb.DAGRequest, host: Host) {
    // Chunks are written in little-endian order. Other clients get rows, which the response tells them.
    const isNative = (request.chunkMemoryLayout?.endian ?? littleEndian) === littleEndian;
    this.#execution = createExecution(isNative ? request : { ...request, encodeType: 0 }, host);
    this.isDescending = this.#execution.isDescending;
    this.readsKeys = this.#execution.readsKeys;
  }

  get outputRows(): number {
    return this.#execution.outputRows;
  }

  get outputBytes(): number {
    return this.#execution.outputBytes;
  }

  push(key: Buffer, value: Buffer, start: number, end: number): boolean {
    return this.#execution.push(key, value, start, end);
  }

  endRange(): void {
    this.#execution.endRange();
  }

  finish(elapsedMs: number): Uint8Array {
    const result = this.#execution.finish();
    return tipb.SelectResponse.encode({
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
  }
}

/** The fields of an operation that reads every pair and has one result. */
const wholeScan = {
  isDescending: false,
  readsKeys: true,
  outputRows: 0,
  outputBytes: 0,
  endRange: () => undefined,
};

function analyze(request: tipb.AnalyzeReq, host: OperationHost): Operation {
  const collector = startAnalysis(request, host, host.random);
  return {
    ...wholeScan,
    push(key, value, start, end) {
      collector.push(key, value, start, end);
      checkResponseSize(collector.sampleBytes, host.limits);
      return true;
    },
    finish() {
      const { columnsResp, indexResp } = collector.finish();
      if (columnsResp === null) return tipb.AnalyzeIndexResp.encode(indexResp ?? {});
      if (indexResp === null) return tipb.AnalyzeColumnsResp.encode(columnsResp);
      return tipb.AnalyzeMixedResp.encode({ columnsResp, indexResp });
    },
  };
}

const crc64Xor = 0;
const noPrefix = Buffer.alloc(0);

/** A restore gives a table a new ID. The rule makes its keys count with the prefix that they had. */
function checksum({ algorithm, rule }: tipb.ChecksumRequest): Operation {
  if (algorithm !== crc64Xor) throw new Error(`the checksum algorithm ${algorithm} is unknown`);
  const { newPrefix, oldPrefix } = rule ?? { newPrefix: noPrefix, oldPrefix: noPrefix };
  let sum = 0n;
  let pairs = 0;
  let bytes = 0;
  return {
    ...wholeScan,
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
      return true;
    },
    finish: () => {
      return tipb.ChecksumResponse.encode({
        checksum: sum,
        totalKvs: BigInt(pairs),
        totalBytes: BigInt(bytes),
      });
    },
  };
}
