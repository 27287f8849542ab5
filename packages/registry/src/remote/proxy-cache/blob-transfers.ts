// Transfers one blob from an upstream registry. It is committed like an upload, so the quota applies,
// and what a crash leaves expires like an abandoned upload.

import { type Env, err, IoError, ok } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { memoryBudget } from "@sampan/env/memory";
import type { ByteRange, Digest } from "@sampan/oci/model";
import type { RemoteBlob } from "@sampan/oci/remote";
import {
  type BlobUpload,
  isReadOnly,
  projectOf,
  proxyCacheActor,
  withSnapshot,
} from "../../base/index.ts";
import {
  commitBlob,
  createUpload,
  deleteUpload,
  type FoundBlob,
  findBlob,
  listBlobRepositories,
  mountBlob,
  readBlobRecord,
} from "../../content/index.ts";
import { createBlobReads } from "./blob-reads.ts";
import { Spool } from "./spool.ts";
import type { CacheDeps, CachedRepository, Fetched } from "./upstream.ts";
import { limitOf, storageThrew, storeFailed } from "./upstream.ts";

/** The number of repositories that are searched for a copy of the blob in the same project. */
const mountCandidatesMax = 100;

export interface Wanted {
  readonly repository: CachedRepository;
  readonly digest: Digest;
  readonly size: number | undefined;
}

interface Transfer extends Wanted {
  readonly signal: AbortSignal;
  readonly state: TransferState;
  onStart(spool: Spool): void;
}

interface TransferState {
  /** The size that the upstream has announced. */
  bytes: number;
  progressMs: number;
  /** The upstream's stream threw. Any other error during a download is a local one. */
  isBroken: boolean;
  /** The spool holds the whole blob, and its digest matches. */
  isVerified: boolean;
}

export function newState(): TransferState {
  return { bytes: 0, progressMs: Number.NEGATIVE_INFINITY, isBroken: false, isVerified: false };
}

export interface BlobTransfers {
  /** Stores the blob, unless the repository has it. Throws if the upstream fails. */
  store(transfer: Transfer): Promise<Fetched<null>>;
  /** Reads a range for one client, without any local storage. */
  passThrough(
    wanted: Wanted & { readonly size: number },
    range: ByteRange,
  ): AsyncIterable<Uint8Array>;
}

