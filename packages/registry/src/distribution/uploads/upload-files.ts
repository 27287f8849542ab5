// Computes the digest of an upload's stored bytes, and discards uploads. The handlers in
// endpoints/uploads.ts turn the results into responses.

import { type Env, errorMessage, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Digest, digestAlgorithm } from "@sampan/oci/model";
import type { BlobStore, BlobUpload } from "../../blobs/blobs.ts";
import { deleteUpload, type Upload } from "../../content/uploads/uploads.ts";
import type { BufferPool } from "../buffer-pool.ts";
import type { HashPool } from "./hash-pool.ts";
import type { UploadSession } from "./sessions.ts";
import { hashStored } from "./stored-hash.ts";

export interface UploadFilesDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly pool: BufferPool;
  readonly hashes: HashPool;
}

/**
 * Returns the digest of the stored bytes: from the session's hash if it covers them, or else by
 * rereading.
 */
export async function digestOfStored(
  deps: UploadFilesDeps,
  upload: { readonly session: UploadSession; readonly file: BlobUpload },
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
  if (deleted.ok) await deps.blobs.delete(deleted.value.location);
  return deleted;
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

/**
 * These failures are caused by the client, so the stored bytes are valid and the upload can resume.
 */
const bodyFailures: readonly string[] = ["aborted", "stalled", "too-large"];

/** Returns true for a failure after which the content of the location is unknown. */
export function isBlobFailure(error: unknown): boolean {
  return error instanceof IoError && !bodyFailures.includes(error.code);
}
