// Fills a partial file from a source: in parallel ranges if the source allows, else in one request.

import { type Clock, errorCode, IoError, withAnySignal } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { FileInfo, FileRange, FileRequest, FileSource } from "../files/file-source.ts";
import { SourceWait, type Waiter } from "../files/waits.ts";
import { accepted, attemptsMax, backOff, isTransient } from "./failures.ts";
import type { PartialFile } from "./partial-file.ts";
import { planSegments } from "./ranges.ts";

/** What a download has so far: a `PartialFile` or a `SmallFile`. */
export type Unfinished = Pick<
  PartialFile,
  "done" | "write" | "content" | "checkpoint" | "publish" | "close"
>;

export interface Transfer<Partial extends Unfinished = Unfinished> {
  readonly clock: Clock;
  readonly waiter: Waiter;
  readonly source: FileSource;
  readonly file: FileRequest;
  readonly info: FileInfo;
  readonly partial: Partial;
  /** Reports that the agent has this much of the file, which is not written yet. */
  stored(bytes: number): void;
  /** Called after each write. The transfer continues when the promise resolves. */
  received(bytes: number, signal: AbortSignal): Promise<void>;
}

/** A kill loses at most what arrived in about this time. */
const checkpointMs = 1000;

/** Reads a file that cannot be resumed, in one attempt. */
export function transferWhole(transfer: Transfer, signal: AbortSignal): Promise<void> {
  return copy(transfer, { start: 0, end: null }, signal);
}

/** Reads the missing ranges of a file of `bytes` bytes, and records the progress as it goes. */
export async function transferRanges(
  transfer: Transfer,
  { bytes, connections }: { readonly bytes: number; readonly connections: number },
  outer: AbortSignal,
): Promise<void> {
  const { clock, partial, waiter } = transfer;
  const segments = planSegments(partial.done, bytes, connections);
  const queue = segments.map(([start, end]) => ({ start, end }));
  const stop = new AbortController();
  let workers = Math.min(connections, queue.length);

  const work = async (signal: AbortSignal): Promise<void> => {
    let failures = 0;
    let waitedMs = 0;
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const from = next.start;
      try {
        await copy(transfer, next, signal);
        failures = 0;
        waitedMs = 0;
      } catch (error) {
        // A source may limit the connections of one client, so leave the range to the others.
        const isSurplus = next.start === from && workers > 1;
        const mayPass = isTransient(error) || (isSurplus && errorCode(error) === "refused");
        if (signal.aborted || !mayPass) throw error;
        if (next.start < next.end) queue.push(next);
        // In this order, each range can continue the response of the one before it.
        queue.sort((a, b) => a.start - b.start);
        if (isSurplus) break;
        if (error instanceof SourceWait) {
          waitedMs = await waiter.wait(error, next.start === from ? waitedMs : 0, signal);
          continue;
        }
        failures = next.start === from ? failures + 1 : 1;
        if (failures === attemptsMax) throw error;
        await backOff(clock, failures, signal);
      }
    }
    workers -= 1;
  };

  const finished = Symbol("finished");
  await withAnySignal([outer, stop.signal], async (signal) => {
    // The first failure stops the rest, and all writes end before the file is closed.
    const fail = (error: unknown) => stop.abort(error);
    const recording = recordProgress(transfer, signal).catch(fail);
    await Promise.all(Array.from({ length: workers }, () => work(signal).catch(fail)));
    stop.abort(finished);
    await recording;
  });
  if (stop.signal.reason !== finished) throw stop.signal.reason;
}

/** Takes checkpoints until the signal aborts. */
export async function recordProgress({ clock, partial }: Transfer, signal: AbortSignal) {
  while (await sleepUnlessAborted(clock, checkpointMs, signal)) await partial.checkpoint();
}

/** Advances `range.start` as it writes, so that a retry asks only for the rest. */
async function copy(
  { source, file, info, partial, received }: Transfer,
  range: { start: number; readonly end: FileRange["end"] },
  signal: AbortSignal,
): Promise<void> {
  const end = range.end ?? info.bytes;
  for await (const chunk of accepted(await source.read(file, info, { ...range }, signal))) {
    signal.throwIfAborted();
    if (end !== null && range.start + chunk.length > end) {
      throw new IoError("protocol", "the source sent more data than it announced");
    }
    await partial.write(range.start, chunk);
    range.start += chunk.length;
    await received(chunk.length, signal);
  }
  if (end !== null && range.start < end) {
    throw new IoError("interrupted", `the source stopped at byte ${range.start} of ${end}`);
  }
}
