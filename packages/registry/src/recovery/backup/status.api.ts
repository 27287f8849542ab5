// The state of backups and the request for a scheduled one now, for the portal and `sampan backup`.

import { commitFailed, failed, read, reply, route } from "../../access/index.ts";
import {
  backupResultSchema,
  backupRunSchema,
  backupStatusSchema,
  backupsPath,
  isoTime,
  millisecondsOf,
  withSnapshot,
} from "../../base/index.ts";
import { listCounters, listHolds } from "../../content/index.ts";
import type { BackupDeps } from "./reading.ts";
import { awaitAcceptance, requestBackup, whyBackupsWait } from "./schedule.store.ts";
import { readManualBackups, recordManualBackup } from "./status.store.ts";

function notScheduled() {
  const remedy = "set --backup-to, or run `sampan backup create DESTINATION`";
  return failed("precondition", `cannot start a backup: none is scheduled; ${remedy}`);
}

export const backupStatusRoutes = [
  route({
    operation: "sampanGetBackupStatus",
    method: "GET",
    path: backupsPath,
    access: { system: "configuration:read" },
    schema: { reply: backupStatusSchema },
    async handle(context, _request, { host }: BackupDeps) {
      const schedule = await host?.readSchedule?.();
      return read(context, async (reader) => {
        const running = (await listHolds(reader))
          .filter(({ expiresMs }) => expiresMs >= millisecondsOf(reader.startTs))
          .map(({ sinceTs }) => isoTime(millisecondsOf(BigInt(sinceTs))));
        return reply(200, {
          running_since: running.sort(),
          schedule,
          manual: await readManualBackups(reader),
        });
      });
    },
  }),
  route({
    operation: "sampanRunScheduledBackup",
    method: "POST",
    path: `${backupsPath}/runs`,
    access: { system: "configuration:update" },
    audit: "backup",
    evenReadOnly: true,
    schema: { reply: backupRunSchema },
    async handle({ env, store }, _request, { host }: BackupDeps) {
      const reason = await whyBackupsWait(store);
      if (reason !== null) return failed("precondition", `scheduled backups are ${reason}`);
      const destination = (await host?.readSchedule?.())?.destination ?? null;
      // Another registry of the installation may have the schedule that this one lacks.
      if (destination === null && (await withSnapshot(store, listCounters)).length < 2)
        return notScheduled();
      const request = { destination, request: env.random.uuid(), nowMs: env.clock.now() };
      const requested = await requestBackup(store, request);
      if (!requested.ok) return commitFailed(requested.error);
      if (requested.value === null) return notScheduled();
      if (destination === null) {
        const accepted = await awaitAcceptance(env.clock, store, requested.value);
        if (!accepted.ok) return commitFailed(accepted.error);
        if (!accepted.value) return notScheduled();
      }
      host?.wakeSchedule?.();
      return reply(202, { destination: requested.value });
    },
  }),
  route({
    operation: "sampanReportBackup",
    method: "POST",
    path: `${backupsPath}/results`,
    access: { system: "configuration:update" },
    // It only records the progress of a backup, whose effects have their own entries.
    audit: null,
    evenReadOnly: true,
    schema: { body: backupResultSchema },
    async handle({ env, store }, { body }) {
      const { destination, error, warning, master_key } = body;
      const outcome = {
        time: isoTime(env.clock.now()),
        destination,
        ...(error !== undefined && { error }),
        ...(warning && { warning }),
        ...(master_key && { master_key }),
      };
      const stored = await recordManualBackup(store, outcome);
      return stored.ok ? reply(200, null) : commitFailed(stored.error);
    },
  }),
];
