// Reads the location argument of a backup command, with the settings and secrets that belong to it.

import type { Config } from "@sampan/server/config";
import {
  type BackupAccess,
  type BackupLocation,
  backupAzureSettingNames,
  backupLocation,
  backupS3SettingNames,
  readBackupAccess,
} from "@sampan/server/config/backup";
import { CommandFailure } from "../failure.ts";
import { expectParsed } from "../input.ts";

export const locationHelp = backupLocation.allowed;

/** The settings that say how to reach a location. */
export const locationSettingNames = [...backupS3SettingNames, ...backupAzureSettingNames];

/** Throws a usage error for an invalid location. */
export function parseLocation(text: string): BackupLocation {
  // BR's URLs have their keys in a query, so the error must not repeat it.
  if (/^\s*s3:\/\/.*\?/i.test(text)) {
    throw new CommandFailure(
      "an S3 location takes no options after ?; use --backup-s3-endpoint and the other --backup-s3 flags",
      2,
    );
  }
  const parsed = backupLocation.parse(text);
  if (!parsed.ok && backupLocation.mayHoldSecret?.(text)) {
    throw new CommandFailure(`the location ${parsed.error}; expected ${locationHelp}`, 2);
  }
  return expectParsed(text, parsed, locationHelp);
}

/** Throws a usage error if a secret is missing or its file cannot be read. */
export async function readAccess(config: Config, location: BackupLocation): Promise<BackupAccess> {
  const access = await readBackupAccess(config, location);
  if (!access.ok) throw new CommandFailure(access.error, 2);
  return access.value;
}
