// Transfers the blobs of a copy. A blob that the target has is skipped, one that another of its
// repositories has is mounted, and any other is streamed from the source, as a delta if that is quicker.

import type { Result } from "@sampan/env";
import { IoError, ok, withAnySignal } from "@sampan/env";
import type { Descriptor } from "../../model/index.ts";
import { orWholeBlob } from "../deltas/receiving.ts";
import { isDigestMismatch, isResumable } from "../distribution/push.ts";
import type { BlobSource } from "../distribution/uploads.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { copyDelta } from "./copy-delta.ts";
import type { CopyPlan, CopySource } from "./copy-plan.ts";
import { forEachRequest } from "./copy-requests.ts";
import type { CopyTarget } from "./copy-target.ts";

/** `present` means that the target already had the blob. */
export type BlobOutcome = "copied" | "mounted" | "present";

/** Receives progress updates. Must not throw. */
export interface CopyObserver {
  planned(blobs: readonly Descriptor[], manifests: number): void;
  /** `bytes` is the blob's progress so far. It decreases if a retry resends data. */
  moved(blob: Descriptor, bytes: number): void;
  finished(blob: Descriptor, outcome: BlobOutcome): void;
  /** A layer between two registries with deltas travels whole. */
  noDelta?(blob: Descriptor, reason: string): void;
}

export interface Copying {
  readonly source: CopySource;
  readonly target: CopyTarget;
  readonly observer: CopyObserver;
  readonly plan: Pick<CopyPlan, "localBlobs">;
}

/** The number of blobs by outcome, the total size of those that were copied, and what deltas saved of it. */
export type BlobTally = Record<BlobOutcome | "bytes" | "savedBytes", number>;

interface CopiedBlob {
  readonly outcome: BlobOutcome;
  readonly savedBytes?: number;
}

/** A larger blob is hashed only by the target, which must verify every upload anyway. */
const verifiedBytesMax = 4 * 1024 * 1024;

/** Copies blobs concurrently, largest first, so that the last to finish is a small one. */
export function copyBlobs(
  copying: Copying,
  blobs: readonly Descriptor[],
): Promise<Result<BlobTally, RemoteFailure>> {
  const failed = new AbortController();
  const signals = [copying.source.signal, failed.signal].filter((each) => each !== undefined);
  return withAnySignal(signals, (either) => copyUntilFailure(copying, blobs, failed, either));
}

/** The first failure aborts `failed`. `either` follows it and the caller's signal. */
async function copyUntilFailure(
  copying: Copying,
  blobs: readonly Descriptor[],
  failed: AbortController,
  either: AbortSignal,
): Promise<Result<BlobTally, RemoteFailure>> {
  const { blobsAtOnce, chunkBytes, limiter } = copying.target;
  const queue = blobs.toSorted((a, b) => b.size - a.size);
  const tally = { copied: 0, mounted: 0, present: 0, bytes: 0, savedBytes: 0 };
  // Under a bandwidth limit, more transfers would only make each of them slower.
  const limits = limiter === undefined ? copying.target : { blobsAtOnce };
  // Only blobs that take a single request use the spare ones.
  const isLong = ({ size }: Descriptor): boolean => isResumable(size, chunkBytes);
  const transfer = async (blob: Descriptor): Promise<Result<unknown, RemoteFailure>> => {
    if (failed.signal.aborted) return ok(null);
    try {
      const copied = await copyBlob(copying, blob, either);
      if (!copied.ok) {
        failed.abort();
        return copied;
      }
      const { outcome, savedBytes = 0 } = copied.value;
      tally[outcome] += 1;
      tally.savedBytes += savedBytes;
      if (outcome === "copied") tally.bytes += blob.size;
      copying.observer.finished(blob, outcome);
      return copied;
    } catch (error) {
      // Only the first error matters; the others are caused by the abort.
      if (failed.signal.aborted) return ok(null);
      failed.abort();
      throw error;
    }
  };
  const all = await forEachRequest(limits, queue, transfer, isLong);
  return all.ok ? ok(tally) : all;
}

