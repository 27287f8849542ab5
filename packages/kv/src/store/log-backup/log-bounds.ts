// Reads where a log in storage starts and ends.

import { latest, type Timestamp } from "../../core/index.ts";
import { BackupMeta } from "../../proto/brpb.ts";
import type { LogStorage } from "../backup/storage.ts";
import { type Checkpoint, checkpointFolder, decodeCheckpoint } from "./log-chain.ts";
import { readWhole } from "./whole-files.ts";

/** The spelling is BR's. */
export const truncationName = "v1_stream_trancate_safepoint.txt";
export const metadataBytesMax = 64 * 1024 * 1024;

/** Returns the file that `br log start` writes, or null if it is missing or damaged. */
export async function readBackupMeta(storage: LogStorage): Promise<BackupMeta | null> {
  const content = await readWhole(storage, "backupmeta", metadataBytesMax);
  const decoded = content === null ? null : BackupMeta.decode(content);
  return decoded?.ok ? decoded.value : null;
}

export async function readLogStart(storage: LogStorage): Promise<Timestamp> {
  const truncated = (await readWhole(storage, truncationName, 64))?.toString() ?? "";
  const started = (await readBackupMeta(storage))?.startVersion ?? 0n;
  return latest(started, /^\d+$/.test(truncated) ? BigInt(truncated) : 0n);
}

/** Returns the latest intact checkpoint of any store, or null. */
export async function readCheckpoint(storage: LogStorage): Promise<Checkpoint | null> {
  let found: Checkpoint | null = null;
  for await (const name of storage.list(checkpointFolder)) {
    const content = name.endsWith(".ts") ? await readWhole(storage, name, metadataBytesMax) : null;
    const checkpoint = content === null ? null : decodeCheckpoint(content);
    if (checkpoint === null) continue;
    if (found === null || checkpoint.checkpointTs > found.checkpointTs) found = checkpoint;
  }
  return found;
}
