// What a restore, PD and the stores agree on: how the restore's requests are recognized, and how an
// unfinished restore is marked. The mark is a GC barrier in PD that never expires. Unlike a key, it
// does not depend on the API version, and it cannot collide with the restored data.

/** The `request_source` in the context of a restore's requests. */
export const restoreSource = "sampan-restore";

/** How a store's error for a client of a partly restored cluster begins. */
export const unfinishedRestoreMessage = "the cluster does not serve while a restore is unfinished";

/** The key that a client reads to detect API V2: the raw prefix of the keyspace DEFAULT. */
export const apiVersionProbeKey = Buffer.from("r\0\0\0");

export interface RestoreMark {
  readonly backupId: string;
  /** This many of the backup's records, counted from the first, have been written. */
  readonly records: number;
}

export function barrierIdOf({ backupId, records }: RestoreMark): string {
  return `sampan-restore:${backupId}:${records}`;
}

/** Returns the most advanced mark first. A restore sets its next mark before it deletes the last. */
export function restoreMarksOf(barrierIds: readonly string[]): RestoreMark[] {
  const marks = barrierIds.flatMap((id) => {
    const [, backupId, records] = /^sampan-restore:([\w-]+):(\d+)$/.exec(id) ?? [];
    return backupId === undefined ? [] : [{ backupId, records: Number(records) }];
  });
  return marks.sort((a, b) => b.records - a.records);
}
