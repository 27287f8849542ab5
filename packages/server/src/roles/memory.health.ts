// Reports a memory budget that is too small for the registry's load. A short queue in a burst is normal.

import type { Env } from "@sampan/env";
import { type HealthCheck, roughDuration } from "@sampan/env/health";
import { memoryBudget } from "@sampan/env/memory";

const queuedMsMax = 5 * 60_000;
const refusalShownMs = 10 * 60_000;
const transfers = ["download", "upload", "part"] as const;
const remedy =
  "Raise the memory limit of the container or unit, lower `workers`, or add a registry. " +
  "With S3, also leave several GiB free in the temporary directory or the data directory.";

export const memoryBudgetSpent: HealthCheck<Pick<Env, "clock">> = {
  name: "memory-budget-spent",
  title: "Transfers wait for memory",
  severity: "warning",
  description: "Transfers have queued for memory for 5 minutes, or one was refused in the last 10.",
  remedy,
  isLocal: true,
  run({ clock }) {
    const budget = memoryBudget({ clock });
    const about = { object: "memory budget", remedy };
    const spent = `The memory budget of ${Math.round(budget.bytes / 2 ** 20)} MiB`;
    const queuedMs = Math.max(...transfers.map((use) => budget.usage(use).queuedMs));
    if (queuedMs >= queuedMsMax) {
      const message = `${spent} has been spent for ${roughDuration(queuedMs)}, so transfers wait.`;
      return [{ ...about, message, sinceMs: Math.round(clock.now() - queuedMs) }];
    }
    if (clock.monotonic() - budget.refusals.lastMs >= refusalShownMs) return [];
    return [{ ...about, message: `${spent} was spent, so transfers were refused with 503.` }];
  },
};
