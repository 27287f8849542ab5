// Transfers one blob from an upstream registry. It is committed like an upload, so the quota applies,
// and what a crash leaves expires like an abandoned upload.

import { type Env, err, IoError, ok } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { memoryBudget } from "@sampan/env/memory";
import type { ByteRange, Digest } from "@sampan/oci/model";
import { DeltaLink, type RemoteBlob, type RemoteRepository } from "@sampan/oci/remote";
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
import { downloadAsDelta } from "./delta-downloads.ts";
import { Spool } from "./spool.ts";
import type { CacheDeps, CachedRepository, Fetched } from "./upstream.ts";
import { limitOf, storageThrew, storeFailed } from "./upstream.ts";

/** The number of repositories that are searched for a copy of the blob in the same project. */
const mountCandidatesMax = 100;
/** Harbor's `proxy_speed_kb` is in kilobits per second. */
const bytesPerKilobit = 128;
/** Beyond this many measured links the least recently used is forgotten. */
const linksMax = 1_000;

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

export function createBlobTransfers(env: Env, { store, blobs, deltas }: CacheDeps): BlobTransfers {
  const slots = new Map<number, { readonly limit: number; readonly semaphore: Semaphore }>();
  const received = env.metrics.counter("sampan_registry_proxy_cache_upstream_bytes_total", {
    help: "Blob bytes that proxy cache projects downloaded from their upstream registries.",
    labels: ["project"],
  });
  const saved = env.metrics.counter("sampan_registry_proxy_cache_delta_saved_bytes_total", {
    help: "Blob bytes that proxy cache projects did not download, because they rebuilt them from deltas.",
    labels: ["project"],
  });
  const links = new BoundedCache<string, DeltaLink>({ max: linksMax });

  /** The speed limit is part of the link, so a new limit starts a new measurement. */
  function linkOf(repository: CachedRepository): DeltaLink {
    const bytesPerMs = speedLimitOf(repository);
    const key = `${repository.project.registryId} ${bytesPerMs}`;
    const link = links.get(key) ?? new DeltaLink(env.clock, bytesPerMs);
    links.set(key, link);
    return link;
  }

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

  async function openAsDelta(
    transfer: Transfer,
    upstream: RemoteRepository,
  ): Promise<RemoteBlob | null> {
    if (deltas === undefined) return null;
    const { repository, digest, size, signal } = transfer;
    return await downloadAsDelta(env, {
      store,
      deltas,
      upstream,
      digest,
      size,
      signal,
      repository: repository.name,
      link: linkOf(repository),
      carry: (part) => carry(transfer, part),
      onSaved: (bytes) => saved.add(bytes, { project: repository.project.name }),
    });
  }

  async function download(transfer: Transfer): Promise<Fetched<null>> {
    const { repository, digest, size, signal } = transfer;
    const upstream = await repository.upstream(signal);
    let blob = await openAsDelta(transfer, upstream);
    if (!blob) {
      const whole = await upstream.getBlob(
        digest,
        size === undefined ? { signal } : { signal, size },
      );
      if (!whole.ok) return whole;
      blob = { bytes: whole.value.bytes, stream: carry(transfer, whole.value) };
    }
    transfer.state.bytes = blob.bytes;
    return save(transfer, blob).catch((error: unknown) => {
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
    await spool.fill(receive(transfer, blob.stream), memoryBudget(env));
    transfer.state.isVerified = true;
  }

  /** Limits, counts and times the bytes that cross the link. */
  async function* carry(
    transfer: Omit<Transfer, "onStart">,
    blob: RemoteBlob,
  ): AsyncGenerator<Uint8Array> {
    using timing = linkOf(transfer.repository).time(blob.bytes);
    for await (const chunk of timing.count(paced(env, transfer, blob))) {
      received.add(chunk.length, { project: transfer.repository.project.name });
      transfer.state.progressMs = env.clock.monotonic();
      yield chunk;
    }
  }

  /** Throws at the end if the digest does not match. */
  async function* receive(
    transfer: Transfer,
    stream: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of stream) {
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
      const upstream = await wanted.repository.upstream(signal);
      const blob = await upstream.getBlob(wanted.digest, { signal, size: wanted.size });
      if (!blob.ok) throw new IoError("interrupted", blob.error.message);
      let position = 0;
      let last: Uint8Array | null = null;
      for await (const chunk of carry({ ...wanted, signal, state: newState() }, blob.value)) {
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

/** Returns bytes per millisecond. */
function speedLimitOf({ project }: CachedRepository): number {
  return (limitOf(project, "proxy_speed_kb") * bytesPerKilobit) / 1_000;
}

/** Applies the project's speed limit. */
async function* paced(
  env: Env,
  transfer: Omit<Transfer, "onStart">,
  blob: RemoteBlob,
): AsyncGenerator<Uint8Array> {
  const bytesPerMs = speedLimitOf(transfer.repository);
  // With a low limit, small steps keep the clients' connections from looking stalled.
  const stepBytes = Math.ceil(bytesPerMs * 1_000);
  let dueMs = env.clock.monotonic();
  for await (const chunk of blob.stream) {
    for (let offset = 0; offset < chunk.length; offset += stepBytes) {
      const part = chunk.subarray(offset, offset + stepBytes);
      const nowMs = env.clock.monotonic();
      // A pause of the upstream earns a burst of at most one second.
      dueMs = Math.max(dueMs, nowMs - 1_000) + part.length / bytesPerMs;
      if (dueMs > nowMs) await env.clock.sleep(dueMs - nowMs, transfer.signal);
      yield part;
    }
  }
}
