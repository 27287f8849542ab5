// Deletions that are not finished: the manifest is gone, but its accessories and children may not be.
// The transaction that deletes the manifest writes the record, so it survives a crash.
//
//   pending deletion   version ‖ startTs:u64 ‖ nowMs:varint ‖ 0 | 1 keepSinceMs:varint ‖ actor:text ‖
//                      count:varint ‖ child:digest* [‖ cause and isPermanent as JSON]

import type { Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { pendingDeletionKey, pendingDeletionsRange } from "../../../content/gc/gc-keys.ts";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import type { DeletionOrigin } from "../../../content/manifests/manifest-removal.ts";
import { readFeatureKey } from "../../../meta/keys.ts";
import {
  decodeJson,
  encodeJson,
  RecordReader,
  RecordWriter,
  unlessUnreadable,
} from "../../../meta/record-bytes.ts";

const pendingVersion = 1;

export interface PendingDeletion extends ManifestOf, DeletionOrigin {
  /** Distinguishes this deletion from a later one of the same manifest. */
  readonly startTs: Timestamp;
  /** See `ArtifactDeletion`. */
  readonly keepSinceMs: number | null;
  readonly children: readonly Digest[];
}

export function putPendingDeletion(transaction: Transaction, pending: PendingDeletion): void {
  const writer = new RecordWriter(pendingVersion);
  writer.u64(pending.startTs);
  writer.varint(Math.floor(pending.nowMs));
  writer.u8(pending.keepSinceMs === null ? 0 : 1);
  if (pending.keepSinceMs !== null) writer.varint(Math.max(0, Math.floor(pending.keepSinceMs)));
  writer.text(pending.actor);
  writer.varint(pending.children.length);
  for (const child of pending.children) writer.digest(child);
  const { cause, isPermanent } = pending;
  writer.raw(encodeJson(pendingVersion, { cause, isPermanent }));
  transaction.put(pendingDeletionKey(pending.repository, pending.digest), writer.finish());
}

export async function findPendingDeletion(
  reader: Reader,
  of: ManifestOf,
): Promise<PendingDeletion | null> {
  const value = await reader.get(pendingDeletionKey(of.repository, of.digest));
  return value === null ? null : decodePending(of, value);
}

export async function listPendingDeletions(
  reader: Reader,
  limit: number,
): Promise<PendingDeletion[]> {
  const entries = await reader.scan(pendingDeletionsRange(), { limit });
  return entries.map(({ key, value }) => {
    const segments = readFeatureKey(key);
    const repository = segments.text() as RepositoryName;
    return decodePending({ repository, digest: segments.digest() }, value);
  });
}

/** If the record is unreadable, everything counts as pushed after the deletion, and so stays. */
function decodePending(of: ManifestOf, value: Uint8Array): PendingDeletion {
  const unknown = { startTs: 0n, actor: "system", nowMs: 0, keepSinceMs: null, children: [] };
  return unlessUnreadable(() => parsePending(of, value)) ?? { ...of, ...unknown };
}

function parsePending({ repository, digest }: ManifestOf, value: Uint8Array): PendingDeletion {
  const reader = new RecordReader(value, pendingVersion);
  const startTs = reader.u64();
  const nowMs = reader.varint();
  const keepSinceMs = reader.u8() === 0 ? null : reader.varint();
  const actor = reader.text();
  const children = reader.list(() => reader.digest());
  const origin = reader.done ? {} : decodeJson(reader.rest(), pendingVersion);
  return { ...origin, repository, digest, startTs, actor, nowMs, keepSinceMs, children };
}
