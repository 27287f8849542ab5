// Frees used buffers early. Left to itself, V8 lets over 60 MB of them pile up in each thread.

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const usualBytesMax = 12 * 1024 * 1024;

let collect: ((options?: { readonly type: "minor" }) => void) | null = null;

/**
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
    if (collect === null) {
      setFlagsFromString("--expose-gc");
      collect = runInNewContext("gc");
    }
    if (scope === "young") collect?.({ type: "minor" });
    else collect?.();
    // If buffers are freed in the background, the next calls find the new minimum.
    bufferBytesMin = getHeapStatistics().external_memory;
  };
}
