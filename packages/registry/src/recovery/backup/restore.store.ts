// The records of a restore. Its marker takes the place of the format record:
//
//   Sv   FF ‖ JSON   the backup, the data directory that restores it, and the progress
//
// Every release refuses that format. The marker is the first write, and the last write replaces it
// with the backup's format record. A first start writes the same key, so either the start or the
// restore wins an empty store. Every transaction in between locks the marker, so a delayed commit
// cannot change a finished installation.

import { type Env, IoError } from "@sampan/env";
import type { Entry, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  copyRecord,
  epochRecord,
  formatRecord,
  json,
  oneSnapshot,
  readable,
  restoringFormat,
  scanPages,
  under,
  withSnapshot,
} from "../../base/index.ts";
import { blobRecords, putSuspect, restartTrashPeriods, suspectAt } from "../../content/index.ts";
import { commit } from "../target.store.ts";
import { hasPrefix, isBackedUp } from "./backed-up.store.ts";
import { restoredFrom } from "./origin.store.ts";

export interface RestoreMarker {
  /** The ID of the backup. */
  readonly backup: string;
  /** The installation that the backup was taken from. */
  readonly installation: string;
  /** Identifies the data directory. Only it may resume, so its lock excludes a second restore. */
  readonly instance: string;
  /** The path of the data directory, for messages. */
  readonly directory: string;
  /** This many blobs, in the order of the backup, are durable. */
  readonly blobsDone: number;
  /** The blob store is the original's, and may hold content that is newer than the backup. */
  readonly keepsBlobs?: boolean;
  /** The operator has confirmed that the restored registry replaces the original. */
  readonly connects?: boolean;
}

export type RestoreTarget =
  | { readonly type: "empty" }
  | { readonly type: "restoring"; readonly marker: RestoreMarker }
  /** `restoredFrom` is the ID of the backup that the installation began as, if any. */
  | { readonly type: "occupied"; readonly restoredFrom: string | null };

const markerFormat = json<RestoreMarker>();
const scanRows = 16;
const purpose = "write the restored records";

export function inspectRestoreTarget(store: Store): Promise<RestoreTarget> {
  return withSnapshot(store, readTarget);
}

/** Returns null unless a restore has begun and not finished. Reads one key. */
export function findRestore(store: Store): Promise<RestoreMarker | null> {
  return withSnapshot(store, readMarker);
}

/** Writes the marker if the store is empty. Returns the resulting state, which may be another's. */
export function beginRestore(store: Store, marker: RestoreMarker): Promise<RestoreTarget> {
  return commit(store, purpose, async (transaction) => {
    const target = await readTarget(transaction);
    if (target.type !== "empty") return target;
    putMarker(transaction, marker);
    return { type: "restoring", marker };
  });
}

/** Idempotent. The entries must fit in one transaction, together with the marker. */
export function putRestoredRecords(
  store: Store,
  marker: RestoreMarker,
  entries: readonly Entry[],
): Promise<void> {
  return commit(store, purpose, async (transaction) => {
    await holdMarker(transaction, marker);
    for (const { key, value } of entries) {
      transaction.put(key, value);
      // The backups of release 0.4.0 have marks, but no index of them.
      const isMarked =
        hasPrefix(key, blobRecords.prefix) && readable(value, blobRecords.decode)?.isDamaged;
      if (isMarked) await putSuspect(transaction, suspectAt(key));
    }
  });
}

export function saveRestoreProgress(store: Store, marker: RestoreMarker): Promise<void> {
  return commit(store, purpose, async (transaction) => {
    await holdMarker(transaction, marker);
    putMarker(transaction, marker);
  });
}

/** Replaces the marker with the backup's format record, after which registries may start. */
export function finishRestore(
  env: Env,
  store: Store,
  marker: RestoreMarker,
  format: Uint8Array,
): Promise<void> {
  return commit(store, purpose, async (transaction, { mayBeDone }) => {
    if (mayBeDone && (await readMarker(transaction)) === null) return;
    await holdMarker(transaction, marker);
    restoredFrom.put(transaction, null, { backup: marker.backup });
    const nowMs = env.clock.now();
    if (marker.connects) copyRecord.delete(transaction, null);
    else copyRecord.put(transaction, null, { kind: "restored", sinceMs: nowMs });
    await restartTrashPeriods(transaction, nowMs);
    const evidence = `the metadata was restored from the backup ${marker.backup}`;
    const loss = marker.keepsBlobs ? { noticedMs: nowMs, evidence } : null;
    // The first registry to start then runs the steps that begin an epoch.
    epochRecord.put(transaction, null, { id: env.random.uuid(), loss, isOver: true });
    transaction.put(formatRecord.key(null), format);
  });
}

export function isSameRestore(one: RestoreMarker, other: RestoreMarker): boolean {
  const isSameBackup = one.backup === other.backup && one.installation === other.installation;
  return isSameBackup && one.instance === other.instance;
}

async function readTarget(reader: Reader): Promise<RestoreTarget> {
  const marker = await readMarker(reader);
  if (marker !== null) return { type: "restoring", marker };
  for await (const entries of scanPages(oneSnapshot(reader), under("S"), { limit: scanRows })) {
    if (!entries.some(isBackedUp)) continue;
    const restored = await restoredFrom.get(reader, null);
    return { type: "occupied", restoredFrom: restored?.backup ?? null };
  }
  return { type: "empty" };
}

async function readMarker(reader: Reader): Promise<RestoreMarker | null> {
  const value = await reader.get(formatRecord.key(null));
  if (value?.[0] !== restoringFormat) return null;
  return markerFormat.decode(value.subarray(1));
}

function putMarker(transaction: Transaction, marker: RestoreMarker): void {
  const parts = [Uint8Array.of(restoringFormat), markerFormat.encode(marker)];
  transaction.put(formatRecord.key(null), Buffer.concat(parts));
}

async function holdMarker(transaction: Transaction, marker: RestoreMarker): Promise<void> {
  const found = await readMarker(transaction);
  if (found === null || !isSameRestore(found, marker)) {
    throw new IoError("refused", "another process has changed the store during the restore");
  }
  await transaction.lock([formatRecord.key(null)]);
}
