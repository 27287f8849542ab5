// When a manifest that its repository already had was last pushed again by digest, or found by the HEAD
// with which a client skips that push. The client is probably about to push an index over it, so garbage
// collection treats it like a new manifest. The push time that the API shows does not change.
// A replicated manifest has the push time of its source, and this record holds the time of its arrival.

import { ok, skewMsMax } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  forgetSightings,
  hasRows,
  ignoreUnreadable,
  isStoreFailure,
  runTransaction,
} from "../../base/index.ts";
import { repushes } from "../gc/tables.ts";
import { manifestTags } from "../tags/tag-times.ts";
import type { ManifestOf } from "./manifest-records.ts";
import { manifestLinks } from "./manifest-records.ts";

/** Pushes closer together than this are recorded once, so that parallel clients rarely conflict. */
const resolutionMs = 1_000;

/** Returns the time of the latest push, or null if the repository does not have the manifest. */
export async function lastPushMs(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<number | null> {
  const keys = [manifestLinks.key({ repository, digest }), repushes.key({ repository, digest })];
  const [link = null, repush = null] = await reader.getMany(keys);
  if (link === null) return null;
  if (repush === null) return manifestLinks.decode(link).pushedMs;
  return repushes.decode(repush);
}

export async function recordRepush(
  transaction: Transaction,
  of: ManifestOf,
  nowMs: number,
): Promise<void> {
  const lastMs = await lastPushMs(transaction, of).catch((error) => ignoreUnreadable(error) ?? 0);
  if (lastMs === null) return;
  if (nowMs - lastMs >= resolutionMs) return putRepush(transaction, of, nowMs);
  if (lastMs <= nowMs + skewMsMax) return;
  // Either clock may be the wrong one, so the time does not go back, but its age counts again.
  putRepush(transaction, of, lastMs + 1);
  await forgetSightings(transaction, [lastMs + 1]);
}

export function putRepush(transaction: Transaction, of: ManifestOf, nowMs: number): void {
  // A deletion deletes this key, so one that has read the older time conflicts with the write.
  repushes.put(transaction, of, Math.floor(nowMs));
}

/** Counts an untagged manifest as pushed again. Does nothing if the store cannot take the write. */
export async function renewUntagged(store: Store, of: ManifestOf, nowMs: number): Promise<void> {
  try {
    await runTransaction<null, never>(store, async (transaction) => {
      const range = manifestTags.range({ repository: of.repository, digest: of.digest });
      if (!(await hasRows(transaction, range))) await recordRepush(transaction, of, nowMs);
      return ok(null);
    });
  } catch (error) {
    if (!isStoreFailure(error)) throw error;
  }
}
