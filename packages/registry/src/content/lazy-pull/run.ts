// One run of a conversion, and the blobs that it writes. They take the path of a client's upload, so the
// quota, the sweep and garbage collection treat them alike.

import { type Env, errorMessage, IoError, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import type { convertLayer } from "@sampan/oci/layers";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type BlobStore,
  type BlobUpload,
  FinalJobError,
  type JobLog,
  JobPostponed,
  readConfiguration,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { commitBlob } from "../blobs/blob-links.ts";
import { describeExcess, type QuotaExcess } from "../quotas/quota.core.ts";
import { noteRefusal } from "../quotas/quotas.store.ts";
import { createUpload, deleteUpload } from "../uploads/uploads.ts";
import { conversionRecords } from "./conversions.store.ts";

export interface ConversionDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Stores the piece hashes of a blob, and never rejects. */
  readonly hashPieces?: ((digest: Digest) => Promise<unknown>) | undefined;
  /** The default uses a worker thread and a temporary file, which a simulation must replace. */
  readonly convertLayer?: typeof convertLayer | undefined;
}

export interface Run extends ConversionDeps {
  readonly env: Env;
  readonly repository: RepositoryName;
  /** The original. */
  readonly digest: Digest;
  readonly task: number;
  /** Counts the runs of the task, as its lease does. */
  readonly run: number;
  readonly actor: string;
  readonly log: JobLog;
  readonly signal: AbortSignal;
  /** The blobs that it has given the repository, and that no copy references yet. */
  readonly linked: Set<Digest>;
}

/** The original was deleted, or the request withdrawn. */
export class Unwanted extends Error {}

export const readOnlyWaitMs = 10_000;

export function postponed({ repository, digest }: Run, waitMs: number): JobPostponed {
  return new JobPostponed(waitMs, { repository, digest });
}

/** Throws unless the run may write. Call it after each long step. */
export async function checkRun(run: Run): Promise<void> {
  run.signal.throwIfAborted();
  const [record, { read_only }] = await withSnapshot(run.store, (reader) =>
    Promise.all([conversionRecords.get(reader, run), readConfiguration(reader)]),
  );
  if (read_only) throw postponed(run, readOnlyWaitMs);
  if (record?.task !== run.task) throw new Unwanted();
}

/** Only a full quota is final. A retry finds out whether the original is gone. */
export async function writeError(
  { store, repository, actor, env }: Run,
  failure: { readonly code: string } | QuotaExcess,
): Promise<Error> {
  if (!("hardBytes" in failure)) {
    return new IoError("unavailable", `cannot store the copy: ${failure.code}`);
  }
  await noteRefusal(store, { repository, actor, nowMs: env.clock.now() });
  return new FinalJobError(describeExcess(failure));
}

export async function change<Value>(
  run: Run,
  body: (transaction: Transaction) => Promise<Value>,
): Promise<Value> {
  const result = await runTransaction<Value, never>(run.store, async (transaction) =>
    ok(await body(transaction)),
  );
  if (!result.ok) throw await writeError(run, result.error);
  return result.value;
}

/** `write` returns the digest of what it has appended, or null to have that discarded. */
export async function storeBlob<Result>(
  run: Run,
  uploadId: string,
  write: (
    upload: BlobUpload,
  ) => Promise<{ readonly digest: Digest | null; readonly result: Result }>,
): Promise<Result> {
  const { env, store, blobs, repository, actor } = run;
  const upload = await blobs.create();
  const { location } = upload;
  let isCommitted = false;
  try {
    // The record keeps the sweep away from a conversion that takes hours.
    const record = { id: uploadId, repository, location, actor, startedMs: env.clock.now() };
    const created = await createUpload(store, record);
    if (!created.ok) throw await writeError(run, created.error);
    const { digest, result } = await write(upload);
    if (digest === null) return result;
    await upload.commit();
    await checkRun(run);
    run.linked.add(digest);
    const committed = await commitBlob(store, {
      repository,
      digest,
      location,
      bytes: upload.bytes,
      uploadId,
      isStored: async (blob) =>
        blob.isDamaged !== true && (await blobs.stat(blob.location))?.bytes === blob.bytes,
      nowMs: env.clock.now(),
    });
    if (!committed.ok) throw await writeError(run, committed.error);
    isCommitted = true;
    if (committed.value.surplus !== null) await blobs.delete(committed.value.surplus);
    return result;
  } finally {
    if (!isCommitted) {
      // The bytes are not needed, so it does not matter whether their last writes have succeeded.
      await upload.close().catch(() => {});
      await discardUpload(run, { repository, uploadId });
    }
  }
}

/** If this fails, the upload expires. One that has become a blob is left alone. */
export async function discardUpload(
  { env, store, blobs }: Run,
  { repository, uploadId: id }: { readonly repository: RepositoryName; readonly uploadId: string },
): Promise<void> {
  try {
    const deleted = await deleteUpload(store, { repository, id });
    if (deleted.ok) await blobs.delete(deleted.value.location);
  } catch (error) {
    env.log.warn("cannot delete an upload", { upload: id, error: errorMessage(error) });
  }
}
