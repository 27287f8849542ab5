// Reads blobs over the link to an upstream registry, whole or as deltas, within the project's speed limit.

import { type Env, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import {
  DeltaLink,
  type RemoteBlob,
  type RemoteFailure,
  type RemoteRepository,
} from "@sampan/oci/remote";
import { downloadAsDelta } from "./delta-downloads.ts";
import { type CacheDeps, type CachedRepository, limitOf } from "./upstream.ts";

/** Harbor's `proxy_speed_kb` is in kilobits per second. */
const bytesPerKilobit = 128;
/** Beyond this many measured links the least recently used is forgotten. */
const linksMax = 1_000;

export interface BlobRead {
  readonly repository: CachedRepository;
  readonly digest: Digest;
  readonly size: number | undefined;
  readonly signal: AbortSignal;
  /** Runs whenever bytes have crossed the link. */
  onProgress?(): void;
}

/** A stream throws at its end if the digest does not match. */
export interface BlobReads {
  /** Uses no local storage. */
  whole(read: BlobRead): Promise<Result<RemoteBlob, RemoteFailure>>;
  quickest(read: BlobRead): Promise<Result<RemoteBlob, RemoteFailure>>;
}

export function createBlobReads(env: Env, { store, deltas }: CacheDeps): BlobReads {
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

  /** Limits, counts and times the bytes that cross the link. */
  async function* carry(read: BlobRead, blob: RemoteBlob): AsyncGenerator<Uint8Array> {
    using timing = linkOf(read.repository).time(blob.bytes);
    for await (const chunk of timing.count(paced(env, read, blob))) {
      received.add(chunk.length, { project: read.repository.project.name });
      read.onProgress?.();
      yield chunk;
    }
  }

  async function whole(
    read: BlobRead,
    upstream: RemoteRepository,
  ): Promise<Result<RemoteBlob, RemoteFailure>> {
    const { digest, size, signal } = read;
    const blob = await upstream.getBlob(digest, size === undefined ? { signal } : { signal, size });
    return blob.ok ? ok({ bytes: blob.value.bytes, stream: carry(read, blob.value) }) : blob;
  }

  return {
    whole: async (read) => whole(read, await read.repository.upstream(read.signal)),
    async quickest(read) {
      const { repository, digest, size, signal } = read;
      const upstream = await repository.upstream(signal);
      if (deltas === undefined) return await whole(read, upstream);
      const rebuilt = await downloadAsDelta(env, {
        store,
        deltas,
        digest,
        size,
        signal,
        upstream,
        repository: repository.name,
        link: linkOf(repository),
        carry: (part) => carry(read, part),
        onSaved: (bytes) => saved.add(bytes, { project: repository.project.name }),
      });
      return rebuilt === null ? await whole(read, upstream) : ok(rebuilt);
    },
  };
}

/** Returns bytes per millisecond. */
function speedLimitOf({ project }: CachedRepository): number {
  return (limitOf(project, "proxy_speed_kb") * bytesPerKilobit) / 1_000;
}

/** Applies the project's speed limit. */
async function* paced(env: Env, read: BlobRead, blob: RemoteBlob): AsyncGenerator<Uint8Array> {
  const bytesPerMs = speedLimitOf(read.repository);
  // With a low limit, small steps keep the clients' connections from looking stalled.
  const stepBytes = Math.ceil(bytesPerMs * 1_000);
  let dueMs = env.clock.monotonic();
  for await (const chunk of blob.stream) {
    for (let offset = 0; offset < chunk.length; offset += stepBytes) {
      const part = chunk.subarray(offset, offset + stepBytes);
      const nowMs = env.clock.monotonic();
      // A pause of the upstream earns a burst of at most one second.
      dueMs = Math.max(dueMs, nowMs - 1_000) + part.length / bytesPerMs;
      if (dueMs > nowMs) await env.clock.sleep(dueMs - nowMs, read.signal);
      yield part;
    }
  }
}
