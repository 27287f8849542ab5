// Reads the location argument of a backup command, with the settings and secrets that belong to it.

import type { Config } from "@sampan/server/config";
import {
  type BackupAccess,
  type BackupLocation,
  backupLocation,
  readBackupAccess,
} from "@sampan/server/config/backup";
import { CommandFailure } from "../failure.ts";
import { expectParsed } from "../input.ts";

export const locationHelp = "a directory, s3://BUCKET or s3://BUCKET/PREFIX";

/** Throws a usage error for an invalid location. */
export function parseLocation(text: string): BackupLocation {
  // BR's URLs have their keys in a query, so the error must not repeat it.
  if (/^\s*s3:\/\/.*\?/i.test(text)) {
    throw new CommandFailure(
      "an S3 location takes no options after ?; use --backup-s3-endpoint and the other --backup-s3 flags",
      2,
    );
  }
  return expectParsed(text, backupLocation.parse(text), backupLocation.allowed);
}

/** Throws a usage error if a secret is missing or its file cannot be read. */
export async function readAccess(config: Config, location: BackupLocation): Promise<BackupAccess> {
  const access = await readBackupAccess(config, location);
  if (!access.ok) throw new CommandFailure(access.error, 2);
  return access.value;
}
