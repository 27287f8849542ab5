// Gives a server process its memory budget, and reports the budget's state as metrics.

import { memoryUses, setMemoryBudget } from "@sampan/env/memory";
import type { NodeEnv } from "@sampan/env/node";
import { limitBufferGarbage } from "./heap.ts";
import { planBudgetBytes } from "./memory.ts";

/** `processes` share the memory limit equally. The roles of one process share its budget. */
export function withMemoryBudget(env: NodeEnv, processes = 1): NodeEnv {
  const bytes = planBudgetBytes(processes);
  const budget = setMemoryBudget(env, bytes, processes);
  if (budget.isSmall) limitBufferGarbage(budget);
  const size = env.metrics.gauge("sampan_memory_budget_bytes", {
    help: "Memory that the process may use for transfers, scans and conversions.",
  });
  const used = env.metrics.gauge("sampan_memory_budget_used_bytes", {
    help: "Memory that is taken from the budget.",
    labels: ["use"],
  });
  const waiting = env.metrics.gauge("sampan_memory_budget_waiting", {
    help: "Requests and jobs that wait for memory.",
    labels: ["use"],
  });
  const refusals = env.metrics.counter("sampan_memory_budget_refusals_total", {
    help: "Requests that got 503 because the memory budget was spent.",
  });
  size.set(bytes);
  let reportedRefusals = 0;
  return {
    ...env,
    // The budget changes with every buffer, so it is read only for a scrape.
    renderMetrics() {
      for (const use of [...memoryUses, "optional"] as const) {
        used.set(budget.usage(use).bytes, { use });
      }
      for (const use of memoryUses) waiting.set(budget.usage(use).waiting, { use });
      refusals.add(budget.refusals.count - reportedRefusals);
      reportedRefusals = budget.refusals.count;
      return env.renderMetrics();
    },
  };
}
