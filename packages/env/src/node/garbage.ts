// Collects garbage at moments when V8 would not.

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const usualBytesMax = 12 * 1024 * 1024;

let exposedGc: ((options?: { readonly type: "minor" }) => void) | null = null;

/**
 * Frees used buffers early. Left to itself, V8 lets over 60 MB of them pile up in each thread.
 *
 * Returns a function to call after each buffer. A collection of the `young` generation is short enough
 * for a thread that serves requests. A `full` one is for a thread with a small heap.
 */
export function createGarbageLimit(
  scope: "young" | "full",
  garbageBytesMax: number = usualBytesMax,
): () => void {
  let bufferBytesMin = Infinity;
  return () => {
    const bufferBytes = getHeapStatistics().external_memory;
    bufferBytesMin = Math.min(bufferBytesMin, bufferBytes);
    if (bufferBytes < bufferBytesMin + garbageBytesMax) return;
    collect(scope);
    // If buffers are freed in the background, the next calls find the new minimum.
    bufferBytesMin = getHeapStatistics().external_memory;
  };
}

/**
 * Keeps `process.exit` from hanging (https://github.com/nodejs/node/issues/64274). It waits for V8's
 * compiler threads, and one that finds the heap at its limit waits for the main thread to collect.
 * A last collection leaves them room.
 */
export function collectAtExit(): void {
  process.once("exit", () => collect("full"));
}

function collect(scope: "young" | "full"): void {
  if (exposedGc === null) {
    setFlagsFromString("--expose-gc");
    exposedGc = runInNewContext("gc");
  }
  if (scope === "young") exposedGc?.({ type: "minor" });
  else exposedGc?.();
}
