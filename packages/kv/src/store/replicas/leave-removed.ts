// Destroys stale peers. A peer that was removed while its store was offline receives no more Raft
// messages, nor does one whose region was merged away, so the store checks with PD.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { ClusterPlacement } from "../placement.ts";
import type { Replicas } from "./replicas.ts";

const intervalMs = 2_000;

/** Runs until the signal is aborted. A check that fails is retried. */
export async function leaveRemoved(
  env: Env,
  {
    placement,
    replicas,
  }: {
    readonly placement: Pick<ClusterPlacement, "region" | "regionBefore">;
    readonly replicas: Replicas;
  },
  signal: AbortSignal,
): Promise<void> {
  const run = async (): Promise<void> => {
    for (const id of replicas.unheardOf) {
      try {
        const region = await placement.region(id);
        if (region !== null) replicas.leaveIfRemoved(region);
        const endKey = region === null ? (replicas.regionOf(id)?.endKey ?? null) : null;
        const other = endKey === null ? null : await placement.regionBefore(endKey);
        if (other !== null) replicas.leaveIfMerged(id, other);
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        env.log.debug("the placement driver is not responding", { error: errorMessage(error) });
      }
    }
  };
  await runPeriodically(env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
}
