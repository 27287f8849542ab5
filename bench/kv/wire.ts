// Benchmarks the store's wire codec: decodes a frame of 128 small requests and encodes the
// responses. Each round reports its fastest sample, because noise can only add time.

import { performance } from "node:perf_hooks";
import { tikvpb } from "@sampan/kv/proto";
import { type BenchOptions, type Row, row } from "../harness/result.ts";

const requestsPerFrame = 128;
const framesPerSample = 20;
const samplesPerRound = 50;
const targetUs = 2;
const value = Buffer.alloc(100, 7);

export async function benchKvWire(options: BenchOptions): Promise<Row[]> {
  const frame = requestFrame();
  await options.warmUp.run("the codec", [process], () => fastestUs(() => answer(frame)));
  const figures = Array.from({ length: options.rounds }, () => fastestUs(() => answer(frame)));
  const what = {
    work: "decode a RawGet, encode its response",
    unit: "µs",
    better: "less",
  } as const;
  const bar = { name: "target", figures: [targetUs] };
  return [row({ ...what, bar: 1, rounds: options.rounds }, figures, bar)];
}

function requestFrame(): Buffer {
  const context = {
    regionId: 2n,
    regionEpoch: { confVer: 5n, version: 9n },
    peer: { id: 3n, storeId: 1n },
    maxExecutionDurationMs: 20_000n,
    apiVersion: 2,
    requestSource: "external_raw",
  };
  const indexes = Array.from({ length: requestsPerFrame }, (_, index) => index);
  return tikvpb.BatchCommandsRequest.encode({
    requests: indexes.map((index) => {
      const key = Buffer.from(`user${String(index).padStart(16, "0")}`);
      return { type: "rawGet", value: { context, key } };
    }),
    requestIds: indexes.map((index) => BigInt(1000 + index)),
  });
}

function answer(frame: Buffer): Buffer {
  const batch = tikvpb.BatchCommandsRequest.decode(frame);
  if (!batch.ok) throw new Error(batch.error.text);
  return tikvpb.BatchCommandsResponse.encode({
    responses: batch.value.requests.map(() => ({ type: "rawGet", value: { value } })),
    requestIds: batch.value.requestIds,
  });
}

/** Returns microseconds per request. */
function fastestUs(once: () => unknown): number {
  let fastest = Number.POSITIVE_INFINITY;
  for (let sample = 0; sample < samplesPerRound; sample++) {
    const started = performance.now();
    for (let done = 0; done < framesPerSample; done++) once();
    fastest = Math.min(fastest, performance.now() - started);
  }
  return (fastest * 1000) / framesPerSample / requestsPerFrame;
}
