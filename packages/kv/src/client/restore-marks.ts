// An unfinished restore is marked by a GC barrier in PD that never expires. Unlike a key, it does
// not depend on the API version, and it cannot collide with the restored data.

import type { Env } from "@sampan/env";
import { Backoffer } from "./routing/backoffer.ts";
import { statusOf, unimplemented } from "./transport.ts";
import { type SafePointDeps, wholeCluster } from "./txn-store/safe-point.ts";

export interface RestoreMark {
  readonly backupId: string;
  /** This many of the backup's records, counted from the first, have been written. */
  readonly records: number;
}

export function barrierIdOf({ backupId, records }: RestoreMark): string {
  return `sampan-restore:${backupId}:${records}`;
}

/** Returns the most advanced mark first. A restore sets its next mark before it deletes the last. */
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
    const marks = (gcState?.gcBarriers ?? []).flatMap(({ barrierId }) => {
      const [, backupId, records] = /^sampan-restore:([\w-]+):(\d+)$/.exec(barrierId) ?? [];
      return backupId === undefined ? [] : [{ backupId, records: Number(records) }];
    });
    return marks.sort((a, b) => b.records - a.records);
  } catch (error) {
    // Before version 9, PD has no barriers.
    if (statusOf(error) === unimplemented) return [];
    throw error;
  }
}
