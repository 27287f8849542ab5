// Reading a backup from a registry, which Harbor's API does not have. A client creates a hold, reads
// the items, reads the blobs that it lacks, and deletes the hold. It renews the hold meanwhile.
//
//   POST   /system/backups                      201, `ApiBackupHold`; 409 if there are too many
//   PUT    /system/backups/ID                   200, `ApiBackupHold`: renews it
//   DELETE /system/backups/ID                   200, also if it is gone
//   GET    /system/backups/ID/items             200, the item stream of @sampan/backup/items
//   GET    /system/backups/ID/blobs/DIGEST?location=…&bytes=…    200, the content; 404 if it is lost
//   POST   /system/backups/ID/blobs             200, an item stream with a file for each small blob
//
// With `verify=true`, the registry first compares the blob with its digest.
// The last takes `{"blobs": [{"location", "bytes"}]}`, and names each file by its location. It leaves out
// the blobs that it cannot read.
//
// Once a hold has lapsed, the routes that need it respond with 412. An item stream that fails ends
// without its end marker. Each request may reach a different registry of the installation.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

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
    /** Why no older backup may be deleted at present. Only the reply to a renewal has it. */
    pruning_waits: { type: "string" },
  },
} as const;
export type ApiBackupHold = XStatic<typeof backupHoldSchema>;

export const backupTextCharsMax = 1_000;
const text = { type: "string", maxLength: backupTextCharsMax } as const;

/** How a client's backup ended. Only the client knows whether it stored everything. */
export const backupResultSchema = {
  type: "object",
  required: ["destination"],
  properties: {
    destination: text,
    /** Absent after a success. */
    error: text,
    /** What a successful backup lacks, or could not do. */
    warning: text,
    /** The ID of the master key that the backup needs. */
    master_key: text,
  },
} as const;
export type ApiBackupResult = XStatic<typeof backupResultSchema>;

const outcomeSchema = {
  type: "object",
  required: ["time", "destination"],
  properties: {
    time,
    destination: { type: "string" },
    error: { type: "string" },
    warning: { type: "string" },
    master_key: { type: "string" },
  },
} as const;
export type ApiBackupOutcome = XStatic<typeof outcomeSchema>;
const outcomes = { last_success: outcomeSchema, last_failure: outcomeSchema } as const;

const backupScheduleSchema = {
  type: "object",
  required: ["destination", "cron", "encrypted", "running", "failures"],
  properties: {
    destination: { type: "string" },
    cron: { type: "string" },
    encrypted: { type: "boolean" },
    /** The number of backups that are kept. Absent if all are. */
    keep: { type: "integer" },
    running: { type: "boolean" },
    /** Present from a request for a backup now until that backup has ended. */
    requested: { type: "boolean" },
    /** The failed attempts since the last success. */
    failures: { type: "integer" },
    /** The next backup or retry. Absent while one is running. */
    next_time: time,
    ...outcomes,
  },
} as const;
export type ApiBackupSchedule = XStatic<typeof backupScheduleSchema>;

export const backupRunSchema = {
  type: "object",
  required: ["destination"],
  properties: { destination: { type: "string" } },
} as const;

export const backupStatusSchema = {
  type: "object",
  required: ["running_since", "manual"],
  properties: {
    /** The start of each backup that is reading the registry, scheduled or not. */
    running_since: { type: "array", items: time },
    /** Absent if the responding registry has no `backupTo`. */
    schedule: backupScheduleSchema,
    /** What `sampan backup create` has reported. */
    manual: { type: "object", properties: outcomes },
  },
} as const;
export type ApiBackupStatus = XStatic<typeof backupStatusSchema>;

/** The fields of `Origin` in @sampan/backup. */
export interface ApiBackupOrigin {
  readonly kind: "registry";
  readonly installation: string;
  readonly incarnation: string;
  readonly moved?: { readonly from: string; readonly timeMs: number };
  readonly lineage?: {
    readonly starts: readonly (readonly [id: string, timeMs: number])[];
    readonly forgottenMs: number;
  };
  readonly masterKey?: string;
  readonly masterKeysInFile?: readonly string[];
  readonly version: string;
  readonly recordFormat: number;
  readonly timestamp: string;
  readonly timeMs: number;
}
