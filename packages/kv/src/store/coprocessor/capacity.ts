// Fits the worker threads and the larger sizes of request (sizes.ts) into the memory that the store has
// for them. The number of requests at once and their limits bound that memory. A thread's heap limit only
// catches what they miss.

import { runningMax, type Size, sizesOf } from "./sizes.ts";

export interface Resources {
  readonly responseBytesMax: number;
  /** The most worker threads. With 0, large requests run on the main thread. */
  readonly threads: number;
  /** The memory for the threads and their requests. */
  readonly memoryBytes: number;
}

export interface Capacity {
  readonly threads: number;
  readonly heapMbMax: number;
  /** The number of large requests at once. */
  readonly largeMax: number;
  /** How many of those places a huge request takes. */
  readonly hugePlaces: number;
  /** True if there is no room for the garbage that V8 would let pile up. */
  readonly isTight: boolean;
  readonly large: Size;
  readonly huge: Size;
}

const MiB = 1024 * 1024;
/** A thread's code and young heap, and one large request. */
const threadBytes = 112 * MiB;
/** The groups of an aggregation, its response and its garbage. */
const largeBytes = 72 * MiB;
/** A large request holds its groups, and its response in several forms on the way to the client. */
const partsOfLarge = 5;
/** A full page must fit. */
const largePartBytesMin = 10 * MiB;
const largePartBytesMax = 32 * MiB;
/** With this much memory, a huge request has its full limits. */
const hugeBytes = 768 * MiB;
/** V8 ends the whole process if one value does not fit in a heap, and a function may return 64 MiB. */
const heapMb = { min: 256, max: 512 } as const;
/** V8 lets 64 MiB of unused buffers pile up before it collects them. */
const externalBytesMin = 128 * MiB;

export function capacityOf({
  memoryBytes,
  responseBytesMax,
  threads: threadsMax,
}: Resources): Capacity {
  const fitting = (bytes: number, min: number, max: number): number =>
    Math.min(Math.max(Math.floor(memoryBytes / bytes), min), max);
  const threads = fitting(threadBytes, 1, threadsMax);
  const { large, huge } = sizesOf(responseBytesMax);
  const externalOf = ({ limits }: Size, sharers: number): number =>
    fitting(sharers, externalBytesMin, limits.externalBytesMax);
  const scaled = (
    limit: "heldBytesMax" | "outputRowBytesMax" | "responseBytesMax" | "valueBytesMax",
  ) => fitting(hugeBytes / huge.limits[limit], large.limits[limit], huge.limits[limit]);
  // With two places, one slow request does not hold up all others.
  const largeMax = fitting(largeBytes, 2, runningMax.large);
  const besideHuge = Math.max(0, Math.floor((memoryBytes - hugeBytes) / largeBytes));
  const largePartBytes = fitting(partsOfLarge * largeMax, largePartBytesMin, largePartBytesMax);
  return {
    threads,
    heapMbMax: fitting(Math.max(threads, 1) * MiB, heapMb.min, heapMb.max),
    largeMax,
    hugePlaces: Math.max(0, largeMax - besideHuge),
    isTight: memoryBytes < hugeBytes,
    large: {
      ...large,
      limits: {
        ...large.limits,
        stageBytesMax: largePartBytes,
        responseBytesMax: Math.min(large.limits.responseBytesMax, largePartBytes),
        externalBytesMax: externalOf(large, Math.max(threads, 1)),
      },
    },
    huge: {
      ...huge,
      limits: {
        ...huge.limits,
        valueBytesMax: scaled("valueBytesMax"),
        heldBytesMax: scaled("heldBytesMax"),
        outputRowBytesMax: scaled("outputRowBytesMax"),
        responseBytesMax: scaled("responseBytesMax"),
        externalBytesMax: externalOf(huge, 1),
      },
    },
  };
}
