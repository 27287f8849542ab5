// Lets the command line verify BR's log backup.

import type { RangedDestination } from "@sampan/backup";
import { type LogReport, verifyLog } from "@sampan/kv/store/verify-log";
import { zstd } from "./zstd.ts";

export function verifyBrLog(
  destination: RangedDestination,
  onProgress: (done: number, total: number) => void,
  signal: AbortSignal,
): Promise<LogReport> {
  const read: RangedDestination["read"] = async (path, range) => {
    signal.throwIfAborted();
    return await destination.read(path, range);
  };
  return verifyLog({ ...destination, read, zstd }, onProgress);
}
