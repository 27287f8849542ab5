// Reads the marks of an unfinished restore from PD.

import type { Env } from "@sampan/env";
import { type RestoreMark, restoreMarksOf } from "../core/index.ts";
import { Backoffer } from "./routing/backoffer.ts";
import { statusOf, unimplemented } from "./transport.ts";
import { type SafePointDeps, wholeCluster } from "./txn-store/safe-point.ts";

/** Returns the most advanced mark first. */
export async function readRestoreMarks(
  env: Env,
  { placement, retryTimeoutMs }: SafePointDeps,
): Promise<RestoreMark[]> {
  try {
    const { gcState } = await placement.ask(
      new Backoffer(env, { forMs: retryTimeoutMs }),
      ({ pd, header }, signal) =>
        pd.GetGCState({ header, keyspaceScope: wholeCluster }, { signal }),
    );
    return restoreMarksOf((gcState?.gcBarriers ?? []).map(({ barrierId }) => barrierId));
  } catch (error) {
    // Before version 9, PD has no barriers.
    if (statusOf(error) === unimplemented) return [];
    throw error;
  }
}
