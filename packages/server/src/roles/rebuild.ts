// Rebuilds the metadata from the journal of the blob store, while no registry runs:
//
//   find the journal → confirm → open the store → take over the blob store → marker
//     → install or migrate → projects, manifests and tags → remove the marker

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { type Env, err, errorCode, errorMessage, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { isInstalled } from "@sampan/registry/meta";
import {
  beginRebuild,
  openJournal,
  previewRebuild,
  type RebuildOptions,
  type Rebuilt,
  rebuild,
} from "@sampan/registry/rebuild";
import { Closers } from "../closers.ts";
import { type Config, formatBucketLocation } from "../config/config.ts";
import type { DataDirectoryOptions } from "../data-directory/data-directory.ts";
import { openBlobStore, peekBlobStore } from "../storage/blob-store.ts";
import { holdsAnything, readClusterNote } from "../storage/cluster-note.ts";
import { damagedFormatText } from "../storage/damaged-format.ts";
import { openRecords } from "../storage/open-records.ts";
import type { Records } from "../storage/records.ts";
import { explainUnfinishedRestore } from "../storage/unfinished-restore.ts";
import { prepareRecords } from "./registry-preparation.ts";

export { trimAllocator } from "@sampan/kv/engine/rocksdb";
export {
  hasLosses,
  type OmissionReason,
  omissionReasons,
  type Rebuilt,
} from "@sampan/registry/rebuild";

export interface RebuildRole extends RebuildOptions {
  readonly config: Config;
  readonly data: DataDirectoryOptions;
  readonly isDryRun: boolean;
  /** Runs before the first write, and throws to cancel. */
  confirm(blobStore: string): Promise<void>;
  /** Gets the generated password of a new `admin`. */
  showPassword(password: string): void;
}

/** The error is one line for the operator. */
export async function rebuildStore(env: Env, role: RebuildRole): Promise<Result<Rebuilt, string>> {
  const { config, signal } = role;
  const path = resolve(role.data.path);
  const name = config.blobs === null ? join(path, "blobs") : formatBucketLocation(config.blobs);
  const closers = new Closers(env.log);
  try {
    const peeked = await peekBlobStore(env, { path, config });
    if (!peeked.ok) return peeked;
    closers.add("journal", async () => peeked.value.close());
    const { blobs } = peeked.value;
    if ((await openJournal(blobs.sideFiles)).isEmpty) {
      return err(
        `cannot rebuild: ${name} has no journal; correct --data or --blobs, or restore a backup ` +
          "(0.4.0 and earlier write no journal)",
      );
    }
    if (!role.isDryRun) {
      await role.confirm(name);
      return await takeOverAndRebuild(env, role, closers);
    }
    const store = await openForPreview(env, role, closers);
    return store.ok ? ok(await previewRebuild(env, { store: store.value, blobs }, role)) : store;
  } catch (error) {
    if (!signal.aborted && errorCode(error) === null) throw error;
    return err(incompleteText(signal.aborted ? "interrupted" : errorMessage(error)));
  } finally {
    await closers.close();
  }
}

function incompleteText(cause: string): string {
  return `the rebuild is incomplete: ${cause}; run the same command again to resume it`;
}

async function takeOverAndRebuild(
  env: Env,
  role: RebuildRole,
  closers: Closers,
): Promise<Result<Rebuilt, string>> {
  const opened = await openStore(
    env,
    { ...role, data: { ...role.data, isRecovering: true } },
    closers,
  );
  if (!opened.ok) return opened;
  const records = opened.value;
  const blobStore = await openBlobStore(env, { records, config: role.config, takeOver: true });
  if (!blobStore.ok) return blobStore;
  const { blobs, watch, close } = blobStore.value;
  // The watch makes a second recovery refuse the blob store.
  const stop = new AbortController();
  const watching = watch?.(stop.signal);
  closers.add("blobs", async () => {
    stop.abort();
    await watching;
    close();
  });
  await beginRebuild(records.store);
  const prepared = await prepareRecords(env, { records, blobs, role }, role.signal);
  if (!prepared.ok) return prepared;
  if (prepared.value === "interrupted") return err(incompleteText("interrupted"));
  return ok(await rebuild(env, { store: records.store, blobs }, role));
}

async function openStore(
  env: Env,
  role: RebuildRole,
  closers: Closers,
): Promise<Result<Records, string>> {
  const opened = await openRecords(env, role);
  if (!opened.ok) return opened;
  closers.add("store", () => opened.value.close());
  const { store } = opened.value;
  const installed = await isInstalled(store);
  if (installed.ok) return opened;
  if (installed.error.isDamaged) return err(damagedFormatText);
  return err(
    (await explainUnfinishedRestore(store)) ??
      "cannot rebuild: a newer version wrote the metadata; use that version",
  );
}

/** Returns null if there is no metadata. The data directory is neither created nor bound to a store. */
async function openForPreview(
  env: Env,
  role: RebuildRole,
  closers: Closers,
): Promise<Result<Store | null, string>> {
  let { path } = role.data;
  if (role.config.store !== null) {
    const temporary = await mkdtemp(join(tmpdir(), "sampan-rebuild-"));
    closers.add("temporary directory", () => rm(temporary, { recursive: true }));
    path = temporary;
  } else if (!(await holdsAnything(join(path, "kv"))) && !(await readClusterNote({ path }))) {
    return ok(null);
  }
  const opened = await openStore(env, { ...role, data: { ...role.data, path } }, closers);
  return opened.ok ? ok(opened.value.store) : opened;
}
