// A timeout for calls to a server that has stopped responding.

import type { Clock } from "@sampan/env";

/** Calls `run` with a signal that is aborted after `ms` or when `outer` is. */
export async function withTimeLimit<Value>(
  clock: Clock,
  { ms, outer }: { readonly ms: number; readonly outer: AbortSignal | undefined },
  run: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const limit = new AbortController();
  const abort = () => limit.abort(outer?.reason);
  if (outer?.aborted) abort();
  outer?.addEventListener("abort", abort);
  const timer = clock.timer(ms, abort);
  try {
    return await run(limit.signal);
  } finally {
    timer.cancel();
    outer?.removeEventListener("abort", abort);
  }
}
