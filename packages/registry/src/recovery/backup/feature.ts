// The registry as the source of a backup: over HTTP, and in process for the schedule.

import type { Readable } from "node:stream";
import type { BackupSource } from "@sampan/backup/source";
import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import { withDeps } from "../../access/index.ts";
import type { BlobStore } from "../../base/index.ts";
import type { ContentFeature } from "../../content/index.ts";
import { backupRoutes } from "./backup.api.ts";
import { backupChecks } from "./backup.health.ts";
import { createDeferredDeletions, deferringBlobs } from "./deferred-deletions.job.ts";
import type { BackupDeps } from "./reading.ts";
import { createBackupRepairSource } from "./repair-source.ts";
import type { ReadSmallBlobs } from "./small-blobs.ts";
import { backupStatusRoutes } from "./status.api.ts";

export interface BackupFeature extends ContentFeature {
  readonly source: BackupSource;
  /** The blob store that the rest of the registry must use. */
  readonly blobs: BlobStore;
}

export function createBackupFeature(env: Env, deps: BackupDeps): BackupFeature {
  const streams = new Set<Readable>();
  let reader: Promise<ReadSmallBlobs> | undefined;
  const readSmallBlobs: ReadSmallBlobs = async (wanted) => {
    reader ??= import("./small-blobs.ts").then((each) => each.createSmallBlobReader(deps.blobs));
    return (await reader)(wanted);
  };
  return {
    routes: [
      ...withDeps({ ...deps, streams, readSmallBlobs }, backupRoutes),
      ...withDeps(deps, backupStatusRoutes),
    ],
    loops: [createDeferredDeletions(env, deps)],
    healthChecks: bindChecks({ ...deps, clock: env.clock }, backupChecks),
    repairSources: [createBackupRepairSource(deps.host)],
    endStreams() {
      for (const stream of streams) stream.destroy();
    },
    source: {
      async open(signal) {
        const { openSession } = await import("./source.ts");
        return { ...(await openSession(env, deps, signal)), readSmallBlobs };
      },
    },
    blobs: deferringBlobs(env, deps),
  };
}
