// The health checks of BR's log backups and log restores, and of continuous backups. Each backup has at most
// one finding.

import { type Problem, roughDuration, shellWord } from "@sampan/env/health";
import { backupSilentMsMax } from "../core/backup-summary.ts";
import type { ClusterState, LogBackupState } from "./cluster-state.ts";
import { type ClusterCheck, command, stateCheck } from "./state-check.ts";

const lagMsMax = 10 * 60_000;
const failingLagMsMax = 60_000;
const emptyRestoreDays = 30;

type Condition = "broken" | "stopped" | "behind";

const behind = stateCheck(
  {
    name: "kv-log-backup-behind",
    page: "/admin/store/restore",
    title: "A log backup is behind",
    severity: "warning",
    description:
      "A log backup is over 10 minutes behind, or fails. It is an error if it fails and is a minute behind.",
    remedy: "Repair the destination, start stores that are down, and end long transactions.",
  },
  findIn("behind", (backup, state) => {
    const isLate = backup.lagMs > failingLagMsMax;
    const status = isLate
      ? `${roughDuration(backup.lagMs)} behind${detailsOf(backup)}`
      : `failing${errorOf(backup)}.`;
    const needs = backup.kind === "br" ? "TiDB and all stores are" : "all stores are";
    const steps =
      backup.error === null
        ? `Check that the destination accepts writes, ${needs} up, and no transaction stays open.`
        : "Correct the error; the backup retries by itself.";
    return {
      severity: backup.error !== null && isLate ? "error" : "warning",
      message: `${titleOf(backup)} is ${status}`,
      remedy: `${steps} ${ending(backup, state)}`,
    };
  }),
);

const stopped = stateCheck(
  {
    name: "kv-log-backup-stopped",
    page: "/admin/store/restore",
    title: "A log backup has stopped",
    severity: "error",
    description:
      "A log backup is paused, or has not run for 5 minutes. A pause without an error is a warning.",
    remedy: "Correct any error and resume the backup, or end it.",
  },
  findIn("stopped", (backup, state) => {
    const { error, isPaused } = backup;
    const run = error === null ? "Run" : "Correct the error, and run";
    return {
      severity: isPaused && error === null ? "warning" : "error",
      message: `${titleOf(backup)} is ${isPaused ? "paused" : "not running"}${detailsOf(backup)}`,
      remedy: `${run} ${commandsOf(backup, state).resume}. ${ending(backup, state)}`,
    };
  }),
);

const broken = stateCheck(
  {
    name: "kv-log-backup-broken",
    page: "/admin/store/restore",
    title: "GC has broken a log backup",
    severity: "error",
    description: "Garbage collection has passed a log backup's checkpoint.",
    remedy: "Start a new log with a full backup, or end the backup.",
  },
  findIn("broken", (backup, state) => {
    const { end, resume } = commandsOf(backup, state);
    const time = new Date(backup.checkpointMs).toISOString();
    return {
      message: `${titleOf(backup)} ends at ${time}, and garbage collection has passed it${errorOf(backup)}.`,
      remedy:
        backup.kind === "br"
          ? `Run ${end}, then \`br log start\` with a new destination, and \`br backup full\`.`
          : `Run ${resume}, which starts over with a full backup. ${ending(backup, state)}`,
    };
  }),
);

const emptyRestore = stateCheck(
  {
    name: "kv-log-restore-empty",
    title: "A log restore replayed nothing",
    severity: "error",
    description:
      "In the last 30 days, `br restore point` finished without sending the stores a log.",
    remedy:
      "Check the log with `sampan backup verify`. Restore again if files were missing, and mute the finding.",
  },
  (state) => {
    const restore = state.emptyLogRestore ?? null;
    if (restore === null || restore.agoMs > emptyRestoreDays * 86_400_000) return [];
    // Muting one restore must not hide the next.
    const object = new Date(restore.endedMs).toISOString();
    const message =
      "`br restore point` sent the stores no log, so the restore is incomplete if the log has lost its " +
      "folder v1/backupmeta. This also happens if the restored tables never changed, or if a resumed " +
      "restore had no files left.";
    const mute = `doctor mute kv-log-restore-empty ${object} --for ${emptyRestoreDays}d --reason verified`;
    const remedy =
      "Run `sampan backup verify` with the log's location. If files are missing, get them from a copy and " +
      `restore again. Then run ${command(state, mute)}.`;
    return [{ object, message, remedy, sinceMs: state.nowMs - restore.agoMs }];
  },
);

export const logBackupChecks: readonly ClusterCheck[] = [behind, stopped, broken, emptyRestore];

function findIn(
  condition: Condition,
  describe: (backup: LogBackupState, state: ClusterState) => Omit<Problem, "object">,
): (state: ClusterState) => Problem[] {
  return (state) =>
    (state.logBackups ?? [])
      .filter((backup) => conditionOf(backup) === condition)
      .map((backup) => ({
        object: backup.name,
        sinceMs: state.nowMs - backup.lagMs,
        ...describe(backup, state),
      }));
}

function conditionOf(backup: LogBackupState): Condition | null {
  const { error, isCollected, isPaused, kind, lagMs, silentMs } = backup;
  if (isCollected) return "broken";
  if (isPaused || (silentMs ?? 0) > backupSilentMsMax) return "stopped";
  // The log of a continuous backup stays current while its full backups fail.
  if (error !== null && (kind === "continuous" || lagMs > failingLagMsMax)) return "behind";
  return lagMs > lagMsMax ? "behind" : null;
}

function titleOf({ kind, name }: LogBackupState): string {
  return kind === "br" ? `BR's log backup task ${name}` : `The continuous backup to ${name}`;
}

function errorOf({ error }: LogBackupState): string {
  return error === null ? "" : ` (last error: ${error})`;
}

/** Ends the sentence, and adds how much time is left. */
function detailsOf(backup: LogBackupState): string {
  const { heldMs } = backup;
  if (heldMs === null) return `${errorOf(backup)}.`;
  const when = heldMs === 0 ? "at any time" : `in ${roughDuration(heldMs)}`;
  return `${errorOf(backup)}. Garbage collection may break its log ${when}.`;
}

function ending(backup: LogBackupState, state: ClusterState): string {
  return `If it is no longer wanted, run ${commandsOf(backup, state).end}.`;
}

function commandsOf({ kind, name }: LogBackupState, state: ClusterState) {
  const br = (verb: string) => command(state, `log ${verb} --task-name ${shellWord(name)}`, "br");
  const own = (flag: string) => command(state, `kv backup ${shellWord(name)} ${flag}`);
  return kind === "br"
    ? { resume: br("resume"), end: br("stop") }
    : { resume: `${own("--continuous")} with its other flags`, end: own("--end-continuous") };
}
