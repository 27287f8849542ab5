// Opens what a registry stores: the metadata, the keys that unlock its secrets, and the blobs.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { MasterKeys } from "@sampan/registry";
import type { Closers } from "../closers.ts";
import type { Config } from "../config/config.ts";
import type { DataDirectoryOptions } from "../data-directory/data-directory.ts";
import { type OpenBlobs, openBlobStore } from "../storage/blob-store.ts";
import { openMasterKeys } from "../storage/master-keys.ts";
import { type OpenRecords, openRecords } from "../storage/open-records.ts";
import { explainUnfinishedRestore } from "../storage/unfinished-restore.ts";

export interface Storage {
  readonly records: OpenRecords;
  readonly masterKeys: MasterKeys;
  readonly blobStore: OpenBlobs;
}

interface StorageOptions {
  readonly config: Config;
  readonly data: DataDirectoryOptions;
  /** Cancels the wait for a shared store or a bucket. */
  readonly signal: AbortSignal;
}

/** Returns null if the signal has ended a wait. The error is one line for the operator. */
export async function openStorage(
  env: Env,
  { config, data, signal }: StorageOptions,
  closers: Closers,
): Promise<Result<Storage | null, string>> {
  const opened = await openRecords(env, { data, config, signal, retriesCalls: true });
  if (!opened.ok) return signal.aborted ? ok(null) : opened;
  const records = opened.value;
  closers.add("store", () => records.close());
  const unfinished = await explainUnfinishedRestore(records.store);
  if (unfinished !== null) return err(unfinished);
  const masterKeys = await openMasterKeys(env, records.store, config);
  if (!masterKeys.ok) return masterKeys;

  if (records.sharedBy !== null && config.blobs === null) {
    env.log.warn(
      "other registries can join only if they mount this blobs directory; S3 or Azure (--blobs) avoids that",
    );
  }
  // This also reaches the verdict on copies, before it claims the blobs.
  const blobStore = await openBlobStore(env, { records, config, signal });
  if (!blobStore.ok) return signal.aborted ? ok(null) : blobStore;
  closers.add("blobs", async () => blobStore.value.close());
  return ok({ records, masterKeys: masterKeys.value, blobStore: blobStore.value });
}
