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

import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import { type Reader, readKeysMax, type Store, type Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { decodeBlob } from "../../content/blobs/blob-records.ts";
import { decodeOutline } from "../../content/manifests/content-records.ts";
import { describeManifest } from "../../content/manifests/manifest-records.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { getGroups } from "../../meta/groups.ts";
import { blobKey, outlineKey, projectManifestsRange, readKey } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { readable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { projectKey } from "../projects/project-keys.store.ts";
import { isNamedIn } from "./quota-charge.store.ts";
import { quotaKey, usageCountKey, usageCountsRange, usageKey } from "./quota-keys.store.ts";
import { decodeQuota, encodeQuota, encodeUsage } from "./quota-records.store.ts";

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
  let after: Uint8Array | null = null;
  for (let left = manifestsMax; left > 0; left -= countPage) {
    const limit = Math.min(left, countPage);
    const links = await reader.scan(projectManifestsRange(project, after), { limit });
    const fresh: Digest[] = [];
    for (const { key, value } of links) {
      const digest = digestIn(key);
      if (!addNew(seen, digest)) continue;
      bytes += describeManifest(value).bytes;
      fresh.push(digest);
    }
    bytes += await newBlobBytes(reader, project, fresh, seenBlobs);
    if (links.length < limit) return { bytes, more: false };
    after = links.at(-1)?.key ?? null;
  }
  return { bytes, more: true };
}

function digestIn(manifestKey: Uint8Array): Digest {
  const segments = readKey(manifestKey);
  segments.text();
  return segments.digest();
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
  const outlines = await reader.getMany(manifests.map(outlineKey));
  const fresh: Digest[] = [];
  for (const value of outlines) {
    const { blobs = [], optionalBlobs = [] } = readable(value, decodeOutline) ?? {};
    for (const blob of blobs) if (addNew(seen, blob)) fresh.push(blob);
    for (const digest of optionalBlobs) {
      if (!addNew(seen, digest)) continue;
      if (await isNamedIn(reader, project, { kind: "blob", digest })) fresh.push(digest);
    }
  }
  let bytes = 0;
  for (let start = 0; start < fresh.length; start += readKeysMax) {
    const values = await reader.getMany(fresh.slice(start, start + readKeysMax).map(blobKey));
    for (const value of values) bytes += readable(value, decodeBlob)?.bytes ?? 0;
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
  const entries = await reader.scan(usageCountsRange(page.after), { limit: page.limit });
  const projects = entries.map(({ key }) => readKey(key).text() as ProjectName);
  const { quotas, usages } = await getGroups(reader, {
    quotas: projects.map(quotaKey),
    usages: projects.map(usageKey),
  });
  return entries.map(({ value }, index) => ({
    project: projects[index] as ProjectName,
    note: noteIn(value),
    isLimited: quotas[index] !== null,
    isFirst: quotas[index] === null && usages[index] === null,
  }));
}

/** Queues a count of the project's usage. */
export function noteCount(transaction: Transaction, project: ProjectName): void {
  transaction.put(usageCountKey(project), Buffer.from(String(transaction.startTs), "latin1"));
}

function noteIn(value: Uint8Array): string {
  return Buffer.from(value).toString("latin1");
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
      await transaction.lock([quotaKey(project)], { hot: attempt.isRetry });
      return ok(null);
    });
    if (!fenced.ok) return fenced;
  }
  const counted = await countNow(store, project);
  return runTransaction<null, never>(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock([quotaKey(project)], { hot: true });
    const keys = [usageCountKey(project), quotaKey(project), projectKey(project)];
    const [noted = null, value = null, owner = null] = await transaction.getMany(keys);
    if (noted === null) return ok(null);
    if (noteIn(noted) !== note) {
      // Show this count until the next one. Otherwise a project that keeps changing while it is
      // counted would never get one.
      const isShown = owner !== null && value === null && counted.changeBytes === null;
      if (isShown) transaction.put(usageKey(project), encodeUsage(counted.bytes));
      return ok(null);
    }
    transaction.delete(usageCountKey(project));
    // The project was deleted before the events of its last deletions were read.
    if (owner === null) return ok(null);
    const quota = value === null ? null : decodeQuota(value);
    // Setting or removing a limit, and creating a project, also write the count request's key.
    assert(
      (quota === null) === (counted.changeBytes === null),
      "a limit comes and goes with a note",
    );
    if (quota === null || counted.changeBytes === null) {
      transaction.put(usageKey(project), encodeUsage(counted.bytes));
    } else {
      const usedBytes = counted.bytes + quota.changeBytes - counted.changeBytes;
      transaction.put(quotaKey(project), encodeQuota({ ...quota, usedBytes, isEstimate: false }));
    }
    return ok(null);
  });
}

async function countNow(store: Store, project: ProjectName) {
  return withSnapshot(store, async (snapshot) => {
    const quota = await snapshot.get(quotaKey(project));
    const { bytes } = await countUsage(snapshot, project, Number.POSITIVE_INFINITY);
    return { bytes, changeBytes: quota === null ? null : decodeQuota(quota).changeBytes };
  });
}
