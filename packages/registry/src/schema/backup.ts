// Reading a backup from a registry, which Harbor's API does not have. A client creates a hold, reads
// the items, reads the blobs that it lacks, and deletes the hold. It renews the hold meanwhile.
//
//   POST   /system/backups                      201, `ApiBackupHold`; 409 if there are too many
//   PUT    /system/backups/ID                   200, `ApiBackupHold`: renews it
//   DELETE /system/backups/ID                   200, also if it is gone
//   GET    /system/backups/ID/items             200, the item stream of @sampan/backup/items
//   GET    /system/backups/ID/blobs/DIGEST?location=…&bytes=…    200, the content; 404 if it is lost
//
// Once a hold has lapsed, the routes that need it respond with 412. An item stream that fails ends
// without its end marker. Each request may reach a different registry of the installation.

import type { XStatic } from "typebox/schema";

export const backupsPath = "/api/v2.0/system/backups";

/** The header of the items response that holds an `ApiBackupOrigin` as JSON. */
export const backupOriginHeader = "sampan-backup-origin";

export const backupHoldSchema = {
  type: "object",
  required: ["id", "expires_in_seconds", "renew_in_seconds"],
  properties: {
    id: { type: "string" },
    /** The hold may lapse if it is not renewed within this time. */
    expires_in_seconds: { type: "integer" },
    /** The interval at which to renew it, which leaves time for several failed attempts. */
    renew_in_seconds: { type: "integer" },
    /** `s3://BUCKET/PREFIX` if the registry's blobs are in S3. No backup may be written there. */
    blob_location: { type: "string" },
  },
} as const;
export type ApiBackupHold = XStatic<typeof backupHoldSchema>;

/** The fields of `Origin` in @sampan/backup. */
export interface ApiBackupOrigin {
  readonly kind: "registry";
  readonly installation: string;
  readonly incarnation: string;
  readonly version: string;
  readonly recordFormat: number;
  readonly timestamp: string;
  readonly timeMs: number;
}
