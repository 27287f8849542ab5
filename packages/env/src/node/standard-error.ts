// Writes log lines to standard error without waiting for its reader. A line is written at once, so
// the last lines before a crash are not lost. If a log collector stalls or the log's disk is full,
// lines wait in a bounded backlog and the process keeps serving.

import { writeSync } from "node:fs";

/** Lines that do not fit are dropped and counted. */
const backlogBytesMax = 4 * 1024 * 1024;
const retryMs = 20;
/** An exiting process gives up on a reader that has accepted nothing for this long. */
const flushWaitMs = 1_000;
const standardErrorFd = 2;

export interface StandardError {
  write(line: string): void;
  /** Blocks until the backlog is written, or until the reader has stalled. */
  flush(): void;
}

/** `onDropped` is called when writing resumes, with the number of lines that were lost. */
export function createStandardError(onDropped: (lines: number) => void): StandardError {
  const backlog: Buffer[] = [];
  let backlogBytes = 0;
  let dropped = 0;
  let isRetryScheduled = false;

  /** Returns whether the destination accepted anything. */
  function drain(): boolean {
    const bytesBefore = backlogBytes;
    let lines = 0;
    for (const line of backlog) {
      const written = tryWrite(line);
      backlogBytes -= written;
      if (written < line.length) {
        backlog[lines] = line.subarray(written);
        break;
      }
      lines += 1;
    }
    backlog.splice(0, lines);
    const hasProgressed = backlogBytes < bytesBefore;
    if (backlog.length > 0) {
      scheduleRetry();
    } else if (dropped > 0) {
      const count = dropped;
      dropped = 0;
      onDropped(count);
    }
    return hasProgressed;
  }

  function scheduleRetry(): void {
    if (isRetryScheduled) return;
    isRetryScheduled = true;
    // The timer keeps no process alive.
    process.once("exit", flush);
    setTimeout(() => {
      isRetryScheduled = false;
      process.off("exit", flush);
      drain();
    }, retryMs).unref();
  }

  function flush(): void {
    const sleeper = new Int32Array(new SharedArrayBuffer(4));
    for (let waitedMs = 0; backlog.length > 0 && waitedMs < flushWaitMs; waitedMs += retryMs) {
      if (drain()) waitedMs = 0;
      if (backlog.length > 0) Atomics.wait(sleeper, 0, 0, retryMs);
    }
  }

  return {
    flush,
    write(line) {
      // The retry timer cannot run during a long burst of lines, so each line also tries.
      if (backlog.length > 0) drain();
      const bytes = Buffer.from(line);
      const isWaiting = backlog.length > 0;
      if (isWaiting && backlogBytes + bytes.length > backlogBytesMax) {
        dropped += 1;
        return;
      }
      backlog.push(bytes);
      backlogBytes += bytes.length;
      if (!isWaiting) drain();
    },
  };
}

/** Returns the number of bytes that the destination accepted. */
function tryWrite(bytes: Buffer): number {
  makeNonBlocking();
  try {
    return writeSync(standardErrorFd, bytes);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // A full pipe or disk can recover. After any other error, such as EPIPE, no reader is left.
    return code === "EAGAIN" || code === "ENOSPC" || code === "EDQUOT" ? 0 : bytes.length;
  }
}

/**
 * The mode belongs to the pipe or socket, which child processes share and reset when they start and
 * exit. Node has no public way to set it again. A terminal stays blocking, as the shell expects.
 */
function makeNonBlocking(): void {
  const stream = process.stderr as {
    isTTY?: boolean;
    _handle?: { setBlocking?(on: boolean): void };
  };
  if (stream.isTTY !== true) stream._handle?.setBlocking?.(false);
}
