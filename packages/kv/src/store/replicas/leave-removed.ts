// Destroys stale peers. A peer that was removed while its store was offline receives no more Raft
// messages, nor does one whose region was merged away, so the store checks with PD.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { type RegionId, Sweep } from "../../core/index.ts";
import type { ClusterPlacement } from "../placement.ts";
import type { Replicas } from "./replicas.ts";

const intervalMs = 2_000;
/** Longer than most elections. */
const unheardMs = 3_000;
/** A hibernating peer expects no messages, so it cannot tell that it has missed its removal. */
const hibernatingIntervalMs = 60_000;
const hibernatingChecksMax = 64;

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
  const check = async (suspects: readonly { readonly id: RegionId }[]): Promise<void> => {
    for (const { id } of suspects) {
      if (signal.aborted) return;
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
  const checkUnheard = (): Promise<void> => {
    const { sources } = replicas;
    const since = env.clock.monotonic() - unheardMs;
    const unheard = [...replicas.awake.groups].filter(({ hibernation, node }) => {
      return hibernation.unheardSinceMs < since && node.status.role !== "leader";
    });
    // A frozen region that no local target waits for may have been merged without this store.
    return check([...unheard, ...sources.frozen.filter((source) => !sources.isPinned(source))]);
  };
  const sweep = new Sweep(() => replicas.held.values());
  const checkHibernating = () =>
    check(sweep.take(hibernatingChecksMax).filter(({ id }) => replicas.group(id)?.isHibernating));
  const every = (ms: number, run: () => Promise<void>) =>
    runPeriodically(env.clock, { intervalMs: ms, delayMs: ms, run }, signal);
  await Promise.all([
    every(intervalMs, checkUnheard),
    every(hibernatingIntervalMs, checkHibernating),
  ]);
}
