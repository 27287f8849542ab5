// The bandwidth limit for reads from origins. One limit covers all registries and file sources of
// a node, so they share its budget. Every second slice of it goes to the shortest read, and the others go
// to the repositories in turn, so a small image does not wait for many large layers.

import { type Clock, ok, type Result } from "@sampan/env";
import { RateLimiter, unlessAborted } from "@sampan/env/async";
import type { FileRange, FileSource } from "../files/file-source.ts";
import type { Refusal, Source } from "./source.ts";

export interface OriginLimit {
  registries(source: Source): Source;
  files(source: FileSource): FileSource;
  /** Returns true if the limit has delayed a read in the last second. */
  isThrottled(): boolean;
}

type Read = Result<AsyncIterable<Uint8Array>, Refusal>;

/** A read that is waiting for its share. */
interface Waiter {
  readonly bytes: number;
  /** The length of the whole read. */
  readonly length: number;
  readonly start: () => void;
}

const sliceBytesMin = 64 * 1024;
/** Each slice costs CPU time, so those of a high limit are larger. */
const slicesPerSecondMax = 250;

/** `rate` is in bytes per second, or null for no limit. Only content counts, not metadata. */
export function createOriginLimit(clock: Clock, rate: number | null): OriginLimit {
  if (rate === null) {
    return { registries: (source) => source, files: (source) => source, isThrottled: () => false };
  }
  const limiter = new RateLimiter(clock, rate);
  const sliceBytes = Math.max(sliceBytesMin, Math.floor(rate / slicesPerSecondMax));
  let delayedUntil = Number.NEGATIVE_INFINITY;

  /** By repository or file. The next in turn comes first. */
  const queues = new Map<string, Waiter[]>();
  let isServing = false;
  let turns = 0;

  const next = (): Waiter | undefined => {
    const all = [...queues].flatMap(([group, queue]) =>
      queue.map((waiter) => ({ group, queue, waiter })),
    );
    const isForShortest = turns++ % 2 === 0;
    if (isForShortest) all.sort((a, b) => a.waiter.length - b.waiter.length);
    if (all[0] === undefined) return undefined;
    const { group, queue, waiter } = all[0];
    queue.splice(queue.indexOf(waiter), 1);
    if (!isForShortest || queue.length === 0) queues.delete(group);
    if (queue.length > 0) queues.set(group, queue);
    return waiter;
  };

  const serve = (): void => {
    isServing = true;
    for (let waiter = next(); waiter !== undefined; waiter = next()) {
      const { bytes, start } = waiter;
      limiter.spend(bytes);
      const waitMs = limiter.debtMs();
      if (waitMs > 0) {
        delayedUntil = clock.monotonic() + waitMs;
        clock.timer(waitMs, () => {
          start();
          serve();
        });
        return;
      }
      start();
    }
    isServing = false;
  };

  async function* pace(
    chunks: AsyncIterable<Uint8Array>,
    group: string,
    length: number,
    signal: AbortSignal,
  ) {
    for await (const chunk of chunks) {
      for (let left = chunk.length; left > 0; left -= sliceBytes) {
        const share = new Promise<void>((start) => {
          queues.set(group, [
            ...(queues.get(group) ?? []),
            { bytes: Math.min(left, sliceBytes), length, start },
          ]);
        });
        if (!isServing) serve();
        await unlessAborted(share, signal);
      }
      yield chunk;
    }
  }
  const limit = (
    read: Read,
    group: string,
    { start, end }: FileRange,
    signal: AbortSignal,
  ): Read => {
    return read.ok
      ? ok(pace(read.value, group, (end ?? Number.MAX_SAFE_INTEGER) - start, signal))
      : read;
  };

  return {
    isThrottled: () => clock.monotonic() - delayedUntil < 1_000,
    registries: (source) => ({
      ...source,
      read: async (wanted, range, signal) => {
        const group = `${wanted.registry}/${wanted.repository}`;
        return limit(await source.read(wanted, range, signal), group, range, signal);
      },
      async readDelta(wanted, request, signal) {
        const found = (await source.readDelta?.(wanted, request, signal)) ?? null;
        const group = `${wanted.registry}/${wanted.repository}`;
        return found && { ...found, chunks: pace(found.chunks, group, found.bytes, signal) };
      },
    }),
    files: (source) => ({
      stat: (file, signal) => source.stat(file, signal),
      read: async (file, info, range, signal) => {
        return limit(await source.read(file, info, range, signal), file.url, range, signal);
      },
    }),
  };
}
