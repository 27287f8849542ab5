// A running cluster as the source of a continuous backup. The log has the commits of transactional keys.

import type { Broken, LogEvent, LogSource } from "@sampan/backup/log";
import { type Env, IoError } from "@sampan/env";
import { readKeyKinds } from "../client/key-kinds.ts";
import { composeTimestamp, physicalMs, type Timestamp } from "../core/index.ts";
import type { ClusterAccess } from "./cluster-access.ts";
import { checkFeed } from "./feed/follow-cluster.ts";
import { deletionRecordsOf, followWithDeletions } from "./feed/follow-deletions.ts";
import { endProgress, holdMsDefault, reportProgress } from "./feed/progress.ts";
import { RestartDetector } from "./feed/restarts.ts";
import { LogMarks } from "./log-marks.ts";
import { encodeCluster, recordKey } from "./records.ts";
import { checkNotRestoring, createClusterSource, type SourceOptions } from "./source.ts";

/** Timestamps are a few seconds ahead of the clock after PD has restarted. */
const clockLeadMsMax = 30_000;

const causes = {
  collected: "garbage collection has passed the end of the log",
  bypassed:
    "keys were changed outside of transactions, by an import, a forced recovery or a range deletion " +
    "that could not be recorded (for TiDB, use `br log`)",
  unknown: "the backup was ended, or the cluster was put back to an earlier state",
};

export interface LogSourceOptions extends Omit<SourceOptions, "mode"> {
  /** The name under which PD records the backup's progress. */
  readonly destination: string;
  /** How long garbage collection waits for a log that does not advance. */
  readonly holdMs?: number | undefined;
}

/** Throws `IoError` if the cluster cannot have a continuous backup. */
export async function openLogSource(
  env: Env,
  access: ClusterAccess,
  options: LogSourceOptions,
  signal: AbortSignal,
): Promise<LogSource> {
  const { destination, holdMs = holdMsDefault } = options;
  const { apiVersion } = access;
  const now = () => access.txn.timestamps.next();
  await checkFeed(env, access, signal);
  await checkNotRestoring(env, access);
  await checkNotRaw(env, access);
  const marks = new LogMarks(env, access);
  const restarts = new RestartDetector(env, access);
  return {
    ...createClusterSource(env, access, options),
    owner: { kind: "kv", installation: `${access.clusterId}` },
    now,
    timeMsOf: physicalMs,
    async begin({ id, ...position }, replaced) {
      await marks.put(id, { destination, ...position });
      if (replaced !== null) await marks.delete(replaced);
    },
    follow: (checkpoint, stopped) => follow(env, access, checkpoint, stopped),
    async confirm({ id, run, checkpoint }, next) {
      // An empty cluster may have been given raw keys since the start.
      await checkNotRaw(env, access);
      const mark = await marks.get(id);
      if (mark === null || mark.checkpoint < checkpoint) return broken("unknown");
      if (next >= mark.checkpoint) await marks.put(id, { destination, run, checkpoint: next });
      else await marks.put(id, { ...mark, run });
      const timestampMs = physicalMs(await now());
      const clockMs = Math.floor(await access.nowMs());
      const keyspaces = await access.keyspaces();
      // This comes last: it shows that the mark is in the same history as the changes so far.
      if (await restarts.mayHaveRestarted()) return { type: "restarted" };
      return {
        type: "unbroken",
        description: encodeCluster({ apiVersion, keyspaces }).content,
        overtakenClock:
          timestampMs > clockMs + clockLeadMsMax ? composeTimestamp(clockMs, 0) : null,
      };
    },
    async report({ id, run, checkpoint }, error) {
      // A process that is cut off from the destination does not notice that it was replaced or ended.
      if ((await marks.get(id))?.run !== run) return;
      await reportProgress(env, access, { destination, checkpoint, holdMs, error });
      await deletionRecordsOf(env, access).prune(await now());
    },
  };
}

/** Removes a continuous backup's state from PD. Returns false if there is none. */
export async function endLog(
  env: Env,
  access: ClusterAccess,
  destination: string,
): Promise<boolean> {
  await new LogMarks(env, access).deleteAll(destination);
  const wasKnown = await endProgress(env, access, destination);
  if (wasKnown) await deletionRecordsOf(env, access).prune(await access.txn.timestamps.next());
  return wasKnown;
}

async function* follow(
  env: Env,
  access: ClusterAccess,
  checkpoint: Timestamp,
  signal: AbortSignal,
): AsyncGenerator<LogEvent> {
  for await (const event of followWithDeletions(env, access, checkpoint, signal)) {
    if (event.type === "resolved" || event.type === "gap") yield event;
    else if (event.type === "collected") yield broken(event.isBypass ? "bypassed" : "collected");
    else if (event.type === "deletion") {
      const { startKey, endKey, ...rest } = event;
      // The records of raw keys come after all transactional ones.
      const end = recordKey(endKey.length === 0 ? "default" : "transactional", endKey);
      yield { ...rest, start: recordKey("transactional", startKey), end };
    } else {
      const changes = event.changes.map(({ key, commitTs, value }) => ({
        key: recordKey("transactional", key),
        timestamp: commitTs,
        value,
      }));
      yield { type: "changes", changes };
    }
  }
}

function broken(cause: keyof typeof causes): Broken {
  return { type: "broken", cause: causes[cause] };
}

async function checkNotRaw(env: Env, access: ClusterAccess): Promise<void> {
  if ((await readKeyKinds(env, access))?.mode !== "raw") return;
  const cause = "it holds raw keys, whose changes cannot be logged";
  throw new IoError(
    "refused",
    `cannot back up the cluster continuously: ${cause}; leave out --continuous`,
  );
}
