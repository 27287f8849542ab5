// Measures whether a store's thread, and the machine that it runs on, have CPU time to spare. PD splits a
// busy region only if another core can then take work that this thread has no time for.

import { readFileSync } from "node:fs";
import { performance } from "node:perf_hooks";
import type { Clock } from "@sampan/env";

export interface CpuReport {
  readonly hasIdleThread: boolean;
  readonly hasBusyHost: boolean;
}

/** Totals in milliseconds. Only their differences count. */
export interface IdleTimes {
  readonly threadMs: number;
  /** The sum of all cores. If it is NaN, the machine does not count as busy. */
  readonly hostMs: number;
}

/** As long as the windows in which the load of regions is measured. */
const windowMs = 10_000;
const threadIdleShareMin = 0.2;
const idleCoresMin = 0.5;
const msPerTick = 10;

/** Returns a function that reports the last complete window. Call it at least once in each. */
export function createCpuMeter(
  clock: Pick<Clock, "monotonic">,
  read: () => IdleTimes = readIdleTimes,
): () => CpuReport {
  let startMs = clock.monotonic();
  let start = read();
  let report: CpuReport = { hasIdleThread: true, hasBusyHost: false };
  return () => {
    const elapsedMs = clock.monotonic() - startMs;
    if (elapsedMs < windowMs) return report;
    const end = read();
    report = {
      hasIdleThread: end.threadMs - start.threadMs >= threadIdleShareMin * elapsedMs,
      hasBusyHost: end.hostMs - start.hostMs < idleCoresMin * elapsedMs,
    };
    startMs += elapsedMs;
    start = end;
    return report;
  };
}

function readIdleTimes(): IdleTimes {
  return { threadMs: performance.eventLoopUtilization().idle, hostMs: readHostIdleMs() };
}

/** `os.cpus()` also reads each core's frequency, which can block for milliseconds. */
function readHostIdleMs(): number {
  try {
    const [, , , , idle, ioWait] = readFileSync("/proc/stat", "latin1").split(/ +/, 6);
    return (Number(idle) + Number(ioWait)) * msPerTick;
  } catch {
    // The heartbeat must go on if the file is hidden, or the process is out of descriptors.
    return Number.NaN;
  }
}
