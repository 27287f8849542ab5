// Sets and removes storage limits, and reads quotas for display.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  createOutbox,
  getGroups,
  inProject,
  type ProjectName,
  projectOf,
  projectRecords,
  runTransaction,
} from "../../base/index.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { unlimitedBytes } from "./quota.core.ts";
import { bytesIn } from "./quota-reservations.store.ts";
import {
  newQuota,
  noteCount,
  type QuotaRecord,
  quotaRecords,
  reservedTotals,
  uploadGrants,
  usageCounts,
  usageRecords,
} from "./tables.store.ts";
import { countUsage } from "./usage-count.store.ts";

export interface QuotaSetting {
  readonly project: ProjectName;
  /** Bytes, or `unlimitedBytes`. The caller validates it with `storageLimitProblem`. */
  readonly hardBytes: number;
  /** The best known usage. A first limit uses it until the project is counted. */
  readonly estimateBytes: number;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

/**
 * Sets, changes or removes the limit. A first limit applies immediately, except to pushes in
 * progress that have not seen it. The usage is then an estimate until the count that is queued here
 * has run (usage-count.store.ts).
 */
export function setQuota(
  store: Store,
  setting: QuotaSetting,
): Promise<Result<null, { readonly code: "project-unknown" } | CommitFailure>> {
  const { project, hardBytes, actor, nowMs } = setting;
  return runTransaction(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock([quotaRecords.key(project)], { hot: true });
    const keys = [projectRecords.key(project), quotaRecords.key(project)];
    const [owner = null, value = null] = await transaction.getMany(keys);
    if (owner === null) return err({ code: "project-unknown" as const });
    const before = value === null ? null : quotaRecords.decode(value);
    if ((before?.hardBytes ?? unlimitedBytes) === hardBytes) return ok(null);
    // Conflicts with a concurrent deletion of the project.
    await transaction.lock([projectRecords.key(project)]);
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "managed", resource: "quota", operation: "update", name: project, project });
    if (hardBytes === unlimitedBytes) {
      if (before !== null) endQuota(transaction, project, before);
    } else if (before === null) {
      const usedBytes = setting.estimateBytes;
      quotaRecords.put(transaction, project, {
        ...newQuota(hardBytes, nowMs),
        usedBytes,
        isEstimate: true,
      });
      usageRecords.delete(transaction, project);
      noteCount(transaction, project);
    } else {
      // Reset the flags, so that pushes emit the quota events again for the new limit.
      const told = { warned: false, refused: false };
      quotaRecords.put(transaction, project, { ...before, ...told, hardBytes, updatedMs: nowMs });
    }
    return ok(null);
  });
}

function endQuota(transaction: Transaction, project: ProjectName, last: QuotaRecord): void {
  quotaRecords.delete(transaction, project);
  uploadGrants.delete(transaction, project);
  usageRecords.put(transaction, project, last.usedBytes);
  noteCount(transaction, project);
}

/** Call in the transaction that creates the project. It is empty, so its usage is exact. */
export function addQuota(
  transaction: Transaction,
  project: ProjectName,
  { hardBytes, nowMs }: { readonly hardBytes: number; readonly nowMs: number },
): void {
  // A count may have been queued for a deleted project of the same name.
  usageCounts.delete(transaction, project);
  if (hardBytes !== unlimitedBytes)
    quotaRecords.put(transaction, project, newQuota(hardBytes, nowMs));
}

/** A quota as the API shows it. */
export interface ShownQuota {
  /** `unlimitedBytes` if there is no limit. */
  readonly hardBytes: number;
  /** With a limit, this includes uploaded blobs that no manifest references yet. */
  readonly usedBytes: number;
  /** When the quota record last changed; null if there is no limit. */
  readonly updatedMs: number | null;
}

/**
 * One batched read. Without a limit, the usage is the last count, which lags by a second or more.
 */
export async function readQuotas(
  reader: Reader,
  projects: readonly ProjectName[],
): Promise<ShownQuota[]> {
  const { quotas, reserved, usages } = await getGroups(reader, {
    quotas: projects.map(quotaRecords.key),
    reserved: projects.map(reservedTotals.key),
    usages: projects.map(usageRecords.key),
  });
  return projects.map((_, index) => {
    const quota = quotas[index] ?? null;
    if (quota !== null) {
      const record = quotaRecords.decode(quota);
      return { ...record, usedBytes: record.usedBytes + bytesIn(reserved[index]) };
    }
    return { ...noLimit, usedBytes: bytesIn(usages[index]) };
  });
}

const noLimit = { hardBytes: unlimitedBytes, updatedMs: null } as const;

/**
 * Manifests counted during a request. The larger limit, some milliseconds, applies if no count
 * exists.
 */
const freshManifestsMax = 32;
const firstManifestsMax = 256;

/**
 * Reads one project's quota. Without a limit, the usage is counted now unless the project is large.
 */
export async function readQuota(reader: Reader, project: ProjectName): Promise<ShownQuota> {
  const [quota = { ...noLimit, usedBytes: 0 }] = await readQuotas(reader, [project]);
  if (quota.hardBytes !== unlimitedBytes) return quota;
  const isKnown = quota.usedBytes > 0;
  if (isKnown && (await hasMoreThan(reader, project, freshManifestsMax))) return quota;
  const { bytes } = await countUsage(reader, project, firstManifestsMax);
  return { ...quota, usedBytes: bytes };
}

async function hasMoreThan(reader: Reader, project: ProjectName, count: number): Promise<boolean> {
  const manifests = inProject(manifestLinks, project);
  const entries = await reader.scan(manifests, { limit: count + 1, keysOnly: true });
  return entries.length > count;
}

/**
 * Emits `quota.exceeded` once. It needs its own transaction, because the rejected one writes
 * nothing. If the commit fails, the next rejection emits the event.
 */
export async function noteRefusal(
  store: Store,
  what: { readonly repository: RepositoryName; readonly actor: string; readonly nowMs: number },
): Promise<void> {
  const { repository, actor, nowMs } = what;
  const project = projectOf(repository);
  if (project === null) return;
  await runTransaction(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock([quotaRecords.key(project)], { hot: true });
    const quota = await quotaRecords.get(transaction, project);
    if (quota === null || quota.refused) return ok(null);
    quotaRecords.put(transaction, project, { ...quota, refused: true });
    const { usedBytes, hardBytes } = quota;
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "quota.exceeded", project, usedBytes, hardBytes, repository });
    return ok(null);
  });
}
