// The settings of backups: where they are stored, how to reach that place, and their schedule.

import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { err, ok, type Result } from "@sampan/env";
import {
  type BucketLocation,
  blobLocation,
  formatBucketLocation,
  looksLikeAzure,
  region,
} from "./blob-location.ts";
import { count, directory, file, httpUrl, type Kind, line, orOff, secret, toggle } from "./kind.ts";
import { encryptionMode, kmsKeyId } from "./s3-encryption.ts";
import { optional, setting } from "./table.ts";

export type BackupLocation = { readonly directory: string } | BucketLocation;

/** A directory is returned as an absolute path. */
export const backupLocation: Kind<BackupLocation> = {
  name: "location",
  placeholder: "LOCATION",
  allowed: "a directory, s3://BUCKET[/PREFIX] or azure://CONTAINER[/PREFIX]",
  parse(given) {
    const text = given.trim();
    if (text === "") return err("is empty");
    if (/^s3:\/\//i.test(text) || looksLikeAzure(text)) {
      const parsed = blobLocation.parse(text.replace(/^S3/, "s3"));
      if (!parsed.ok) return parsed;
      return parsed.value === null ? err("is not a backup location") : ok(parsed.value);
    }
    if (/^file:\//i.test(text)) return parseFileUrl(text);
    // This is how BR names a directory.
    if (/^local:\/\/\//i.test(text)) return parseFileUrl(text.replace(/^local/i, "file"));
    // A mistyped URL must not become a local directory that is mistaken for a remote copy.
    if (/^(s3:|[a-z][a-z0-9+.-]*:\/|[\w.-]+@[\w.-]+:)/i.test(text)) {
      return err("is not a supported URL");
    }
    const path = directory.parse(given);
    return path.ok ? ok({ directory: resolve(path.value) }) : path;
  },
  warn: (text) => directory.warn?.(text) ?? null,
  mayHoldSecret: (text) => blobLocation.mayHoldSecret?.(text) === true,
};

function parseFileUrl(text: string): Result<BackupLocation, string> {
  if (/[?#]|%00/.test(text)) return err("has a query, a fragment or a NUL byte");
  try {
    return ok({ directory: resolve(fileURLToPath(text)) });
  } catch {
    return err("is not the URL of a local directory (write file:///PATH)");
  }
}

export function formatBackupLocation(location: BackupLocation): string {
  return "directory" in location ? location.directory : formatBucketLocation(location);
}

export const backupCount = count({ min: 1, max: 10_000 });

/** The expression is parsed when the registry starts, so that other commands load no cron parser. */
const schedule: Kind<string> = {
  ...line({ max: 255, allowed: "hourly, daily, weekly or a cron expression such as 30 2 * * *" }),
  name: "schedule",
  placeholder: "WHEN",
};

export const backupScheduleSettings = {
  backupTo: setting(orOff(backupLocation), {
    default: "off",
    description:
      "Destination of scheduled backups. A directory, or an `s3://` or `azure://` URL, outside " +
      "the data directory and the location of `blobs`.",
  }),
  backupSchedule: setting(schedule, {
    default: "daily",
    description:
      "When to back up. One of `hourly`, `daily` and `weekly`, or a cron expression in UTC. A " +
      "backup that was missed runs at the next start.",
  }),
  backupKeep: optional(backupCount, {
    absent: "all",
    description: "Number of backups to keep. Older ones are deleted after a scheduled backup.",
  }),
} as const;

export const backupPassphraseSettings = {
  backupPassphrase: optional(secret({ min: 8, max: 1_024 }), {
    absent: "no encryption",
    description: "Passphrase that encrypts the metadata and keys in a backup, but not its blobs.",
    flag: false,
  }),
  backupPassphraseFile: optional(file, {
    absent: "none",
    description: "File that contains the passphrase of the backups.",
  }),
} as const;

/** These are separate from the settings of the blob store, because a restore uses both. */
export const backupS3Settings = {
  backupS3Region: optional(region, {
    absent: "`AWS_REGION` or `AWS_DEFAULT_REGION` if the bucket answers there, else `us-east-1`",
    description: "Region of the bucket that holds the backups.",
  }),
  backupS3Endpoint: optional(httpUrl, {
    absent: "AWS",
    description: "Endpoint of the S3-compatible service that holds the backups.",
  }),
  backupS3PathStyle: optional(toggle, {
    absent: "`true` with an endpoint, else `false`",
    description: "Use path-style requests for the bucket that holds the backups.",
  }),
  backupS3AccessKey: optional(secret({ min: 1, max: 256 }), {
    absent: "the AWS credential chain",
    description: "Access key ID for the bucket that holds the backups.",
    flag: false,
  }),
  backupS3AccessKeyFile: optional(file, {
    absent: "none",
    description: "File that contains the access key ID for the backups.",
  }),
  backupS3SecretKey: optional(secret({ min: 1, max: 1_024 }), {
    absent: "the AWS credential chain",
    description: "Secret access key for the bucket that holds the backups.",
    flag: false,
  }),
  backupS3SecretKeyFile: optional(file, {
    absent: "none",
    description: "File that contains the secret access key for the backups.",
  }),
  backupS3Encryption: optional(encryptionMode, {
    absent: "`sse-kms` where `backupS3KmsKeyId` is set, else the bucket's default",
    description: "Server-side encryption to request for backups in S3. `sse-s3` or `sse-kms`.",
  }),
  backupS3KmsKeyId: optional(kmsKeyId, {
    absent: "the service's default key",
    description: "KMS key that encrypts backups in S3. Its ID, alias or ARN.",
  }),
} as const;
