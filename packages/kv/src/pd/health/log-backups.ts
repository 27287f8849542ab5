// Summarizes BR's log backup tasks and the continuous backups, which both keep their state in etcd keys.

import { decodeProgress, progressPrefix } from "../../core/backup-progress.ts";
import { latest, physicalMs, type Timestamp, timestampBytes } from "../../core/index.ts";
import { emptyLogRestoreKey } from "../../core/restore-barriers.ts";
import type { ClusterState, LogBackupState } from "../../health/cluster-state.ts";
import { StreamBackupError, StreamBackupTaskInfo } from "../../proto/brpb.ts";
import type { EtcdKeys } from "../etcd/etcd.ts";
import type { GcApiDeps } from "../http/gc-api.ts";

export interface LogBackupDeps extends GcApiDeps {
  readonly etcdKeys: Pick<EtcdKeys, "get" | "list">;
  /** Returns the time of new timestamps, which may be far ahead of the cluster's time. */
  readonly timestampMs: () => number;
}

const brPrefix = "/tidb/br-stream";
/** Further backups of one kind are not reported. */
const backupsMax = 100;
const textCharsMax = 500;

interface Backup
  extends Pick<LogBackupState, "error" | "isPaused" | "kind" | "name" | "silentMs" | "startMs"> {
  readonly checkpoint: Timestamp;
}

export function logBackupStates(deps: LogBackupDeps): LogBackupState[] {
  return [...brTasks(deps), ...continuousBackups(deps)].map(({ checkpoint, ...backup }) => ({
    ...backup,
    error: backup.error?.slice(0, textCharsMax).replace(/\p{Cc}+/gu, " ") ?? null,
    checkpointMs: physicalMs(checkpoint),
    lagMs: ageMs(deps, checkpoint),
    heldMs: heldMs(deps, checkpoint),
    isCollected: deps.safePoints.gc > checkpoint,
  }));
}

export function emptyLogRestore(deps: LogBackupDeps): Required<ClusterState>["emptyLogRestore"] {
  const endedTs = storedTimestamp(deps.etcdKeys, emptyLogRestoreKey);
  return endedTs === null ? null : { endedMs: physicalMs(endedTs), agoMs: ageMs(deps, endedTs) };
}

function storedTimestamp(etcdKeys: LogBackupDeps["etcdKeys"], key: string): Timestamp | null {
  const stored = etcdKeys.get(key);
  return stored?.length === timestampBytes ? Buffer.from(stored).readBigUInt64BE() : null;
}

function ageMs({ timestampMs }: LogBackupDeps, timestamp: Timestamp): number {
  return Math.max(0, Math.round(timestampMs() - physicalMs(timestamp)));
}

function continuousBackups({ etcdKeys, time }: LogBackupDeps): Backup[] {
  const records = etcdKeys.list(progressPrefix).slice(0, backupsMax);
  return records
    .flatMap(({ value }) => decodeProgress(value) ?? [])
    .map(({ checkpoint, destination: name, error, reportedMs }) => {
      const silentMs = Math.round(time.nowMs() - reportedMs);
      return { kind: "continuous", name, checkpoint, error, isPaused: false, silentMs };
    });
}

/** Leaves out the tasks that have reached their end timestamp. */
function brTasks({ etcdKeys }: LogBackupDeps): Backup[] {
  const tasks = etcdKeys.list(`${brPrefix}/info/`).slice(0, backupsMax);
  return tasks.flatMap(({ value }): Backup[] => {
    const task = StreamBackupTaskInfo.decode(value);
    if (!task.ok) return [];
    const { endTs, name, startTs } = task.value;
    const reached = storedTimestamp(etcdKeys, `${brPrefix}/checkpoint/${name}/central_global`);
    const checkpoint = latest(startTs, reached ?? 0n);
    if (endTs > 0n && checkpoint >= endTs) return [];
    const [error = null] = etcdKeys.list(`${brPrefix}/last-error/${name}/`).flatMap((each) => {
      const decoded = StreamBackupError.decode(each.value);
      return decoded.ok ? `store ${decoded.value.storeId}: ${decoded.value.errorMessage}` : [];
    });
    const isPaused = etcdKeys.get(`${brPrefix}/pause/${name}`) !== null;
    return [
      {
        kind: "br",
        name,
        checkpoint,
        error,
        isPaused,
        silentMs: null,
        startMs: physicalMs(startTs),
      },
    ];
  });
}

/** Any barrier counts, because both TiDB and the stores hold the safe point for a task. */
function heldMs({ safePoints }: LogBackupDeps, checkpoint: Timestamp): number | null {
  const holders = safePoints.barriers().filter(({ timestamp }) => timestamp <= checkpoint);
  const longestMs = Math.max(0, ...holders.map(({ ttlMs }) => ttlMs));
  return Number.isFinite(longestMs) ? longestMs : null;
}
