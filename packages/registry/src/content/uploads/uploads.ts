// Records of upload sessions in progress. The record owns the location of the bytes, which protects
// them from the orphan sweep. Only the blob store tracks the offset, so a PATCH writes no metadata.
//
// A staged upload (ADR 0040) has its bytes in the record instead. Nothing is ever stored at its location,
// so a registry that does not know the field takes the upload for unknown.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { BlobLocation } from "../../blobs/blobs.ts";
import { projectOf } from "../../core/project-name.ts";
import { quotaKey } from "../../features/quotas/quota-keys.store.ts";
import { locationKey, readKey, uploadKey, uploadsRange } from "../../meta/keys.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { runTransaction, unlessDone } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, unlessUnreadable } from "../../meta/record-bytes.ts";
import { encodeLocation } from "../blobs/locations.ts";
import { admissionKeys, type ProjectUnknown, refusalIn } from "../project-admission.ts";

const uploadVersion = 1;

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

interface UploadFields extends Omit<Upload, "id" | "isLimited" | "staged"> {
  readonly staged?: { readonly base64: string; readonly modifiedMs: number };
}

function encodeUpload(upload: Upload): Uint8Array {
  const { id: _, isLimited: __, staged, ...fields } = upload;
  if (staged === undefined) return encodeJson(uploadVersion, fields);
  const base64 = Buffer.from(staged.bytes).toString("base64");
  return encodeJson(uploadVersion, {
    ...fields,
    staged: { base64, modifiedMs: staged.modifiedMs },
  });
}

export function decodeUpload(id: string, bytes: Uint8Array): Upload {
  const fields = decodeJson<UploadFields>(bytes, uploadVersion);
  const { repository, location, startedMs, actor, staged } = fields;
  const upload = { id, repository, location, startedMs, actor };
  if (staged === undefined) return upload;
  const { base64, modifiedMs } = staged;
  return { ...upload, staged: { bytes: Buffer.from(base64, "base64"), modifiedMs } };
}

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
    const keys = project === null ? [] : [quotaKey(project), ...admissionKeys(project)];
    const [quota = null, ...admission] = await transaction.getMany(keys);
    const refusal = refusalIn(admission);
    if (refusal !== null) return unlessDone(err(refusal), attempt);
    putUpload(transaction, upload);
    return ok(withLimit(upload, quota));
  });
}

function putUpload(transaction: Transaction, upload: Upload): void {
  const { id, location, staged } = upload;
  transaction.put(uploadKey(id), encodeUpload(upload));
  if (staged !== undefined) return;
  transaction.put(locationKey(location), encodeLocation({ type: "upload", id }));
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
    const value = await transaction.get(uploadKey(from.id));
    if (value === null) return changed;
    const { staged, ...upload } = decodeUpload(from.id, value);
    const isDone =
      "staged" in change ? holds(staged, change.staged.bytes) : upload.location === change.location;
    if (isDone && attempt.mayBeDone) return ok(null);
    if (!holds(staged, from.bytes)) return changed;
    putUpload(transaction, { ...upload, ...change });
    return ok(null);
  });
}

function holds(staged: StagedBytes | undefined, bytes: Uint8Array): boolean {
  return staged !== undefined && Buffer.compare(staged.bytes, bytes) === 0;
}

function withLimit(upload: Upload, quota: Uint8Array | null): Upload {
  return quota === null ? upload : { ...upload, isLimited: true };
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
  const [value = null, quota = null] = await reader.getMany([uploadKey(id), quotaKey(project)]);
  if (value === null) return null;
  const upload = decodeUpload(id, value);
  return upload.repository === repository ? withLimit(upload, quota) : null;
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
    transaction.delete(uploadKey(upload.id));
    transaction.delete(locationKey(upload.location));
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
  return (await reader.get(locationKey(location))) !== null;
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
  const entries = await reader.scan(uploadsRange(page.after), { limit: page.limit });
  const all = entries.flatMap(
    ({ key, value }) => unlessUnreadable(() => decodeUpload(readKey(key).text(), value)) ?? [],
  );
  const uploads = all.filter((upload) => upload.startedMs < page.beforeMs);
  const last = entries[page.limit - 1];
  return { uploads, next: last === undefined ? null : readKey(last.key).text() };
}
