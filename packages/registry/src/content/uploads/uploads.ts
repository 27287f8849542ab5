// Records of upload sessions in progress. The record owns the location of the bytes, which protects
// them from the orphan sweep. Only the blob store tracks the offset, so a PATCH writes no metadata.
//
// A staged upload (ADR 0040) has its bytes in the record instead. Nothing is ever stored at its location,
// so a registry that does not know the field takes the upload for unknown.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type BlobLocation,
  type CommitFailure,
  json,
  projectOf,
  readable,
  readBatch,
  runTransaction,
  table,
  text,
  underAfter,
  unlessDone,
} from "../../base/index.ts";
import { locationOwners } from "../blobs/locations.ts";
import { admissionKeys, type ProjectUnknown, refusalIn } from "../project-admission.ts";
import { quotaRecords } from "../quotas/tables.store.ts";

export interface Upload {
  /** A UUID. */
  readonly id: string;
  readonly repository: RepositoryName;
  readonly location: BlobLocation;
  /** Wall clock, milliseconds since the epoch. */
  readonly startedMs: number;
  readonly actor: string;
  /** The project had a storage limit when the upload was read. Not stored. */
  readonly isLimited?: boolean;
  readonly staged?: StagedBytes;
}

export interface StagedBytes {
  readonly bytes: Uint8Array;
  /** Wall clock of the last append, milliseconds since the epoch. */
  readonly modifiedMs: number;
}

type UploadRecord = Omit<Upload, "id" | "isLimited">;

interface UploadFields extends Omit<UploadRecord, "staged"> {
  readonly staged?: { readonly base64: string; readonly modifiedMs: number };
}

const uploadFields = json<UploadFields>();

export const uploadRecords = table({
  prefix: "Su",
  key: text,
  value: {
    encode({ repository, location, startedMs, actor, staged }: UploadRecord) {
      const fields = { repository, location, startedMs, actor };
      if (staged === undefined) return uploadFields.encode(fields);
      const base64 = Buffer.from(staged.bytes).toString("base64");
      return uploadFields.encode({ ...fields, staged: { base64, modifiedMs: staged.modifiedMs } });
    },
    decode(bytes): UploadRecord {
      const { staged, ...fields } = uploadFields.decode(bytes);
      if (staged === undefined) return fields;
      const { base64, modifiedMs } = staged;
      return { ...fields, staged: { bytes: Buffer.from(base64, "base64"), modifiedMs } };
    },
  },
  name: "the upload",
  repair: "delete",
});

/**
 * Records a new upload. `id` must be fresh (`env.random.uuid()`). Unless the upload is staged, the
 * location must exist in the blob store. After any failure other than `undetermined`, no record
 * references the location.
 */
export function createUpload(
  store: Store,
  upload: Upload,
): Promise<Result<Upload, ProjectUnknown | CommitFailure>> {
  return runTransaction(store, async (transaction, attempt) => {
    const project = projectOf(upload.repository);
    const keys = project === null ? [] : [quotaRecords.key(project), ...admissionKeys(project)];
    const [quota = null, ...admission] = await transaction.getMany(keys);
    const refusal = refusalIn(admission);
    if (refusal !== null) return unlessDone(err(refusal), attempt);
    putUpload(transaction, upload);
    return ok(withLimit(upload, quota !== null));
  });
}

function putUpload(transaction: Transaction, upload: Upload): void {
  const { id, location, staged } = upload;
  uploadRecords.put(transaction, id, upload);
  if (staged !== undefined) return;
  locationOwners.put(transaction, location, { type: "upload", id });
}

/** The upload's new bytes, or the location that has them from now on. */
export type StagedChange = { readonly staged: StagedBytes } | { readonly location: BlobLocation };

