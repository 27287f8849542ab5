// The default size of the agent's piece cache.

import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import type { Clock } from "@sampan/env";

const shareOfDisk = 0.1;
const bytesMax = 20 * 1024 ** 3;
/** The agent starts even if the file system does not report its size. */
const measureMs = 5_000;

/** Returns a tenth of the disk that contains `directory`, up to 20 GiB. */
export async function defaultCacheBytes(clock: Clock, directory: string): Promise<number> {
  const disk = await new Promise<StatsFs | null>((resolve) => {
    const timer = clock.timer(measureMs, () => resolve(null));
    void statfs(directory)
      .then(resolve, () => resolve(null))
      .finally(() => timer.cancel());
  });
  if (disk === null || disk.blocks === 0) return bytesMax;
  return Math.min(Math.floor(disk.blocks * disk.bsize * shareOfDisk), bytesMax);
}
