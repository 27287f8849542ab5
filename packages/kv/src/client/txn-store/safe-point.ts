// Reads the cluster's safe point from PD. Versions below it may have been garbage-collected.

import type { Env } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { Placement } from "../routing/placement.ts";
import { statusOf, unimplemented } from "../transport.ts";

/** The null keyspace, whose safe point applies to all keyspaces without one of their own. */
export const wholeCluster = { keyspaceId: 0xffff_ffff };

export interface SafePointDeps {
  readonly placement: Placement;
  readonly retryTimeoutMs: number;
}

/** Returns the safe point. A read below it may miss versions. */
export async function readSafePoint(
  env: Env,
  { placement, retryTimeoutMs }: SafePointDeps,
): Promise<Timestamp> {
  const backoffer = new Backoffer(env, { forMs: retryTimeoutMs });
  try {
    const { gcState } = await placement.ask(backoffer, ({ pd, header }, signal) =>
      pd.GetGCState({ header, keyspaceScope: wholeCluster, excludeGcBarriers: true }, { signal }),
    );
    return gcState?.txnSafePoint ?? 0n;
  } catch (error) {
    if (statusOf(error) !== unimplemented) throw error;
    // Before PD 9.
    const { safePoint } = await placement.ask(backoffer, ({ pd, header }, signal) =>
      pd.GetGCSafePoint({ header }, { signal }),
    );
    return safePoint;
  }
}
