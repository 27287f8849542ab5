// Opens, measures, hashes and discards uploads, whether their bytes are staged or in the blob store. The
// handlers in endpoints/uploads.ts turn the results into responses.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Digest, digestAlgorithm } from "@sampan/oci/model";
import {
  type BlobLocation,
  type BlobStat,
  type BlobStore,
  type BlobUpload,
  uploadConflict,
  withSnapshot,
} from "../../../base/index.ts";
import { findLocations } from "../../blobs/locations.ts";
import { deleteUpload, findUpload, type Upload } from "../../uploads/uploads.ts";
import type { UploadBuffers } from "../upload-buffers.ts";
import type { HashPool } from "./hash-pool.ts";
import type { UploadSession } from "./sessions.ts";
import { changedByAnother, StagedUpload, type StagingDeps } from "./staged-upload.ts";
import { hashStored } from "./stored-hash.ts";

export type UploadFile = BlobUpload & Partial<Pick<StagedUpload, "held" | "forgetAppended">>;

/** Returns null if the upload's bytes are gone. */
export async function openUpload(deps: StagingDeps, upload: Upload): Promise<UploadFile | null> {
  const { staged, location } = upload;
  if (staged === undefined) return await deps.blobs.open(location);
  return new StagedUpload(deps, upload, staged.bytes);
}

/** Returns null if the upload's bytes are gone. */
export async function statUpload(blobs: BlobStore, upload: Upload): Promise<BlobStat | null> {
  const { staged, location } = upload;
  if (staged === undefined) return await blobs.stat(location);
  return { bytes: staged.bytes.byteLength, modifiedMs: staged.modifiedMs };
}

export interface UploadFilesDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly pool: UploadBuffers;
  readonly hashes: HashPool;
}

/**
 * Returns the digest of the stored bytes: from the session's hash if it covers them, or else by
 * rereading.
 */
export async function digestOfStored(
  deps: UploadFilesDeps,
  upload: { readonly session: UploadSession; readonly file: UploadFile },
  expected: Digest,
): Promise<Digest> {
  const { session, file } = upload;
  const algorithm = digestAlgorithm(expected);
  const { hash } = session;
  session.hash = null;
  if (hash?.algorithm === algorithm && hash.bytes === file.bytes) {
    const hex = await hash.finish();
    if (hex !== null) return `${algorithm}:${hex}` as Digest;
  }
  hash?.abandon();
  const bytes = file.held?.() ?? null;
  if (bytes !== null) return await hashStored(deps, { type: "bytes", bytes }, algorithm);
  const body = deps.blobs.body(file.location, { start: 0, end: file.bytes });
  return await hashStored(deps, body, algorithm);
}

interface DiscardDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

/**
 * Deletes the upload's record and then its bytes, so that no record references missing bytes. The
 * bytes are deleted only if the record was, because they may otherwise belong to a blob. The sweep
 * removes what a failure in between leaves.
 */
export async function discardUpload(
  deps: DiscardDeps,
  upload: Upload,
): ReturnType<typeof deleteUpload> {
  const { repository, id } = upload;
  const deleted = await deleteUpload(deps.store, { repository, id });
  if (deleted.ok && deleted.value.staged === undefined) {
    await deps.blobs.delete(deleted.value.location);
  }
  return deleted;
}

/** Discards a staged upload. Throws `uploadConflict` if another request has changed its bytes. */
export async function discardStaged(
  store: Store,
  upload: Upload,
  ifStaged: Uint8Array,
): Promise<void> {
  const deleted = await deleteUpload(store, {
    repository: upload.repository,
    id: upload.id,
    ifStaged,
  });
  if (!deleted.ok && deleted.error.code === "upload-unknown") throw changedByAnother();
}

/**
 * Deletes the copy that a request wrote to finish a staged upload, after its transaction was refused.
 * Once the upload is no longer staged, a location without an owner never gets one.
 */
export async function discardCopy(
  deps: DiscardDeps,
  { repository, id }: Upload,
  location: BlobLocation,
): Promise<void> {
  const [upload, [owner]] = await withSnapshot(deps.store, (reader) =>
    Promise.all([findUpload(reader, repository, id), findLocations(reader, [location])]),
  );
  if (upload?.staged === undefined && owner === null) await deps.blobs.delete(location);
}

/**
 * Like `discardUpload`, but logs errors and leaves the rest to the sweep. Returns true on success.
 */
export async function tryDiscard(env: Env, deps: DiscardDeps, upload: Upload): Promise<boolean> {
  try {
    return (await discardUpload(deps, upload)).ok;
  } catch (error) {
    const message = errorMessage(error);
    env.log.warn("cannot delete an upload", { upload: upload.id, error: message });
    return false;
  }
}

export async function keepsBytes({ blobs }: DiscardDeps, upload: Upload): Promise<boolean> {
  return upload.staged === undefined && (await blobs.mayBeAcknowledged?.(upload.location)) === true;
}

/**
 * Discards an upload whose client has gone. If that client may have finished it, only the record is
 * deleted, and the sweep treats the bytes like any other orphan.
 */
export async function discardIdle(env: Env, deps: DiscardDeps, upload: Upload): Promise<boolean> {
  const { repository, id } = upload;
  if (await keepsBytes(deps, upload)) {
    return (await deleteUpload(deps.store, { repository, id })).ok;
  }
  return await tryDiscard(env, deps, upload);
}

/**
 * These failures are caused by the client, so the stored bytes are valid and the upload can resume.
 */
const bodyFailures: readonly string[] = ["aborted", "stalled", "too-large"];

/** Returns true if the writer's bytes may not be what the upload holds. */
export function isBlobFailure(error: unknown): boolean {
  return error instanceof IoError && !bodyFailures.includes(error.code);
}

/**
 * Returns true for a failure that leaves the acknowledged bytes intact. After a conflict the other
 * writer may still finish the upload, and after an outage its client may.
 */
export function keepsUpload(error: unknown): boolean {
  const code = errorCode(error);
  return code === uploadConflict || code === "unavailable";
}
