// Keeps a process from using a store that holds only part of a backup.

import { IoError } from "@sampan/env";
import { type Store, StoreError } from "@sampan/kv/txn";
import { findRestore } from "@sampan/registry/restore";

/** Returns one line for the operator if the store must not be used, or null. */
export async function explainUnfinishedRestore(store: Store): Promise<string | null> {
  try {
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
