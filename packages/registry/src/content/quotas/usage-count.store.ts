// Counts a project's usage from its manifests. A project without a limit has no running total, so
// the API shows the last count, and each change queues another (usage-changes.store.ts).
//
// When a first limit is set, pushes in progress may not have seen it and charge nothing. The usage
// therefore starts as an estimate, which these steps make exact while pushes continue:
//
//   1. The caller waits until every transaction that read before the limit was set has ended.
//   2. Rewrite the quota record unchanged, so that a charge or refund that read it earlier retries.
//   3. Take a snapshot and count what is referenced in it, however long that takes.
//   4. The usage is that count plus the change of the record's running sum since the snapshot.

import { assert, ok, type Result } from "@sampan/env";
import { type Reader, readKeysMax, type Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type CommitFailure,
  inProject,
  type ProjectName,
  projectRecords,
  readBatch,
  runTransaction,
  underAfter,
  withSnapshot,
} from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { describedManifests, manifestLinks } from "../manifests/manifest-records.ts";
import { isNamedIn } from "./quota-charge.store.ts";
import { quotaRecords, usageCounts, usageRecords } from "./tables.store.ts";

/** Manifests that are read at once. */
const countPage = 256;

export interface UsageCount {
  readonly bytes: number;
  /** True if not all manifests were counted, so `bytes` is a lower bound. */
  readonly more: boolean;
}

/**
 * Sums the distinct blobs and manifests of a project, over its first `manifestsMax` manifest links.
 */
export async function countUsage(
  reader: Reader,
  project: ProjectName,
  manifestsMax: number,
): Promise<UsageCount> {
  // The only memory that grows with the project's size: about 100 bytes per blob during the count.
  const seen = new Set<Digest>();
  const seenBlobs = new Set<Digest>();
  let bytes = 0;
  let range = inProject(manifestLinks, project);
  for (let left = manifestsMax; left > 0; left -= countPage) {
    const limit = Math.min(left, countPage);
    const links = await describedManifests.scan(reader, range, { limit });
    const fresh: Digest[] = [];
    for (const { id, value } of links) {
      if (!addNew(seen, id.digest)) continue;
      bytes += value.bytes;
      fresh.push(id.digest);
    }
    bytes += await newBlobBytes(reader, project, fresh, seenBlobs);
    const last = links[limit - 1];
    if (last === undefined) return { bytes, more: false };
    range = inProject(manifestLinks, project, last.id);
  }
  return { bytes, more: true };
}

function addNew(seen: Set<Digest>, digest: Digest): boolean {
  const before = seen.size;
  seen.add(digest);
  return seen.size > before;
}

/** Returns the total size of the manifests' blobs that are not in `seen`, and adds them to it. */
async function newBlobBytes(
  reader: Reader,
  project: ProjectName,
  manifests: readonly Digest[],
  seen: Set<Digest>,
): Promise<number> {
  const outlines = await manifestOutlines.readable.getMany(reader, manifests);
  const fresh: Digest[] = [];
  for (const outline of outlines) {
    const { blobs = [], optionalBlobs = [] } = outline ?? {};
    for (const blob of blobs) if (addNew(seen, blob)) fresh.push(blob);
    for (const digest of optionalBlobs) {
      if (!addNew(seen, digest)) continue;
      if (await isNamedIn(reader, project, { kind: "blob", digest })) fresh.push(digest);
    }
  }
  let bytes = 0;
  for (let start = 0; start < fresh.length; start += readKeysMax) {
    const page = fresh.slice(start, start + readKeysMax);
    for (const blob of await blobRecords.readable.getMany(reader, page)) bytes += blob?.bytes ?? 0;
  }
  return bytes;
}

export interface DueCount {
  readonly project: ProjectName;
  /** Distinguishes this count request from a later one for the same project. */
  readonly note: string;
  /** The project has a limit, so the caller must wait before `storeCount`. */
  readonly isLimited: boolean;
}

export interface ListedCount extends DueCount {
  /** The project has no limit and no earlier count, so lists show no usage for it. */
  readonly isFirst: boolean;
}

/** Lists the projects whose usage is to be counted, in lexical order after `after`. */
export async function listDueCounts(
  reader: Reader,
  page: { readonly after: string | null; readonly limit: number },
): Promise<ListedCount[]> {
  const range = underAfter(usageCounts.prefix, page.after);
  const rows = await usageCounts.scan(reader, range, { limit: page.limit });
  const projects = rows.map(({ id }) => id);
  const [hasQuota, hasUsage] = await readBatch(reader, [
    projects.map(quotaRecords.presence),
    projects.map(usageRecords.presence),
  ]);
  return rows.map(({ id: project, value: note }, index) => ({
    project,
    note,
    isLimited: hasQuota[index] === true,
    isFirst: !hasQuota[index] && !hasUsage[index],
  }));
}

/**
 * Counts the project's usage, stores it and removes the count request, unless a newer request has
 * replaced it. If there is a limit, the caller must have first seen the request longer ago than any
 * transaction lasts. Two processes may safely run this concurrently.
 */
export async function storeCount(
  store: Store,
  { project, note, isLimited }: DueCount,
): Promise<Result<null, CommitFailure>> {
  if (isLimited) {
    const fenced = await runTransaction<null, never>(store, async (transaction, attempt) => {
      await transaction.lock([quotaRecords.key(project)], { hot: attempt.isRetry });
      return ok(null);
    });
    if (!fenced.ok) return fenced;
  }
  const counted = await countNow(store, project);
  return runTransaction<null, never>(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock([quotaRecords.key(project)], { hot: true });
    const keys = [usageCounts.key(project), quotaRecords.key(project), projectRecords.key(project)];
    const [noted = null, value = null, owner = null] = await transaction.getMany(keys);
    if (noted === null) return ok(null);
    if (usageCounts.decode(noted) !== note) {
      // Show this count until the next one. Otherwise a project that keeps changing while it is
      // counted would never get one.
      const isShown = owner !== null && value === null && counted.changeBytes === null;
      if (isShown) usageRecords.put(transaction, project, counted.bytes);
      return ok(null);
    }
    usageCounts.delete(transaction, project);
    // The project was deleted before the events of its last deletions were read.
    if (owner === null) return ok(null);
    const quota = value === null ? null : quotaRecords.decode(value);
    // Setting or removing a limit, and creating a project, also write the count request's key.
    assert(
      (quota === null) === (counted.changeBytes === null),
      "a limit comes and goes with a note",
    );
    if (quota === null || counted.changeBytes === null) {
      usageRecords.put(transaction, project, counted.bytes);
    } else {
      const usedBytes = counted.bytes + quota.changeBytes - counted.changeBytes;
      quotaRecords.put(transaction, project, { ...quota, usedBytes, isEstimate: false });
    }
    return ok(null);
  });
}

async function countNow(store: Store, project: ProjectName) {
  return withSnapshot(store, async (snapshot) => {
    const quota = await quotaRecords.get(snapshot, project);
    const { bytes } = await countUsage(snapshot, project, Number.POSITIVE_INFINITY);
    return { bytes, changeBytes: quota?.changeBytes ?? null };
  });
}
