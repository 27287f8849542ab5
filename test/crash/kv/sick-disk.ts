// Makes the disk of a running store or PD member hang, slow down or fill up. See sick-disk.c.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { preloadLibrary } from "../../harness/preload.ts";
import { root } from "../../harness/root.ts";

const stateBytes = {
  /** Writes and syncs do not return. */
  hung: "h",
  /** A sync takes a second. */
  slow: "s",
  /** The free space is below a store's reserve, but writes succeed. */
  "nearly full": "n",
  /** Writes fail with ENOSPC. */
  full: "f",
} as const;

export type DiskFault = keyof typeof stateBytes;

/** Returns the environment that a process needs for `whileSick`. */
export function sickDiskEnvironment(): Record<string, string> {
  const library = preloadLibrary(join(root, "test", "crash", "kv"), ["sick-disk.c"]);
  // The library cannot intercept io_uring.
  return { LD_PRELOAD: library, UV_USE_IO_URING: "0" };
}

/** Gives the disk of the data directory a fault while `work` runs. */
export async function whileSick(
  data: string,
  fault: DiskFault,
  work: () => Promise<void>,
): Promise<void> {
  // The process has mapped the file, so it must not be truncated.
  const set = (state: string) => writeFile(`${data}.disk`, state, { flag: "r+" });
  await set(stateBytes[fault]);
  await work().finally(() => set("\0"));
}
