// Adds up the histories of several supernodes.

import type { Result } from "@sampan/env";
import type { ApiHistory, ApiHistorySeries } from "../../base/index.ts";

export interface RemoteHistory {
  readonly url: string;
  readonly result: Result<ApiHistory, string>;
}

/** A history that starts further from the registry's, beyond one step, has a wrong clock. */
const skewMsMax = 60_000;

/** `local` gives the steps of the result, even if it has no series. `length` is their number. */
export function sumHistories(
  local: ApiHistory,
  remotes: readonly RemoteHistory[],
  length: number,
): ApiHistory {
  const stepMs = local.step_seconds * 1000;
  const sums = new Map(local.series.map((series) => [series.name, series]));
  const missing: { url: string; error: string }[] = [];
  for (const { url, result: history } of remotes) {
    if (!history.ok) {
      missing.push({ url, error: history.error });
      continue;
    }
    const aheadMs = Date.parse(history.value.start_time) - Date.parse(local.start_time);
    if (!(Math.abs(aheadMs) <= stepMs + skewMsMax)) {
      missing.push({ url, error: "its clock differs from the registry's by more than a minute" });
      continue;
    }
    const shift = Math.round(aheadMs / stepMs);
    for (const { name, unit, values } of history.value.series) {
      const known = sums.get(name)?.values ?? [];
      const sum = Array.from({ length }, (_, at) => combine(unit, known[at], values[at - shift]));
      sums.set(name, { name, unit, values: sum });
    }
  }
  return { ...local, series: [...sums.values()], ...(missing.length > 0 && { missing }) };
}

type Value = number | null | undefined;

/** An agent connects to several supernodes, so counts of nodes do not add up. */
function combine(unit: ApiHistorySeries["unit"], a: Value, b: Value): number | null {
  if (a == null || b == null) return a ?? b ?? null;
  return unit === "count" ? Math.max(a, b) : a + b;
}
