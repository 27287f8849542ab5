// Combines a backup location with its settings and secrets, and rejects a destination that would be
// lost together with the data that it protects.

import { readFile, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { err, ok, type Result } from "@sampan/env";
import type { AzureLocation } from "@sampan/oci/objects";
import type { S3Encryption } from "@sampan/oci/s3";
import { backupAzureSettings } from "./azure-settings.ts";
import { resolveAzureTarget } from "./azure-target.ts";
import { type BackupLocation, backupS3Settings, formatBackupLocation } from "./backup-settings.ts";
import { formatBucketLocation } from "./blob-location.ts";
import { encryptionOf } from "./s3-encryption.ts";
import { readSecretSetting, withAzureSecrets } from "./secret-file.ts";
import type { Config, SettingName } from "./settings.ts";

export {
  type BackupLocation,
  backupCount,
  backupLocation,
  formatBackupLocation,
} from "./backup-settings.ts";

/** The settings for a backup location in S3. */
export const backupS3SettingNames = Object.keys(backupS3Settings) as readonly SettingName[];
/** The settings for a backup location in Azure. */
export const backupAzureSettingNames = Object.keys(backupAzureSettings) as readonly SettingName[];
export const backupPassphraseSettingNames = ["backupPassphrase", "backupPassphraseFile"] as const;

export interface BackupBucket {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** Null if none is configured. */
  readonly region: string | null;
  readonly endpoint: string | null;
  readonly pathStyle: boolean;
  /** Null selects the AWS credential chain. */
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | null;
  readonly encryption?: S3Encryption | undefined;
}

export interface BackupAccess {
  /** The location, for messages. */
  readonly name: string;
  readonly destination:
    | { readonly directory: string }
    | { readonly s3: BackupBucket }
    | { readonly azure: AzureLocation };
  readonly passphrase: string | null;
}

/** Reads the secrets that a location needs. The error is one line for the operator. */
export async function readBackupAccess(
  config: Config,
  location: BackupLocation,
): Promise<Result<BackupAccess, string>> {
  const passphrase = await readSecretSetting(config, "backupPassphrase");
  if (!passphrase.ok) return passphrase;
  const common = { name: formatBackupLocation(location), passphrase: passphrase.value };
  if ("directory" in location) return ok({ ...common, destination: location });
  if (location.azure !== undefined) {
    const filled = await withAzureSecrets(config, "backupAzure");
    const target = filled.ok ? resolveAzureTarget(filled.value, location, "backupAzure") : filled;
    if (!target.ok) return target;
    const name = formatBucketLocation({ ...location, azure: target.value });
    const azure = { ...target.value, prefix: location.prefix };
    return ok({ ...common, name, destination: { azure } });
  }

  const accessKey = await readSecretSetting(config, "backupS3AccessKey");
  if (!accessKey.ok) return accessKey;
  const secretKey = await readSecretSetting(config, "backupS3SecretKey");
  if (!secretKey.ok) return secretKey;
  if ((accessKey.value === null) !== (secretKey.value === null)) {
    const missing = accessKey.value === null ? "ACCESS" : "SECRET";
    return err(
      `${common.name} needs an access key and a secret key; set SAMPAN_BACKUP_S3_${missing}_KEY ` +
        `or --backup-s3-${missing.toLowerCase()}-key-file too`,
    );
  }
  const s3: BackupBucket = {
    ...location,
    region: config.backupS3Region,
    endpoint: config.backupS3Endpoint,
    pathStyle: config.backupS3PathStyle ?? config.backupS3Endpoint !== null,
    credentials:
      accessKey.value === null || secretKey.value === null
        ? null
        : { accessKeyId: accessKey.value, secretAccessKey: secretKey.value },
    encryption: encryptionOf(config.backupS3Encryption, config.backupS3KmsKeyId),
  };
  return ok({ ...common, destination: { s3 } });
}

/**
 * Returns an error message if new backups must not be written to `location`, or null. A data
 * directory is recognized by its FORMAT file, so it need not be the one in `config`. A location in
 * Azure is compared only once its account is known, with `checkBlobOverlap`.
 */
export async function checkBackupDestination(
  config: Pick<Config, "blobs" | "s3Endpoint" | "backupS3Endpoint">,
  location: BackupLocation,
): Promise<string | null> {
  const name = formatBackupLocation(location);
  if ("directory" in location) {
    const data = await enclosingDataDirectory(location.directory);
    if (data === null) return null;
    return (
      `cannot back up to ${name}: it is inside the data directory ${data} and would be lost ` +
      "with it; choose a directory on another disk"
    );
  }
  if (location.azure !== undefined) return null;
  if (config.blobs === null || config.s3Endpoint !== config.backupS3Endpoint) return null;
  return checkBlobOverlap(name, formatBucketLocation(config.blobs));
}

/** Takes two formatted locations. Returns an error message if one contains the other, or null. */
export function checkBlobOverlap(destination: string, blobs: string): string | null {
  const folder = blobs.replace(/\/?$/, "/");
  if (!destination.startsWith(folder) && !folder.startsWith(destination)) return null;
  return (
    `cannot back up to ${destination}: it overlaps ${folder}, where the registry stores and ` +
    "deletes its blobs; choose another bucket or prefix"
  );
}

async function enclosingDataDirectory(path: string): Promise<string | null> {
  for (let current = await withoutLinks(path); ; current = dirname(current)) {
    const format = await readFile(join(current, "FORMAT"), "utf8").catch(() => "");
    if (/"format":\s*"sampan-(data|agent|kv)"/.test(format)) return current;
    if (dirname(current) === current) return null;
  }
}

/** Resolves the symbolic links in the part of an absolute path that exists. */
export async function withoutLinks(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch {
    return dirname(path) === path ? path : join(await withoutLinks(dirname(path)), basename(path));
  }
}
