// Finds out when a restarted store has caught up. Until then its replicas do not help their regions
// to commit, so restarting another store would stall them.

import { type Env, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Region } from "../../core/index.ts";
import type { Replicas } from "./replicas.ts";

/** Each check wakes a hibernating region on all its stores. */
const checksAtOnceMax = 256;
const retryMs = 200;

/**
 * Resolves once every region on the store has applied what its leader had committed at some time
 * after this call, or when the signal is aborted. A region without a quorum delays it.
 */
export async function untilCaughtUp(
  { clock }: Env,
  replicas: Replicas,
  signal: AbortSignal,
): Promise<void> {
  const lagging = [...replicas.held.all];
  const check = async (region: Region): Promise<boolean> => {
    try {
      if (replicas.held.byId(region.id) !== null) await replicas.read(region);
      return true;
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      lagging.push(region);
      return false;
    }
  };
  while (lagging.length > 0 && !signal.aborted) {
    const passed = await Promise.all(lagging.splice(0, checksAtOnceMax).map(check));
    if (passed.includes(false)) await sleepUnlessAborted(clock, retryMs, signal);
  }
}
