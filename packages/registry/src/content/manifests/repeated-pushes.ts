// When a manifest that its repository already had was last pushed again by digest, or found by the HEAD
// with which a client skips that push. The client is probably about to push an index over it, so garbage
// collection treats it like a new manifest. The push time that the API shows does not change.
// A replicated manifest has the push time of its source, and this record holds the time of its arrival.
//
//   repush   version ‖ atMs:varint

import { ok, skewMsMax } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { forgetSightings } from "../../meta/ages/ages.ts";
import { manifestKey, manifestTagsRange } from "../../meta/keys.ts";
import { isStoreFailure, runTransaction } from "../../meta/outcome.ts";
import { ignoreUnreadable, RecordReader, RecordWriter } from "../../meta/record-bytes.ts";
import { repushKey } from "../gc/gc-keys.ts";
import type { ManifestOf } from "./manifest-records.ts";
import { decodeManifest } from "./manifest-records.ts";

const repushVersion = 1;

/** Pushes closer together than this are recorded once, so that parallel clients rarely conflict. */
const resolutionMs = 1_000;

/** Returns the time of the latest push, or null if the repository does not have the manifest. */
export async function lastPushMs(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<number | null> {
  const keys = [manifestKey(repository, digest), repushKey(repository, digest)];
  const [link = null, repush = null] = await reader.getMany(keys);
  if (link === null) return null;
  if (repush === null) return decodeManifest(link).pushedMs;
  return decodeRepush(repush);
}

export function decodeRepush(value: Uint8Array): number {
  return new RecordReader(value, repushVersion).varint();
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
  const writer = new RecordWriter(repushVersion);
  writer.varint(Math.floor(nowMs));
  // A deletion deletes this key, so one that has read the older time conflicts with the write.
  transaction.put(repushKey(of.repository, of.digest), writer.finish());
}

/** Counts an untagged manifest as pushed again. Does nothing if the store cannot take the write. */
export async function renewUntagged(store: Store, of: ManifestOf, nowMs: number): Promise<void> {
  try {
    await runTransaction<null, never>(store, async (transaction) => {
      const range = manifestTagsRange(of.repository, of.digest);
      const tags = await transaction.scan(range, { limit: 1, keysOnly: true });
      if (tags.length === 0) await recordRepush(transaction, of, nowMs);
      return ok(null);
    });
  } catch (error) {
    if (!isStoreFailure(error)) throw error;
  }
}