async function copyBlob(
  copying: Copying,
  blob: Descriptor,
  signal: AbortSignal,
): Promise<Result<CopiedBlob, RemoteFailure>> {
  const { target } = copying;
  if (await isPresent(target, blob, signal)) return ok({ outcome: "present" });
  if (target.mounts === undefined) return await pushBlob(copying, blob, signal);
  return await target.mounts.exclusively(blob.digest, signal, async (waited) => {
    if (waited && (await isPresent(target, blob, signal))) return ok({ outcome: "present" });
    return await pushBlob(copying, blob, signal);
  });
}

async function isPresent(
  { repository, mounts, sessions, chunkBytes }: CopyTarget,
  { digest, size }: Descriptor,
  signal: AbortSignal,
): Promise<boolean> {
  // Some registries reject a HEAD on a repository that does not exist yet. The push reports any
  // real error.
  if (!(await repository.headBlob(digest, signal)).ok) return false;
  mounts?.add(digest);
  // A crash just after the end of an upload leaves its session behind.
  if (sessions !== undefined && isResumable(size, chunkBytes)) {
    if ((await sessions.load(digest)) !== null) await sessions.remove(digest);
  }
  return true;
}

async function pushBlob(
  copying: Copying,
  blob: Descriptor,
  signal: AbortSignal,
): Promise<Result<CopiedBlob, RemoteFailure>> {
  const { repository, mountFrom, mounts, chunkBytes, sessions, link } = copying.target;
  const isLocal = copying.plan.localBlobs?.has(blob.digest) === true;
  const holder = (isLocal ? null : mountFrom) ?? mounts?.find(blob.digest) ?? undefined;
  if (link !== undefined && !isLocal && holder === undefined) {
    const deltaBytes = await orWholeBlob(copyDelta(copying, blob, signal), signal, (reason) =>
      copying.observer.noDelta?.(blob, reason),
    );
    if (deltaBytes !== null && (await isPresent(copying.target, blob, signal))) {
      copying.observer.moved(blob, blob.size);
      mounts?.add(blob.digest);
      return ok({ outcome: "copied", savedBytes: blob.size - deltaBytes });
    }
  }
  // The time includes the target's response, because until then the bytes may be in socket buffers.
  using timing = link?.time(blob.size);
  const { bytes, read } = blobSource(copying, blob, signal);
  const timed: BlobSource["read"] = (start, end) =>
    timing?.count(read(start, end)) ?? read(start, end);
  const pushed = await repository.pushBlob(
    blob.digest,
    { bytes, read: timed },
    {
      mountFrom: holder,
      chunkBytes,
      sessions,
      signal,
    },
  );
  if (pushed.ok) {
    mounts?.add(blob.digest);
    return ok({ outcome: pushed.value === "mounted" ? "mounted" : "copied" });
  }
  if (!isDigestMismatch(pushed.error)) return pushed;
  const what = `digest mismatch: the content from the source is not ${blob.digest}`;
  throw new IoError("corrupt", `${what}; ${pushed.error.message}`);
}

/** Streams the source's blob from whichever offset the upload needs. */
function blobSource(
  { source, target, observer, plan }: Copying,
  blob: Descriptor,
  signal: AbortSignal,
): BlobSource {
  const { digest, size } = blob;
  const options = {
    size,
    signal,
    verify: size <= verifiedBytesMax,
    // A caller with sessions retries later, so it should learn soon that the source is down.
    faultsMax: target.sessions === undefined ? undefined : 1,
  };
  const open = async (start: number, end: number): Promise<AsyncIterable<Uint8Array>> => {
    const local = plan.localBlobs?.get(digest);
    if (local !== undefined) return local.read(start, end);
    const range = start === 0 && end === size ? {} : { range: { start, end } };
    const part = await source.repository.getBlob(digest, { ...options, ...range });
    if (!part.ok) throw new IoError("refused", part.error.message);
    return part.value.stream;
  };
  return {
    bytes: size,
    read: async function* (start, end) {
      if (start === end) return;
      const stream = await open(start, end);
      let passed = start;
      for await (const chunk of target.limiter?.throttle(stream, signal) ?? stream) {
        yield chunk;
        passed += chunk.length;
        observer.moved(blob, passed);
      }
      // The target would wait for the rest of the body until it times out.
      if (passed < end) {
        throw new IoError("corrupt", `the source has only ${passed} of ${size} bytes of ${digest}`);
      }
    },
  };
}
