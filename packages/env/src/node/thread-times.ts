// Reads the scheduler's times. It is apart from the clock, so that the KV client has no Linux-only code.

import { readFileSync } from "node:fs";
import type { ThreadTimes } from "../env.ts";

export function threadTimes(): ThreadTimes | null {
  try {
    const [ranNs, waitedNs] = readFileSync("/proc/thread-self/schedstat", "latin1").split(" ");
    return { ranMs: Number(ranNs) / 1e6, waitedMs: Number(waitedNs) / 1e6 };
  } catch {
    // Only Linux has the file.
    return null;
  }
}
