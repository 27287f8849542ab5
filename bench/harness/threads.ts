// Measures the CPU time of each thread of some processes.

import { readdirSync } from "node:fs";
import { threadCpuSeconds } from "./process.ts";
import { unlessGone } from "./process-tree.ts";

/** CPU seconds since the watch began. Of several processes, each figure is the largest. */
export interface ThreadTimes {
  readonly main: number;
  readonly busiest: number;
}

export interface ThreadWatch {
  /** The kernel forgets a thread when it exits, so its work counts only up to its last sample. */
  sample(): ThreadTimes;
}

export function watchThreads(pids: readonly number[]): ThreadWatch {
  const before = readThreads(pids);
  let main = 0;
  let busiest = 0;
  return {
    sample() {
      for (const [thread, seconds] of readThreads(pids)) {
        const used = seconds - (before.get(thread) ?? 0);
        busiest = Math.max(busiest, used);
        if (pids.includes(thread)) main = Math.max(main, used);
      }
      return { main, busiest };
    },
  };
}

/** Returns CPU seconds by thread ID. A main thread has the ID of its process. */
function readThreads(pids: readonly number[]): Map<number, number> {
  const seconds = new Map<number, number>();
  for (const pid of pids) {
    const read = (thread: number): number => threadCpuSeconds(pid, thread);
    for (const thread of unlessGone(threadsOf, pid) || []) {
      seconds.set(thread, unlessGone(read, thread));
    }
  }
  return seconds;
}

function threadsOf(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).map(Number);
}
