// The records of quotas, usage counts and reservations.

import type { Transaction } from "@sampan/kv/txn";
import {
  digest,
  fields,
  json,
  type ProjectName,
  plainText,
  project,
  projectRecords,
  repository,
  scanRows,
  setting,
  table,
  varint,
} from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import type { Usage } from "./quota.core.ts";

export interface QuotaRecord extends Usage {
  /**
   * All charges minus all refunds since the record was created. The current usage is an earlier
   * count plus the change of this sum since then (usage-count.store.ts).
   */
  readonly changeBytes: number;
  /** The limit was added to an existing project, and `usedBytes` is an estimate until counted. */
  readonly isEstimate: boolean;
  /** Wall clock, milliseconds since the epoch. */
  readonly updatedMs: number;
}

/** Returns the quota of an empty project. */
export function newQuota(hardBytes: number, nowMs: number): QuotaRecord {
  return {
    hardBytes,
    usedBytes: 0,
    warned: false,
    refused: false,
    changeBytes: 0,
    isEstimate: false,
    updatedMs: nowMs,
  };
}

/**
 * Only a project with a limit has a record. All pushes into the project write this one key, so those
 * that wait share a transaction.
 */
export const quotaRecords = table({
  prefix: "Sq",
  key: project,
  value: json<QuotaRecord>(),
  name: "the quota of project",
  async repair({ transaction, nowMs }, name) {
    if (!(await projectRecords.has(transaction, name))) return null;
    noteCount(transaction, name);
    return { ...newQuota(1, nowMs), isEstimate: true };
  },
  deletedWith: { project: (transaction, { name }) => removeQuota(transaction, name) },
});

export function removeQuota(transaction: Transaction, name: ProjectName): void {
  for (const each of [quotaRecords, uploadGrants, usageRecords, usageCounts])
    each.delete(transaction, name);
}

/** The last counted usage of a project without a limit. */
export const usageRecords = table({
  prefix: "Sn",
  key: project,
  value: varint,
  name: "the usage of project",
  repair({ transaction }, name) {
    noteCount(transaction, name);
    return null;
  },
});

/** The queued counts. The value distinguishes a request from a later one for the same project. */
export const usageCounts = table({
  prefix: "SQ",
  key: project,
  value: plainText,
  name: "the request to count the usage of project",
  repair: "delete",
});

/** Queues a count of the project's usage. */
export function noteCount(transaction: Transaction, name: ProjectName): void {
  usageCounts.put(transaction, name, String(transaction.startTs));
}

/** How far usage-changes.store.ts has read the event log. Reading it again only queues more counts. */
export const usagePosition = setting<{ readonly seq: number }>("usage-position", {
  name: "the position of the usage counts in the event log",
  repair: "delete",
});

/** The value is the size of the blob. See quota-reservations.store.ts. */
export const pendingLinks = table({
  prefix: ["quotas", 1],
  key: fields({ project, digest, repository }),
  value: varint,
  name: "the unreferenced upload",
  // The row stays even without a size, because only its refresh releases the reservation.
  repair: async ({ transaction }, link) =>
    (await blobRecords.readable.get(transaction, link.digest))?.bytes ?? 0,
});

export const reservations = table({
  prefix: ["quotas", 2],
  key: fields({ project, digest }),
  value: varint,
  name: "the quota reservation for",
  // The next refresh of the pending links reserves the blob again.
  async repair({ transaction }, { project: name }): Promise<null> {
    const total = await sumReservations(transaction, name);
    if (total === 0) reservedTotals.delete(transaction, name);
    else reservedTotals.put(transaction, name, total);
    return null;
  },
});

export const reservedTotals = table({
  prefix: ["quotas", 3],
  key: project,
  value: varint,
  name: "the reserved bytes of project",
  repair: async ({ transaction }, name) => (await sumReservations(transaction, name)) || null,
});

async function sumReservations(transaction: Transaction, name: ProjectName): Promise<number> {
  await transaction.lock([quotaRecords.key(name)]);
  let total = 0;
  const range = reservations.range({ project: name });
  for await (const { value } of scanRows(transaction, reservations.readable, range)) total += value;
  return total;
}

export interface Grant {
  /** The ID of the upload. */
  readonly id: string;
  readonly bytes: number;
}

/** See upload-allowance.store.ts. An upload whose grant is lost requests another. */
export const uploadGrants = table({
  prefix: ["quotas", 4],
  key: project,
  value: json<{ readonly grants: readonly Grant[] }>(),
  name: "the unfinished uploads of project",
  repair: "delete",
});
