// Whether a restore plan fits its project's quota. Only its result has to: a restore to a time first
// restores and then deletes, so in between the project may exceed its limit.

import { formatBytes } from "@sampan/env/parse";

export interface QuotaPlan {
  readonly hardBytes: number;
  readonly usedBytes: number;
  /** What the restored artifacts need beyond what the project has. */
  readonly addedBytes: number;
  /** What only the deleted artifacts need. */
  readonly freedBytes: number;
}

const usageAfter = (plan: QuotaPlan): number => plan.usedBytes + plan.addedBytes - plan.freedBytes;

/** As with a push, a plan that does not raise the usage fits even if the limit is below it. */
export function fitsQuota(plan: QuotaPlan): boolean {
  return usageAfter(plan) <= Math.max(plan.hardBytes, plan.usedBytes);
}

/** Returns by how much the restoring steps may exceed the limit. */
export function overdraftOf(plan: QuotaPlan): number {
  if (!fitsQuota(plan)) return 0;
  return Math.max(plan.freedBytes, plan.usedBytes + plan.addedBytes - plan.hardBytes);
}

export const overdraftWarning =
  "The project exceeds its storage quota, and refuses pushes. If the restore has ended, repeat it, " +
  "restore to the time before it, delete artifacts or raise the quota.";

export function quotaWarning(plan: QuotaPlan): string | null {
  const { hardBytes, usedBytes, addedBytes, freedBytes } = plan;
  if (addedBytes === 0 || usedBytes + addedBytes <= hardBytes) return null;
  const figures =
    `The restore adds ${formatBytes(addedBytes)} and frees ${formatBytes(freedBytes)}, so the project ` +
    `would use ${formatBytes(usageAfter(plan))} of its storage quota of ${formatBytes(hardBytes)}.`;
  return fitsQuota(plan)
    ? `${figures} It exceeds the quota, and refuses pushes, until the newer artifacts are deleted.`
    : `${figures} Raise the quota or delete artifacts first.`;
}
