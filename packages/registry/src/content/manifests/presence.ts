// When a repository had a manifest, by this registry's clock. The push time does not show that, because
// replication, an import and a restore carry it in.

import type { ManifestRecord } from "./manifest-records.ts";

type Times = Pick<ManifestRecord, "pushedMs" | "presence">;

/** Four absences, which keeps the manifest link small. */
const timesMax = 9;

/** Returns the time of the arrival, followed by those of each deletion and of its restore. */
export function presenceOf({ pushedMs, presence }: Times): readonly number[] {
  return presence ?? [pushedMs];
}

export function lastArrivalMs(record: Times): number {
  return presenceOf(record).at(-1) ?? record.pushedMs;
}

export function wasPresentAt(record: Times, atMs: number): boolean {
  return presenceOf(record).filter((timeMs) => timeMs <= atMs).length % 2 === 1;
}

/** The oldest absence is dropped at the limit, so the manifest then counts as present during it. */
export function presenceAfterRestore(
  record: Times,
  { deletedMs, restoredMs }: { readonly deletedMs: number; readonly restoredMs: number },
): number[] {
  const times = [...presenceOf(record), deletedMs, restoredMs];
  return times.length > timesMax ? times.toSpliced(1, 2) : times;
}
