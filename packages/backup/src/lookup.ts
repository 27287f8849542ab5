// Finds one blob or record in a destination, to repair the source.

import { type Env, errorCode } from "@sampan/env";
import { isAccessDenied } from "@sampan/oci/objects";
import { listBackups } from "./catalog.ts";
import type { Destination } from "./destinations/destination.ts";
import { blobPath } from "./layout.ts";
import { openBackup } from "./reader.ts";
import type { BackupLookup, BackupSession } from "./source.ts";

/** Records have no index, so each search reads a part of a backup's metadata. */
const searchedBackupsMax = 3;

/** Closing the result closes the destination. */
export function createLookup(
  env: Env,
  destination: Destination,
  passphrase: string | null,
): BackupLookup {
  return {
    name: destination.name,
    readBlob: (digest) => destination.read(blobPath(digest)),
    async *readRecord({ key, digest }, signal) {
      const backups = (await listBackups(destination))
        .filter((backup) => backup.status === "complete")
        .filter(({ missingBlobs }) => !missingBlobs.includes(digest));
      for (const { id, encrypted } of backups.slice(-searchedBackupsMax).reverse()) {
        try {
          const options = { id, passphrase: encrypted ? passphrase : null };
          const reader = await openBackup(env, destination, options, signal);
          const value = await findValue(reader, key, signal).finally(() => reader.close());
          if (value !== null) yield value;
        } catch (error) {
          if (isAccessDenied(error)) continue;
          if (!["corrupt", "not-found", "passphrase"].includes(errorCode(error) ?? "")) throw error;
        }
      }
    },
    close: () => destination.close(),
  };
}

/** The records must be in the order of their keys. */
async function findValue(
  backup: BackupSession,
  key: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array | null> {
  for await (const items of backup.items()) {
    signal.throwIfAborted();
    for (const item of items) {
      if (item.type !== "record") continue;
      const order = Buffer.compare(item.key, key);
      if (order >= 0) return order === 0 ? item.value : null;
    }
  }
  return null;
}
