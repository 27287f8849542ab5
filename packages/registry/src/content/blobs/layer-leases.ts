// Leases on the layers that snapshotters have mounted (ADR 0047). A lease keeps the blob from garbage
// collection, and lets its repository serve ranges of it, whatever becomes of the image.

import { type Clock, ok, type Result } from "@sampan/env";
import type { Entry, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type CommitFailure,
  digest,
  fields,
  hasRows,
  json,
  readAge,
  readable,
  runTransaction,
  scanPages,
  snapshotPerRead,
  table,
  text,
  u32,
} from "../../base/index.ts";
import { addWork } from "../gc/work-queue.ts";
import { blobRecords } from "./blob-records.ts";

export interface LayerLease {
  readonly digest: Digest;
  readonly projectId: number;
  /** The repository's name without the project. */
  readonly path: string;
}

interface LeaseRecord {
  readonly readMs: number;
  /** When a sweep found the lease unused. */
  readonly noticeMs?: number;
}

/** A lease ends at least this long after the last read. */
export const layerLeaseMs = 7 * 24 * 3_600_000;
/**
 * No lease is renewed in read-only mode, in an outage or in a backup. So one that looks unused first gets
 * this much notice, in which every node reports its layers again.
 */
export const leaseNoticeMs = 12 * 3_600_000;
const leasesPage = 256;

/** The key has the project's ID, so a later project of the same name gets none of its layers. */
export const layerLeases = table({
  prefix: ["lazyPull", 6],
  key: fields<LayerLease>({ digest, projectId: u32, path: text }),
  value: json<LeaseRecord>(),
  name: "the lease of the layer",
  repair: ({ nowMs }): LeaseRecord => ({ readMs: nowMs }),
});

/** Returns true if the blob has a lease or, for null, if any blob has. */
export async function hasLeases(reader: Reader, digest: Digest | null): Promise<boolean> {
  return hasRows(reader, layerLeases.range(digest && { digest }));
}

export async function putLease(
  transaction: Transaction,
  lease: LayerLease,
  readMs: number,
): Promise<void> {
  // The mark phase locks the blob too, so it cannot overlook a new lease.
  if (!(await layerLeases.has(transaction, lease)))
    await transaction.lock([blobRecords.key(lease.digest)]);
  layerLeases.put(transaction, lease, { readMs });
}

export async function listLeasedLayers(store: Store, projectId: number): Promise<Set<Digest>> {
  const layers = new Set<Digest>();
  const paged = { limit: leasesPage };
  for await (const page of layerLeases.idPages(
    snapshotPerRead(store),
    layerLeases.range(),
    paged,
  )) {
    for (const lease of page) {
      if (lease.projectId === projectId) layers.add(lease.digest);
    }
  }
  return layers;
}

/** Ends the selected leases at once, for a purge. */
export async function revokeLeases(
  store: Store,
  isRevoked: (lease: LayerLease) => boolean,
  nowMs: number,
): Promise<Result<null, CommitFailure>> {
  for await (const page of scanPages(snapshotPerRead(store), layerLeases.range(), {
    limit: leasesPage,
  })) {
    const rows = page.filter(({ key }) => isRevoked(layerLeases.idOf(key)));
    if (rows.length === 0) continue;
    const ended = await runTransaction<null, never>(store, async (transaction) => {
      endLeases(transaction, rows, { atMs: nowMs, isUrgent: true });
      return ok(null);
    });
    if (!ended.ok) return ended;
  }
  return ok(null);
}

/** Ends the leases of the layers that are no longer read. The next call makes up for a failed commit. */
export async function expireLeases(clock: Clock, store: Store, signal: AbortSignal): Promise<void> {
  const paged = { limit: leasesPage, signal };
  for await (const page of scanPages(snapshotPerRead(store), layerLeases.range(), paged)) {
    const due: Entry[] = [];
    for (const row of page) {
      const { readMs, noticeMs } = recordIn(row.value);
      const ageMs = await readAge(clock, store, [noticeMs ?? readMs]);
      if (ageMs >= (noticeMs === undefined ? layerLeaseMs - leaseNoticeMs : leaseNoticeMs))
        due.push(row);
    }
    if (due.length === 0) continue;
    await runTransaction<null, never>(store, async (transaction) => {
      const current = await transaction.getMany(due.map(({ key }) => key));
      const ended: Entry[] = [];
      for (const [index, row] of due.entries()) {
        const value = current[index];
        if (!value || Buffer.compare(value, row.value) !== 0) continue;
        const { readMs, noticeMs } = recordIn(value);
        if (noticeMs !== undefined) ended.push(row);
        else
          layerLeases.put(transaction, layerLeases.idOf(row.key), {
            readMs,
            noticeMs: clock.now(),
          });
      }
      if (ended.length > 0) endLeases(transaction, ended, { atMs: clock.now(), isUrgent: false });
      return ok(null);
    });
  }
}

/** A damaged record counts as unused. */
function recordIn(value: Uint8Array): LeaseRecord {
  return readable(value, layerLeases.decode) ?? { readMs: 0 };
}

function endLeases(
  transaction: Transaction,
  rows: readonly Entry[],
  work: { readonly atMs: number; readonly isUrgent: boolean },
): void {
  for (const { key } of rows) transaction.delete(key);
  const digests = new Set(rows.map(({ key }) => layerLeases.idOf(key).digest));
  addWork(transaction, "freed", {
    ...work,
    items: [...digests].map((digest) => ({ kind: "blob", digest })),
  });
}
