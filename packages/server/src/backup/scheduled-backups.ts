// Validates the settings of scheduled backups, and connects the schedule to the registry.

import { createBackup, createLookup, describeMissingBlobs, openDestination } from "@sampan/backup";
import type { BackupLookup, BackupSource } from "@sampan/backup/source";
import { type Env, err, ok, type Result } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { Store } from "@sampan/kv/txn";
import { type CronExpression, parseCron } from "@sampan/registry/jobs";
import {
  type BackupAccess,
  type BackupLocation,
  checkBackupDestination,
  checkBlobOverlap,
  readBackupAccess,
} from "../config/backup.ts";
import { type Config, formatBucketLocation } from "../config/config.ts";
import {
  followAzureTarget,
  followS3Keys,
  followSecrets,
  withAzureSecrets,
} from "../config/secret-file.ts";
import { withinBudget } from "./budget.ts";
import { type BackupSchedule, createBackupSchedule } from "./schedule.ts";

export interface ScheduledBackupDeps {
  readonly config: Config;
  readonly store: Store;
}

export interface ScheduledBackups extends Omit<BackupSchedule, "run"> {
  run(source: BackupSource, signal: AbortSignal): Promise<void>;
  openLookup(): Promise<BackupLookup>;
}

/**
 * The error is one line for the operator. The destination is first contacted by a backup, so that
 * its outage does not prevent the registry from starting.
 */
export async function openScheduledBackups(
  env: Env,
  { config, store }: ScheduledBackupDeps,
  location: BackupLocation,
): Promise<Result<ScheduledBackups, string>> {
  const cron = parseSchedule(config.backupSchedule, env.clock.now());
  if (!cron.ok) return cron;
  const refusal = await checkBackupDestination(config, location);
  if (refusal !== null) return err(refusal);
  const filled = "azure" in location ? await withAzureSecrets(config, "backupAzure") : ok(config);
  if (!filled.ok) return filled;
  const access = await readBackupAccess(filled.value, location);
  if (!access.ok) return access;
  const { name, passphrase } = access.value;
  const overlap = config.blobs?.azure && checkBlobOverlap(name, formatBucketLocation(config.blobs));
  if (overlap) return err(overlap);
  if (passphrase === null) {
    env.log.warn(
      "scheduled backups are not encrypted and contain the registry's keys and credentials; " +
        "set --backup-passphrase-file",
    );
  }
  const place = await withRotatingKeys(env, filled.value, access.value.destination);
  if (!place.ok) return place;
  const passphrases = await followSecrets(
    env,
    { ...config, backupPassphrase: passphrase },
    { noun: "backup passphrase", names: ["backupPassphrase"] },
  );
  if (!passphrases.ok) return passphrases;

  const backUp = async (source: BackupSource, signal: AbortSignal) => {
    const [latest = null] = await passphrases.value.latest();
    const options = { passphrase: latest, keep: config.backupKeep };
    const destination = await openDestination(env, place.value);
    try {
      const created = await withinBudget(
        memoryBudget(env),
        { source, destination },
        signal,
        (ends) => createBackup(env, ends, options, signal),
      );
      const { backup, copiedBlobs, copiedBytes, deleted, warnings } = created;
      const notes = [created.obstacle ?? [], describeMissingBlobs(backup) ?? [], warnings].flat();
      for (const warning of notes) env.log.warn(`scheduled backup: ${warning}`);
      const fields = {
        id: backup.id,
        copiedBlobs,
        copiedBytes,
        deletedBackups: deleted.length,
        masterKey: backup.origin.masterKey,
      };
      return notes.length === 0 ? fields : { ...fields, warning: notes.join("; ") };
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
  const schedule = createBackupSchedule(
    env,
    { store },
    { destination: name, cron: cron.value, shown },
  );
  return ok({
    ...schedule,
    run: (source, signal) => schedule.run((until) => backUp(source, until), signal),
    async openLookup() {
      const [latest = null] = await passphrases.value.latest();
      return createLookup(env, await openDestination(env, place.value), latest);
    },
  });
}

async function withRotatingKeys(
  env: Env,
  config: Config,
  place: BackupAccess["destination"],
): Promise<Result<Parameters<typeof openDestination>[1], string>> {
  if ("azure" in place) {
    const { account, container: bucket, prefix } = place.azure;
    const location = { bucket, prefix, azure: { account } };
    const target = await followAzureTarget(env, config, { location, group: "backupAzure" });
    return target.ok ? ok({ azure: { ...target.value, prefix } }) : target;
  }
  if (!("s3" in place) || place.s3.credentials === null) return ok(place);
  const { accessKeyId: backupS3AccessKey, secretAccessKey: backupS3SecretKey } =
    place.s3.credentials;
  const filled = { ...config, backupS3AccessKey, backupS3SecretKey };
  const keys = await followS3Keys(env, filled, "backups");
  return keys.ok ? ok({ s3: { ...place.s3, readCredentials: keys.value } }) : keys;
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