/** Applies the change only if the upload still has the staged bytes of `from`. */
export function changeStagedUpload(
  store: Store,
  from: { readonly id: string; readonly bytes: Uint8Array },
  change: StagedChange,
): Promise<Result<null, { readonly code: "upload-changed" } | CommitFailure>> {
  const changed = err({ code: "upload-changed" as const });
  return runTransaction(store, async (transaction, attempt) => {
    const record = await uploadRecords.get(transaction, from.id);
    if (record === null) return changed;
    const { staged, ...upload } = record;
    const isDone =
      "staged" in change ? holds(staged, change.staged.bytes) : upload.location === change.location;
    if (isDone && attempt.mayBeDone) return ok(null);
    if (!holds(staged, from.bytes)) return changed;
    putUpload(transaction, { id: from.id, ...upload, ...change });
    return ok(null);
  });
}

function holds(staged: StagedBytes | undefined, bytes: Uint8Array): boolean {
  return staged !== undefined && Buffer.compare(staged.bytes, bytes) === 0;
}

function withLimit(upload: Upload, isLimited: boolean): Upload {
  return isLimited ? { ...upload, isLimited } : upload;
}

/** Ids are UUIDs. Any other text from a URL is never used in a key. */
const idGrammar = /^[0-9a-f-]{36}$/;

/** Returns null if the repository has no upload with this id. */
export async function findUpload(
  reader: Reader,
  repository: RepositoryName,
  id: string,
): Promise<Upload | null> {
  const project = projectOf(repository);
  if (!idGrammar.test(id) || project === null) return null;
  const [record, isLimited] = await readBatch(reader, [
    uploadRecords.at(id),
    quotaRecords.presence(project),
  ]);
  return record?.repository === repository ? withLimit({ id, ...record }, isLimited) : null;
}

/**
 * Deletes the upload's record. The caller then deletes the bytes at its location, which no record
 * references or ever will. After a failure the caller must not delete them: an unknown upload may
 * have become a blob at the same location since it was looked up. With `ifStaged`, an upload that no
 * longer has these staged bytes counts as unknown.
 */
export function deleteUpload(
  store: Store,
  what: {
    readonly repository: RepositoryName;
    readonly id: string;
    readonly ifStaged?: Uint8Array;
  },
): Promise<Result<Upload, { readonly code: "upload-unknown" } | CommitFailure>> {
  let deleted: Upload | null = null;
  return runTransaction(store, async (transaction, attempt) => {
    const upload = await findUpload(transaction, what.repository, what.id);
    if (upload === null) {
      const done = attempt.mayBeDone ? deleted : null;
      if (done !== null && !(await isNamed(transaction, done))) return ok(done);
      return err({ code: "upload-unknown" as const });
    }
    if (what.ifStaged !== undefined && !holds(upload.staged, what.ifStaged)) {
      return err({ code: "upload-unknown" as const });
    }
    uploadRecords.delete(transaction, upload.id);
    locationOwners.delete(transaction, upload.location);
    // Remembered for a retry that finds that an earlier attempt has committed.
    deleted = upload;
    return ok(upload);
  });
}

/**
 * Only an upload's own commit gives its location a new owner, and it removes the upload record in
 * the same transaction. Once the record is gone, a location without an owner never gets one.
 */
async function isNamed(reader: Reader, { location }: Upload): Promise<boolean> {
  return locationOwners.has(reader, location);
}

export interface UploadPage {
  readonly uploads: readonly Upload[];
  /** Pass it as `after` to continue. Null on the last page. */
  readonly next: string | null;
}

/** Scans up to `limit` uploads after `after` and returns those that started before `beforeMs`. */
export async function listUploadsOlder(
  reader: Reader,
  page: { readonly beforeMs: number; readonly after: string | null; readonly limit: number },
): Promise<UploadPage> {
  const range = underAfter(uploadRecords.prefix, page.after);
  const entries = await reader.scan(range, { limit: page.limit });
  const all = entries.flatMap(({ key, value }) => {
    const record = readable(value, uploadRecords.decode);
    return record === null ? [] : { id: uploadRecords.idOf(key), ...record };
  });
  const uploads = all.filter((upload) => upload.startedMs < page.beforeMs);
  const last = entries[page.limit - 1];
  return { uploads, next: last === undefined ? null : uploadRecords.idOf(last.key) };
}
