// Checks that backups succeed, and that there is a recent one.

import type { Clock } from "@sampan/env";
import {
  countOf,
  type HealthCheck,
  type Problem,
  roughDuration,
  shellWord,
} from "@sampan/env/health";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type ApiBackupSchedule,
  masterKeysOf,
  projectOf,
  projectRecords,
  withSnapshot,
} from "../../base/index.ts";
import { listRepositories } from "../../content/index.ts";
import type { BackupDeps } from "./reading.ts";
import { listBackupSchedules } from "./schedule.store.ts";
import { readManualBackups } from "./status.store.ts";

const dayMs = 86_400_000;
/** A weekly backup has a day to finish. */
const ageMsMax = 8 * dayMs;
const failuresForError = 3;
const sampledRepositories = 64;
const page = "/admin/backups";
const keyRemedy = "Put the key back as a later line of the file, or make a new backup.";

type Deps = Pick<BackupDeps, "store" | "host"> & { readonly clock: Clock };

export const backupChecks: readonly HealthCheck<Deps>[] = [
  {
    name: "backup-age",
    title: "No recent backup",
    severity: "warning",
    description:
      "The last good backup is over 8 days old and not on schedule, or content of that age has had none.",
    remedy: "Run `sampan backup create`, or set `--backup-to`.",
    isLocal: true,
    intervalMs: 600_000,
    async run({ store, host, clock }) {
      const nowMs = clock.now();
      const [schedule, { lastMs, expiresMs }] = await Promise.all([
        host?.readSchedule?.(),
        withSnapshot(store, (reader) => readResults(reader, nowMs)),
      ]);
      if (nowMs < expiresMs || isOnSchedule(schedule, nowMs)) return [];
      const fromMs = lastMs ?? (await withSnapshot(store, findFirstPushMs));
      if (nowMs - fromMs < ageMsMax) return [];
      const age = roughDuration(nowMs - fromMs);
      const message =
        lastMs === null
          ? `The registry has had content for ${age}, and has no record of a backup.`
          : `The last good backup is ${age} old.`;
      const remedy = schedule
        ? "Run `sampan backup create DESTINATION`, and examine the schedule with `sampan backup status`."
        : "Run `sampan backup create DESTINATION`, or start the registry with `--backup-to DESTINATION`. " +
          "If you use other backups, mute this check.";
      return [{ object: "backups", message, remedy, page, sinceMs: fromMs + ageMsMax }];
    },
  },
  {
    name: "backup-failing",
    title: "A backup had a problem",
    severity: "error",
    description:
      "The last backup failed or had a warning. An error after 3 scheduled attempts in a row.",
    remedy: "Fix the cause in the message, and back up again.",
    isLocal: true,
    async run({ store, host, clock }) {
      const [schedule, results] = await Promise.all([
        host?.readSchedule?.(),
        withSnapshot(store, (reader) => readResults(reader, clock.now())),
      ]);
      return [...scheduleProblems(schedule), ...latestProblems(results, schedule, clock.now())];
    },
  },
  {
    name: "backup-key-missing",
    title: "The newest backup's master key is missing",
    severity: "error",
    description: "The newest backup needs a master key that the master key file lacks.",
    remedy: keyRemedy,
    isLocal: true,
    async run({ store, clock }) {
      const { masterKey } = await withSnapshot(store, (reader) => readResults(reader, clock.now()));
      if (masterKey === undefined) return [];
      if ((await masterKeysOf(store).list()).some(({ id }) => id === masterKey)) return [];
      const message =
        "The newest backup needs this master key, which the master key file lacks. " +
        "A restore without it loses the stored secrets.";
      return [{ object: masterKey, message, remedy: keyRemedy, page }];
    },
  },
];

/** A result from a clock that was ahead would otherwise count as the latest until that time. */
const isPlausible = (timeMs: number, nowMs: number): boolean => timeMs < nowMs + dayMs;

/** Includes the schedules of the other registries of the store. */
async function readResults(reader: Reader, nowMs: number) {
  const [manual, schedules] = await Promise.all([
    readManualBackups(reader),
    listBackupSchedules(reader),
  ]);
  const manualMs = manual.last_success ? Date.parse(manual.last_success.time) : null;
  let lastMs: number | null = null;
  let expiresMs = 0;
  for (const { succeededMs, nextMs } of [...schedules, { succeededMs: manualMs, nextMs: null }]) {
    if (succeededMs === null || !isPlausible(succeededMs, nowMs)) continue;
    lastMs = Math.max(lastMs ?? 0, succeededMs);
    expiresMs = Math.max(expiresMs, (nextMs ?? 0) + dayMs);
  }
  const masterKey =
    lastMs === manualMs
      ? manual.last_success?.master_key
      : schedules.find((each) => each.masterKey?.startedMs === lastMs)?.masterKey?.id;
  return { manual, lastMs, expiresMs, masterKey };
}

function isOnSchedule(schedule: ApiBackupSchedule | undefined, nowMs: number): boolean {
  if (schedule?.last_success === undefined || schedule.next_time === undefined) return false;
  return schedule.failures === 0 && isPlausible(Date.parse(schedule.last_success.time), nowMs);
}

/** Samples the repositories. Returns infinity if they are all in proxy caches, which can be refilled. */
async function findFirstPushMs(reader: Snapshot): Promise<number> {
  const cursor = { project: null, after: null, limit: sampledRepositories };
  const { repositories, more } = await listRepositories(reader, cursor);
  const names = more ? [] : [...new Set(repositories.flatMap(({ name }) => projectOf(name) ?? []))];
  const projects = await projectRecords.getMany(reader, names);
  const caches = new Set<string | null>(
    names.filter((_, at) => projects[at]?.registryId !== undefined),
  );
  const own = repositories.filter(({ name }) => !caches.has(projectOf(name)));
  return Math.min(...own.map(({ createdMs }) => createdMs));
}

function scheduleProblems(schedule: ApiBackupSchedule | undefined): Problem[] {
  if (schedule === undefined || schedule.failures === 0) return [];
  const { destination, failures, last_failure: last } = schedule;
  const severity = failures < failuresForError ? "warning" : "error";
  const message =
    `The scheduled backup has failed ${countOf(failures, "time")}: ` +
    `${last?.error ?? "the cause is unknown"}.`;
  const remedy =
    "Fix the cause. The registry retries within an hour; `sampan backup status` shows when.";
  return [{ object: destination, severity, message, remedy, page }];
}

function latestProblems(
  { manual, lastMs }: Awaited<ReturnType<typeof readResults>>,
  schedule: ApiBackupSchedule | undefined,
  nowMs: number,
): Problem[] {
  const scheduled = schedule?.failures === 0 ? schedule.last_success : undefined;
  return [manual.last_failure, manual.last_success, scheduled].flatMap((outcome): Problem[] => {
    if (outcome === undefined) return [];
    const { time, destination, error, warning } = outcome;
    const sinceMs = Date.parse(time);
    const isLatest = sinceMs >= (lastMs ?? 0) && isPlausible(sinceMs, nowMs);
    if (!isLatest || (error ?? warning) === undefined) return [];
    const kind = outcome === scheduled ? "scheduled" : "manual";
    const message =
      `The last ${kind} backup ${error === undefined ? "had a warning" : "failed"}: ` +
      `${error ?? warning}.`;
    const remedy = `Fix the cause, and run \`sampan backup create ${shellWord(destination)}\`.`;
    return [{ object: destination, severity: "warning", message, remedy, page, sinceMs }];
  });
}
