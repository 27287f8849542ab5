// Backups from within the registry's process. A session renews its own hold.

import type { BackupSession } from "@sampan/backup/source";
import { type Env, errorMessage, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { createHold, deleteHold, holdRenewMs, renewHold, tooManyMessage } from "./holds.store.ts";
import { type BackupDeps, openReading, readHeldBlob, whyPruningWaits } from "./reading.ts";

/** The actor in the audit log. */
const actor = "system";

export async function openSession(
  env: Env,
  deps: BackupDeps,
  signal: AbortSignal,
): Promise<BackupSession> {
  const { store } = deps;
  signal.throwIfAborted();
  const id = env.random.uuid();
  const created = await createHold(env, store, { id, actor });
  if (!created.ok) {
    throw created.error.code === "too-many"
      ? new IoError("refused", tooManyMessage)
      : new IoError("unavailable", "cannot start a backup: the store is busy; try again");
  }
  const warn = (message: string) => (error: unknown) =>
    env.log.warn(message, { backup: id, error: errorMessage(error) });
  const closed = new AbortController();

  // The next read reports a hold that has lapsed.
  async function keepHold(): Promise<void> {
    while (await sleepUnlessAborted(env.clock, holdRenewMs, closed.signal)) {
      await renewHold(store, id).catch(warn("cannot renew a backup's hold; retrying later"));
    }
    await deleteHold(store, id).catch(warn("cannot release a backup's hold; it will expire"));
  }
  const kept = keepHold();

  try {
    const reading = await openReading(env, deps, id);
    return {
      origin: reading.origin,
      items: () => reading.items(),
      readBlob: (blob) => readHeldBlob(env, deps, id, blob),
      whyPruningWaits: () => whyPruningWaits(store),
      close() {
        reading.close();
        closed.abort();
        return kept;
      },
    };
  } catch (error) {
    closed.abort();
    await kept;
    throw error;
  }
}
