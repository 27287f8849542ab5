// Charges a manifest push to its project's quota and refunds a deletion, in their own transactions.
//
// Each blob and each manifest counts once in a project, however many manifests reference it. Both
// operations therefore check whether anything else in the project references it, and the result
// must still hold at the commit. They write the quota record even if nothing changes, so that any
// two of them conflict. A push takes over the reservations of its blobs
// (quota-reservations.store.ts).

import { err, IoError, ok, type Result } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { projectReferencesRange } from "../references.ts";
import { charge, type QuotaExcess, refund } from "./quota.core.ts";
import {
  claimReservations,
  findExcess,
  prefetchReservations,
  restoreReservations,
} from "./quota-reservations.store.ts";
import { type QuotaRecord, quotaRecords } from "./tables.store.ts";

/** A blob that a manifest references, or the manifest itself. */
export interface Named {
  readonly kind: "blob" | "content";
  readonly digest: Digest;
  readonly bytes: number;
}

export interface QuotaChange {
  readonly project: ProjectName;
  /** The repository of the manifest. */
  readonly repository: RepositoryName;
  /** The value of the quota key, read in this transaction. */
  readonly value: Uint8Array;
  readonly named: readonly Named[];
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export interface QuotaCharged {
  readonly quota: QuotaRecord;
  /** True if this push crossed the warning threshold; the caller emits the event. */
  readonly warns: boolean;
}

/** Call before the manifest's references are written. Charges nothing if the push does not fit. */
export async function chargeQuota(
  transaction: Transaction,
  change: QuotaChange,
  overdraftBytes = 0,
): Promise<Result<QuotaCharged, QuotaExcess>> {
  const before = quotaRecords.decode(change.value);
  const { project, repository } = change;
  const manifest = { project, repository, blobs: change.named.filter(isBlob) };
  const [added] = await Promise.all([
    findUnreferenced(transaction, change),
    prefetchReservations(transaction, manifest),
  ]);
  const addedBytes = sumOf(added);
  const allowed = { ...before, hardBytes: before.hardBytes + overdraftBytes };
  const addition = { project, usage: allowed, addedBytes, blobs: added.filter(isBlob) };
  const excess = await findExcess(transaction, addition);
  if (excess !== null) return err({ ...excess, hardBytes: before.hardBytes });
  const charged = charge(allowed, addedBytes);
  if (!charged.ok) return charged;
  const { usage, warns } = charged.value;
  const quota = {
    ...before,
    ...usage,
    hardBytes: before.hardBytes,
    changeBytes: before.changeBytes + addedBytes,
    updatedMs: change.nowMs,
  };
  quotaRecords.put(transaction, change.project, quota);
  await claimReservations(transaction, manifest);
  return ok({ quota, warns });
}

/** Call after the manifest's references are deleted. */
export async function refundQuota(transaction: Transaction, change: QuotaChange): Promise<void> {
  const before = quotaRecords.decode(change.value);
  const { project, repository } = change;
  const freed = await findUnreferenced(transaction, change);
  const freedBytes = sumOf(freed);
  const manifest = { project, repository, blobs: change.named.filter(isBlob) };
  await restoreReservations(transaction, manifest, freed.filter(isBlob));
  const quota = {
    ...before,
    ...refund(before, freedBytes),
    changeBytes: before.changeBytes - freedBytes,
    updatedMs: change.nowMs,
  };
  quotaRecords.put(transaction, change.project, quota);
}

/** Concurrent scans. A large manifest needs thousands. */
const scansTogetherMax = 64;

/** Returns what nothing in the project references, as this transaction sees it. */
async function findUnreferenced(
  transaction: Transaction,
  { project, named }: QuotaChange,
): Promise<Named[]> {
  const unreferenced: Named[] = [];
  for (let start = 0; start < named.length; start += scansTogetherMax) {
    const some = named.slice(start, start + scansTogetherMax);
    const are = await Promise.all(some.map((one) => isNamedIn(transaction, project, one)));
    unreferenced.push(...some.filter((_, index) => !are[index]));
  }
  return unreferenced;
}

function sumOf(named: readonly Named[]): number {
  return named.reduce((sum, { bytes }) => sum + bytes, 0);
}

function isBlob({ kind }: Named): boolean {
  return kind === "blob";
}

/** Returns true if the project has this manifest, or a manifest that references this blob. */
export async function isNamedIn(
  reader: Reader,
  project: ProjectName,
  { kind, digest }: Pick<Named, "kind" | "digest">,
): Promise<boolean> {
  const range = projectReferencesRange(digest, kind, project);
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}

/**
 * Returns the blobs with their sizes. They must be referenced, so a missing record is corruption.
 */
export async function sizedBlobs(reader: Reader, digests: readonly Digest[]): Promise<Named[]> {
  const records = await blobRecords.getMany(reader, digests);
  return digests.map((digest, index) => {
    const record = records[index];
    if (!record) throw new IoError("corrupt", `the record of blob ${digest} is missing`);
    return { kind: "blob", digest, bytes: record.bytes };
  });
}