export function createBlobTransfers(env: Env, deps: CacheDeps): BlobTransfers {
  const { store, blobs } = deps;
  const slots = new Map<number, { readonly limit: number; readonly semaphore: Semaphore }>();
  const reads = createBlobReads(env, deps);

  function slotsOf({ project }: CachedRepository): Semaphore {
    const limit = limitOf(project, "max_upstream_conn");
    const known = slots.get(project.id);
    if (known?.limit === limit) return known.semaphore;
    const semaphore = new Semaphore(limit);
    slots.set(project.id, { limit, semaphore });
    return semaphore;
  }

  async function isWhole({ isDamaged, location, bytes }: FoundBlob): Promise<boolean> {
    return isDamaged !== true && (await blobs.stat(location))?.bytes === bytes;
  }

  /** Returns true if the repository has the blob, or got it from another one of its project. */
  async function findOrMount({ repository, digest, signal }: Transfer): Promise<boolean> {
    const { name, project } = repository;
    const [own, record] = await withSnapshot(store, (reader) =>
      Promise.all([findBlob(reader, name, digest), readBlobRecord(reader, digest)]),
    );
    if (record === null || !(await isWhole(record).catch(storageThrew))) return false;
    if (own !== null) return true;
    const holders = await withSnapshot(store, (reader) =>
      listBlobRepositories(reader, digest, mountCandidatesMax),
    );
    const from = holders.find((holder) => projectOf(holder) === project.name);
    if (from === undefined || (await isReadOnly(store))) return false;
    if (!(await (await repository.upstream(signal)).headBlob(digest, signal)).ok) return false;
    const mount = { repository: name, digest, from, nowMs: env.clock.now() };
    return (await mountBlob(store, mount).catch(storageThrew)).ok;
  }

  async function download(transfer: Transfer): Promise<Fetched<null>> {
    const onProgress = (): void => {
      transfer.state.progressMs = env.clock.monotonic();
    };
    const blob = await reads.quickest({ ...transfer, onProgress });
    if (!blob.ok) return blob;
    transfer.state.bytes = blob.value.bytes;
    return save(transfer, blob.value).catch((error: unknown) => {
      if (transfer.state.isBroken) throw error;
      return storageThrew(error);
    });
  }

  async function save(transfer: Transfer, blob: RemoteBlob): Promise<Fetched<null>> {
    const { repository, digest } = transfer;
    if (await isReadOnly(store)) {
      await spoolBlob(transfer, blob, null);
      return err({ code: "read-only" });
    }
    const upload = await blobs.create();
    // Without a record, the orphan sweep would delete the bytes of a long download.
    const record = {
      id: env.random.uuid(),
      repository: repository.name,
      location: upload.location,
    };
    let isStored = false;
    try {
      const startedMs = env.clock.now();
      const created = await createUpload(store, { ...record, startedMs, actor: proxyCacheActor });
      if (!created.ok) return storeFailed(created.error);
      await upload.expect?.(blob.bytes, "rest");
      await spoolBlob(transfer, blob, upload);
      if (await isReadOnly(store)) return err({ code: "read-only" });
      await upload.commit();
      const committed = await commitBlob(store, {
        repository: repository.name,
        digest,
        location: upload.location,
        bytes: blob.bytes,
        uploadId: record.id,
        isStored: isWhole,
        nowMs: env.clock.now(),
      });
      if (!committed.ok) return storeFailed(committed.error);
      isStored = true;
      if (committed.value.surplus !== null) await blobs.delete(committed.value.surplus);
      return ok(null);
    } finally {
      if (!isStored) {
        await upload.close().catch(() => {});
        // If the record is gone, an undetermined commit may have turned the bytes into a blob.
        if ((await deleteUpload(store, record)).ok) await blobs.delete(upload.location);
      }
    }
  }

  async function spoolBlob(
    transfer: Transfer,
    blob: RemoteBlob,
    upload: BlobUpload | null,
  ): Promise<void> {
    const spool = await Spool.open(env, blobs, { upload, bytes: blob.bytes });
    transfer.onStart(spool);
    await spool.fill(receive(transfer, blob), memoryBudget(env));
    transfer.state.isVerified = true;
  }

  /** Throws at the end if the digest does not match. */
  async function* receive(transfer: Transfer, blob: RemoteBlob): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of blob.stream) {
        transfer.state.progressMs = env.clock.monotonic();
        yield chunk;
      }
    } catch (error) {
      transfer.state.isBroken = true;
      throw error;
    }
  }

  /** Reads from the blob's start, so that its last chunk can be withheld until it is verified. */
  async function* passThrough(
    wanted: Wanted & { readonly size: number },
    range: ByteRange,
  ): AsyncGenerator<Uint8Array> {
    const stop = new AbortController();
    const { signal } = stop;
    const slot = slotsOf(wanted.repository);
    await slot.acquire();
    try {
      const blob = await reads.whole({ ...wanted, signal });
      if (!blob.ok) throw new IoError("interrupted", blob.error.message);
      let position = 0;
      let last: Uint8Array | null = null;
      for await (const chunk of blob.value.stream) {
        const part = chunk.subarray(Math.max(range.start - position, 0), range.end - position);
        position += chunk.length;
        if (position >= blob.value.bytes && range.end === blob.value.bytes) last = part;
        else if (part.length > 0) yield part;
        if (last === null && position >= range.end) return;
      }
      if (last !== null) yield last;
    } finally {
      slot.release();
      stop.abort();
    }
  }

  return {
    passThrough,
    async store(transfer) {
      if (await findOrMount(transfer)) return ok(null);
      return slotsOf(transfer.repository).run(1, () => download(transfer));
    },
  };
}
