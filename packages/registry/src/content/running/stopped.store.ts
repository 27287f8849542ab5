// An image stays protected for a while after its last container has stopped, because a pod that is recreated,
// a restart and a reboot each look like a stop.

import { type Clock, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type Cause,
  isReadOnly,
  jobExecutions,
  runTransaction,
  snapshotPerRead,
  withSnapshot,
} from "../../base/index.ts";
import { hasTrash } from "../trash/entries/capture.store.ts";
import { readListened } from "./listening.store.ts";
import { stoppedImages } from "./tables.store.ts";

export const stoppedKeptMs = 3_600_000;

export interface Deleter {
  readonly cause?: Cause | undefined;
  readonly isPermanent?: boolean | undefined;
}

/**
 * Returns true if the deletion goes to the recycle bin, and either a user has started it or it repeats
 * another registry's. A replica's refusal is final, so the source does the waiting.
 */
export async function mayTakeStopped(
  reader: Reader,
  repository: RepositoryName,
  { cause, isPermanent }: Deleter,
): Promise<boolean> {
  if (cause === undefined || isPermanent || !(await hasTrash(reader, repository))) return false;
  const { type, executionId } = cause;
  if (type === "replication" || type === "import" || type === "restore") return true;
  if (executionId === undefined) return false;
  return (await jobExecutions.readable.get(reader, executionId))?.trigger === "MANUAL";
}

/** The time in which no registry ran does not count. A commit that fails is left to the next call. */
export async function releaseStopped(
  clock: Clock,
  store: Store,
  signal: AbortSignal,
): Promise<void> {
  if (await isReadOnly(store)) return;
  const { listenedMs, ages } = await withSnapshot(store, (reader) => readListened(clock, reader));
  const read = snapshotPerRead(store);
  for await (const ids of stoppedImages.idPages(read, stoppedImages.range(), { limit: 250 })) {
    if (signal.aborted) return;
    await runTransaction<null, never>(store, async (transaction) => {
      const records = await stoppedImages.readable.getMany(transaction, ids);
      for (const [at, digest] of ids.entries()) {
        const record = records[at];
        if (record && listenedMs(record.stoppedMs) >= stoppedKeptMs)
          stoppedImages.delete(transaction, digest);
      }
      return ok(null);
    });
  }
  await ages.save(store);
}
