// Charges a backup to the memory budget (ADR 0060). A slow destination can take hours for one blob, so a
// backup has its own queue, and scans and conversions never wait for it to end.

import type { Destination } from "@sampan/backup";
import type { BackupSource } from "@sampan/backup/source";
import type { MemoryBudget } from "@sampan/env/memory";

const MiB = 1024 * 1024;
/** Covers the derivation of a key, or the chunks of records, or the filter for pruning. */
const stageBytes = 32 * MiB;
/** A part for S3, and the buffers that fill it. */
const blobBytesMax = 12 * MiB;
/** Smaller blobs do not queue. A backup copies only a few at once. */
const queuedBytesMin = MiB / 2;

interface BackupEnds {
  readonly source: BackupSource;
  readonly destination: Destination;
}

/** Calls `backUp` with a source and a destination that wait for memory. */
export async function withinBudget<T>(
  budget: MemoryBudget,
  { source, destination }: BackupEnds,
  signal: AbortSignal,
  backUp: (ends: BackupEnds) => Promise<T>,
): Promise<T> {
  let stage = await budget.take("backup", stageBytes, signal);

  const open: BackupSource["open"] = async (until) => {
    const session = await source.open(until);
    return {
      ...session,
      async *items() {
        yield* session.items();
        stage.release();
      },
      async close() {
        stage.release();
        await session.close();
        // Pruning follows.
        if (!signal.aborted) stage = await budget.take("backup", stageBytes, signal);
      },
    };
  };

  const write: Destination["write"] = async (path, content) => {
    if (content instanceof Uint8Array) return destination.write(path, content);
    // A backup that waits while it holds memory could wait for itself.
    stage.release();
    const bytes = Math.min(content.bytes, blobBytesMax);
    const grant =
      bytes < queuedBytesMin
        ? budget.charge("optional", bytes)
        : await budget.take("backup", bytes, signal);
    await destination.write(path, content).finally(() => grant.release());
  };

  try {
    return await backUp({ source: { open }, destination: { ...destination, write } });
  } finally {
    stage.release();
  }
}
