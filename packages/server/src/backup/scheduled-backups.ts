// Validates the settings of scheduled backups, and connects the schedule to the registry.

import { createBackup, openDestination } from "@sampan/backup";
import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Registry } from "@sampan/registry";
import { type CronExpression, parseCron } from "@sampan/registry/jobs";
import { type BackupLocation, checkBackupDestination, readBackupAccess } from "../config/backup.ts";
import type { Config } from "../config/config.ts";
import { type BackupSchedule, createBackupSchedule } from "./schedule.ts";

export interface ScheduledBackupDeps {
  readonly config: Config;
  readonly store: Store;
  readonly registry: Pick<Registry, "backupSource">;
}

/**
 * The error is one line for the operator. The destination is first contacted by a backup, so that
 * its outage does not prevent the registry from starting.
 */
export async function openScheduledBackups(
  env: Env,
  { config, store, registry }: ScheduledBackupDeps,
  location: BackupLocation,
): Promise<Result<BackupSchedule, string>> {
  const cron = parseSchedule(config.backupSchedule, env.clock.now());
  if (!cron.ok) return cron;
  const refusal = await checkBackupDestination(config, location);
  if (refusal !== null) return err(refusal);
  const access = await readBackupAccess(config, location);
  if (!access.ok) return access;
  const { name, passphrase } = access.value;
  if (passphrase === null) {
    env.log.warn(
      "scheduled backups are not encrypted and contain the registry's keys and credentials; " +
        "set --backup-passphrase-file",
    );
  }
  const options = { passphrase, keep: config.backupKeep };

  const backUp = async (signal: AbortSignal) => {
    const destination = await openDestination(env, access.value.destination);
    try {
      const source = registry.backupSource;
      const created = await createBackup(env, { source, destination }, options, signal);
      const { backup, copiedBlobs, copiedBytes, deleted, warnings } = created;
      for (const warning of warnings) env.log.warn(`scheduled backup: ${warning}`);
      return { id: backup.id, copiedBlobs, copiedBytes, deletedBackups: deleted.length };
    } finally {
      destination.close();
    }
  };
  const { backupSchedule, backupKeep: keep } = config;
  const shown = {
    cron: backupSchedule,
    encrypted: passphrase !== null,
    ...(keep !== null && { keep }),
  };
  return ok(
    createBackupSchedule(env, { store, backUp }, { destination: name, cron: cron.value, shown }),
  );
}

function parseSchedule(text: string, nowMs: number): Result<CronExpression, string> {
  const cron = parseCron(/^(hourly|daily|weekly|monthly)$/i.test(text) ? `@${text}` : text);
  if (cron.ok && cron.value.next(nowMs) !== null) return cron;
  const cause = cron.ok ? "no date matches it" : cron.error;
  return err(
    `cannot use the backup schedule ${JSON.stringify(text)}: ${cause}; set --backup-schedule to ` +
      'hourly, daily, weekly or an expression such as "30 2 * * *"',
  );
}
