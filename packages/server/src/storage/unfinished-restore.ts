// Keeps a process from using a store that holds only part of a backup or of a rebuild.

import { IoError } from "@sampan/env";
import { type Store, StoreError } from "@sampan/kv/txn";
import { findRestore, isRebuilding } from "@sampan/registry/restore";

/** Returns one line for the operator if the store must not be used, or null. */
export async function explainUnfinishedRestore(store: Store): Promise<string | null> {
  try {
    const snapshot = await store.snapshot();
    if (await isRebuilding(snapshot).finally(() => snapshot.release())) {
      return "the metadata is not completely rebuilt; wait for sampan store rebuild, or run it again";
    }
    const marker = await findRestore(store);
    if (marker === null) return null;
    return (
      `the backup ${marker.backup} is not completely restored; wait for the restore to finish, or ` +
      `resume it with sampan backup restore SOURCE --backup ${marker.backup} --data ${marker.directory}` +
      (marker.keepsBlobs ? " --metadata-only" : "")
    );
  } catch (error) {
    if (!(error instanceof IoError || error instanceof StoreError)) throw error;
    return `cannot read the registry's records: ${error.message}; fix the cause and start again`;
  }
}
