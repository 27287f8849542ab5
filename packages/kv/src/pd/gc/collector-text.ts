// Describes the state of garbage collection, for `sampan kv status`, `sampan kv gc` and health findings.

import {
  clientServicePrefix,
  collectorLifeTimeMs,
  type GcPause,
  type GcStatus,
} from "../../core/collection.ts";
import { formatDuration } from "../settings/settings-table.ts";

export interface GcFacts {
  readonly isTidbRunning: boolean;
  /** The rest of the first period. */
  readonly waitMs: number;
}

const takeOver = "if it is gone for good, run `sampan kv gc --take-over`";

export function describeGc(status: Omit<GcStatus, "summary">, facts: GcFacts): string {
  const { holders, lifeTimeMs, pause } = status;
  return [
    pause === null
      ? `PD keeps old versions for ${inMinutes(lifeTimeMs ?? 0)}`
      : describePause(pause, facts),
    ...holders.slice(0, 3).map(describeHolder),
  ].join("; ");
}

export function describePause(pause: GcPause, { isTidbRunning, waitMs }: GcFacts): string {
  const texts: Record<GcPause, string> = {
    tidb: isTidbRunning
      ? "TiDB manages GC, by tidb_gc_life_time and tidb_gc_enable"
      : `TiDB manages GC, but none is running; ${takeOver}`,
    "other-program": `another program, such as JuiceFS, manages GC; ${takeOver}`,
    off: "PD's --gc-life-time is off, so only `sampan kv gc --keep DURATION` collects",
    restore: "PD waits for a restore to finish",
    upgrade: "PD waits until every store and PD member is upgraded; see `sampan kv cluster status`",
    clock: "PD waits because its clock has leapt; correct the clock, or wait for a day",
    "first-period":
      `PD starts to collect in ${inMinutes(waitMs)}, one GC life time after the cluster was created, ` +
      "upgraded, restored or taken over; `sampan kv gc --keep DURATION` does not wait",
  };
  return texts[pause];
}

export function describeHolder(id: string): string {
  return `${kindOfHolder(id)} holds the safe point back (${id})`;
}

function kindOfHolder(id: string): string {
  if (id.startsWith(clientServicePrefix)) return "a client's transaction, snapshot or watch";
  if (/^(sampan-backup-|sampan-snapshot-|br-)/.test(id)) return "a backup";
  return collectorLifeTimeMs(id) === null ? "a service" : "a registry";
}

function inMinutes(ms: number): string {
  return formatDuration(Math.ceil(ms / 60_000) * 60_000).replace(/(?<=h)0m0s$|0s$/, "");
}
