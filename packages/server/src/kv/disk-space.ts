// Monitors a store's free disk space. RocksDB needs some for compaction; if it runs out, it rejects
// all writes until it is reopened.

import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import type { Env } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";

export interface DiskSpaceMonitor {
  /** The result of the latest check. */
  isFull(): boolean;
  /** This store's share of the filesystem's size and free space. Undefined before the first check. */
  usage():
    | { readonly capacity: bigint; readonly available: bigint; readonly isFull: boolean }
    | undefined;
  /** Polls until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

export interface DiskSpaceOptions {
  readonly directory: string;
  readonly reserveBytes: number;
  /** The number of stores that share the disk. Their reports add up to it. */
  readonly stores?: number;
}

/** Checks are more frequent near the reserve, so that fast writers cannot use it up between two. */
const pollMsMax = 500;
const pollMsMin = 25;
const writtenBytesPerMsMax = 1_000_000;
/** Caps the reserve on a small disk. */
const reserveOfDiskMax = 0.1;

/** Returns the largest reserve that a directory's disk can have. Its parent must exist. */
export async function readSpareBytes(directory: string): Promise<number> {
  const disk = await statfs(directory).catch(() => statfs(dirname(directory)));
  return disk.blocks * disk.bsize * reserveOfDiskMax;
}

export function createDiskSpaceMonitor(
  env: Env,
  { directory, reserveBytes, stores = 1 }: DiskSpaceOptions,
): DiskSpaceMonitor {
  let isFull = false;
  let pollMs = pollMsMax;
  let usage: ReturnType<DiskSpaceMonitor["usage"]>;

  async function check(): Promise<void> {
    const disk = await statfs(directory);
    const free = disk.bavail * disk.bsize;
    const reserve = Math.min(reserveBytes, disk.blocks * disk.bsize * reserveOfDiskMax);
    const share = (bytes: number) => BigInt(bytes) / BigInt(stores);
    const capacity = share(disk.blocks * disk.bsize);
    usage = { capacity, available: share(free), isFull: free < reserve };
    const untilFullMs = free < reserve ? pollMsMax : (free - reserve) / writtenBytesPerMsMax;
    pollMs = Math.max(pollMsMin, Math.min(pollMsMax, untilFullMs));
    if (free < reserve !== isFull) {
      isFull = free < reserve;
      const fields = { freeBytes: free, reserveBytes: Math.round(reserve) };
      if (isFull)
        env.log.error("the disk is full: rejecting writes, but accepting deletes", fields);
      else env.log.info("the disk has free space again: accepting writes", fields);
    }
  }

  return {
    isFull: () => isFull,
    usage: () => usage,
    async run(signal) {
      do {
        // If statfs fails, the previous result stands.
        await check().catch(() => undefined);
      } while (await sleepUnlessAborted(env.clock, pollMs, signal));
    },
  };
}
