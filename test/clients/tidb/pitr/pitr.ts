// Point-in-time recovery with the real `br`: a bank on three stores is logged through faults, and then
// restored into empty clusters.

import { join } from "node:path";
import type { Check } from "../../client.ts";
import { install } from "../../install.ts";
import { minioNeeds, region, root, startMinio } from "../../servers/minio-server.ts";
import type { Site } from "../servers.ts";
import {
  restoreAfterFaults,
  restoreBeforeDelete,
  restoreDamaged,
  restoreTruncated,
  restoreWithoutMetadata,
} from "./restores.ts";
import {
  logThroughFaults,
  logToDirectory,
  outlastOutage,
  pauseAndStop,
  startSource,
} from "./source.ts";
import { createTargets, openSubsite } from "./targets.ts";

export async function pitrChecks(seed: number, site: Site): Promise<Check[]> {
  await install(minioNeeds);
  const minio = await startMinio(site);
  const keys = `access-key=${root.accessKey}&secret-access-key=${root.secretKey}`;
  const inMinio = (name: string) =>
    `s3://backups/${name}?endpoint=${minio.endpoint}&region=${region}&${keys}`;
  const storage = {
    log: inMinio("log"),
    directoryLog: `local://${join(site.folder, "log")}`,
    firstFull: inMinio("first"),
    secondFull: inMinio("second"),
  };
  const sourceSite = await openSubsite("source", site);
  const source = await startSource(storage, seed, sourceSite);
  const onEmptyCluster = createTargets(site);
  const checks = {
    "logs a bank to MinIO through kills, splits and DDL": () => logThroughFaults(source),
    "takes writes and has a finding while MinIO is down, and catches up": () =>
      outlastOutage(source, minio),
    "pauses, resumes and stops the log": () => pauseAndStop(source),
    "logs to a directory, from a time in the past": () =>
      logToDirectory(source).finally(sourceSite.stop),
    "refuses times outside the log, and restores the moment before a DELETE": () =>
      onEmptyCluster(1, (target) => restoreBeforeDelete(source, target)),
    "restores the moment after the kills, on three stores": () =>
      onEmptyCluster(3, (target) => restoreAfterFaults(source, target)),
    "restores a truncated log, below the target's GC safe point": () =>
      onEmptyCluster(1, (target) => restoreTruncated(source, target, minio)),
    "refuses missing and damaged files, and restores once they are back": () =>
      onEmptyCluster(1, (target) => restoreDamaged(source, target)),
    "reports a restore from a log that has lost all its metadata files": () =>
      onEmptyCluster(1, (target) => restoreWithoutMetadata(source, target)),
  };
  return Object.entries(checks).map(([name, run]) => ({ name, run }));
}
