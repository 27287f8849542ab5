// Checks for uploads that did not fit. A large one fails long before the disk counts as full.

import type { Env } from "@sampan/env";
import type { HealthCheck } from "@sampan/env/health";
import { formatBytes } from "@sampan/env/parse";
import type { DiskGuard } from "./disk-guard.ts";

const shownMs = 24 * 3_600_000;

export const uploadRefused: HealthCheck<{ readonly env: Env; readonly guard: DiskGuard }> = {
  name: "upload-refused",
  title: "An upload did not fit on the disk",
  severity: "warning",
  description: "An upload was refused in the last 24 hours, and the disk still has no room for it.",
  remedy: "Enlarge the disk, or run `sampan trash purge PROJECT`. Then push again.",
  isLocal: true,
  async run({ env, guard }) {
    const refusal = await guard.lastRefusal();
    if (refusal === null || Math.abs(env.clock.now() - refusal.atMs) >= shownMs) return [];
    const message = `An upload of at least ${formatBytes(refusal.bytes)} did not fit on the disk.`;
    const remedy = `${uploadRefused.remedy} \`sampan trash status\` shows what the recycle bin holds.`;
    return [{ object: "blob store", message, remedy, sinceMs: refusal.atMs, page: "/admin/trash" }];
  },
};
