// The interface of the codec, and its implementation in memory for tests and simulations.

import { IoError, ok, type Result } from "@sampan/env";
import { rebuiltBytesPerMs } from "./choice.core.ts";
import type { Content } from "./content.ts";
import {
  type ApplyRequest,
  type DeltaFailure,
  type MakeRequest,
  runTask,
  type Task,
} from "./tasks.ts";

/** Temporary bytes. They take space until they are disposed of, and a crash leaves nothing behind. */
export interface Scratch extends Disposable {
  readonly content: Content;
  readonly size: number;
  /** Each chunk belongs to the reader. */
  read(start?: number, end?: number): AsyncIterable<Uint8Array>;
}

export type DeltaResult = Result<Scratch, DeltaFailure>;

/** If the signal aborts, a call rejects with its reason once no thread reads the inputs any more. */
export interface DeltaCodec {
  /** Collects a blob or a delta that is in no local file. Throws `IoError` if it has more than `bytesMax`. */
  spool(chunks: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Scratch>;
  make(request: MakeRequest, signal?: AbortSignal): Promise<DeltaResult>;
  /** Returns the target only if it has the digest and the size. The delta may be untrusted. */
  apply(request: ApplyRequest, signal?: AbortSignal): Promise<DeltaResult>;
  /** Estimates how long `apply` would now take on a free core, with its wait for a thread. */
  applyMs(size: number): number;
  /** Stops the threads. Work in progress fails as `unavailable`. */
  close(): Promise<void>;
}

export async function* limited(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > bytesMax)
      throw new IoError("too-large", `the content has more than ${bytesMax} bytes`);
    yield chunk;
  }
}

/** It works on the calling thread, so a simulation stays deterministic. */
export function createMemoryCodec(): DeltaCodec {
  async function run(task: Task, signal?: AbortSignal): Promise<DeltaResult> {
    signal?.throwIfAborted();
    const chunks: Uint8Array[] = [];
    const done = runTask(task, (chunk) => void chunks.push(Buffer.from(chunk)));
    return done.ok ? ok(scratchOf(chunks)) : done;
  }
  return {
    spool: async (chunks, bytesMax) =>
      scratchOf(await Array.fromAsync(limited(chunks, bytesMax), (chunk) => Buffer.from(chunk))),
    make: (request, signal) => run({ type: "make", ...request }, signal),
    apply: (request, signal) => run({ type: "apply", ...request }, signal),
    applyMs: (size) => size / rebuiltBytesPerMs,
    close: async () => {},
  };
}

function scratchOf(chunks: readonly Uint8Array[]): Scratch {
  const content = Buffer.concat(chunks);
  return {
    content,
    size: content.length,
    async *read(start, end) {
      yield Buffer.from(content.subarray(start, end));
    },
    [Symbol.dispose]() {},
  };
}
