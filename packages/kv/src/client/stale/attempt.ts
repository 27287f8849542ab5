// A request whose failure only means that something else is tried.

import type { Clock } from "@sampan/env";
import { withTimeLimit } from "../../rpc/time-limit.ts";

/**
 * Returns null if `run` fails, takes longer than `ms` or `outer` is aborted. It returns on time even
 * if `run` ignores the signal.
 */
export async function attempt<Value>(
  clock: Clock,
  limit: { readonly ms: number; readonly outer: AbortSignal | undefined },
  run: (signal: AbortSignal) => Promise<Value>,
): Promise<Value | null> {
  if (limit.outer?.aborted) return null;
  const runInTime = (signal: AbortSignal) =>
    new Promise<Value | null>((resolve, reject) => {
      signal.addEventListener("abort", () => resolve(null));
      run(signal).then(resolve, reject);
    });
  return await withTimeLimit(clock, limit, runInTime).catch(() => null);
}
