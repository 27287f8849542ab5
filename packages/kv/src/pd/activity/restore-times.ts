// The times that the cluster's backups can restore, from the summaries that they leave in PD and the
// checkpoints of their logs.

import {
  backupSilentMsMax,
  decodeSummary,
  summariesMax,
  summaryPrefix,
} from "../../core/backup-summary.ts";
import type {
  BackupLog,
  RestorableBackup,
  RestoreTimesReply,
} from "../../health/activity-replies.ts";
import type { LogBackupState } from "../../health/cluster-state.ts";
import { type LogBackupDeps, logBackupStates } from "../health/log-backups.ts";

const timeOf = (ms: number): string => new Date(ms).toISOString();

export function readRestoreTimes(deps: LogBackupDeps): RestoreTimesReply {
  const logs = new Set(logBackupStates(deps));
  const records = deps.etcdKeys.list(summaryPrefix).slice(0, summariesMax);
  const summaries = records.flatMap(({ value }) => decodeSummary(value) ?? []);
  const listed = summaries.map((summary): RestorableBackup => {
    const { destination, fullBackupsMs, isGrowing, listedMs, ranges } = summary;
    const log = [...logs].find(({ kind, name }) => kind === "continuous" && name === destination);
    if (log !== undefined) logs.delete(log);
    const grownMs = (isGrowing && log?.checkpointMs) || 0;
    return {
      kind: "sampan",
      name: destination,
      ranges: ranges.map(([fromMs, toMs], at) => ({
        from: timeOf(fromMs),
        to: timeOf(at === ranges.length - 1 ? Math.max(toMs, grownMs) : toMs),
      })),
      full_backups: fullBackupsMs.map(timeOf),
      listed_time: timeOf(listedMs),
      ...(log !== undefined && { log: describeLog(log) }),
    };
  });
  const others = [...logs].map((log): RestorableBackup => {
    const { checkpointMs, kind, name, startMs = checkpointMs } = log;
    const ranges =
      startMs < checkpointMs ? [{ from: timeOf(startMs), to: timeOf(checkpointMs) }] : [];
    return {
      kind: kind === "br" ? "br" : "sampan",
      name,
      ranges,
      full_backups: [],
      log: describeLog(log),
    };
  });
  return { backups: [...listed, ...others] };
}

function describeLog(log: LogBackupState): BackupLog {
  return {
    state: stateOf(log),
    checkpoint_time: timeOf(log.checkpointMs),
    lag_seconds: Math.round(log.lagMs / 1_000),
    ...(log.error !== null && { error: log.error }),
  };
}

function stateOf({ error, isCollected, isPaused, silentMs }: LogBackupState): BackupLog["state"] {
  if (isCollected) return "broken";
  if ((silentMs ?? 0) > backupSilentMsMax) return "stopped";
  if (error !== null) return "failing";
  return isPaused ? "paused" : "running";
}
