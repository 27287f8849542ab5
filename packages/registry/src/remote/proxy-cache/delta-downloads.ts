// Gets a blob from an upstream Sampan as a delta against one that the cache has.

import type { Scratch } from "@sampan/delta";
import { type Env, IoError } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import {
  type ByteRange,
  createDigester,
  type Digest,
  digestAlgorithm,
  linkProbeBytes,
  type RepositoryName,
} from "@sampan/oci/model";
import {
  chooseDelta,
  type DeltaLink,
  type DeltaPair,
  type DeltaRoute,
  openDelta,
  orWholeBlob,
  type RemoteBlob,
  type RemoteRepository,
} from "@sampan/oci/remote";
import { withSnapshot } from "../../base/index.ts";
import { type Deltas, type FoundBlob, findBlob } from "../../content/index.ts";

export interface DeltaDownload {
  readonly store: Store;
  readonly deltas: Deltas;
  readonly upstream: RemoteRepository;
  readonly link: DeltaLink;
  readonly repository: RepositoryName;
  readonly digest: Digest;
  readonly size: number | undefined;
  readonly signal: AbortSignal;
  /** Applies the speed limit to bytes from the upstream, and counts them. */
  carry(blob: RemoteBlob): AsyncIterable<Uint8Array>;
  onSaved(bytes: number): void;
}

/** While a blob is rebuilt, its clients get this much of it from the upstream, so that none times out. */
const keepAliveBytes = 1024;
const keepAliveMs = 5_000;

/**
 * Returns null if the blob should be downloaded whole. If the delta fails later, the stream continues with
 * the upstream's blob. It throws at its end if the digest does not match.
 */
export async function downloadAsDelta(
  env: Env,
  download: DeltaDownload,
): Promise<RemoteBlob | null> {
  const { store, deltas, upstream, link, repository, digest, signal, carry } = download;
  if (upstream.deltas === undefined) return null;

  async function findBase(base: Digest): Promise<FoundBlob | null> {
    const blob = await withSnapshot(store, (reader) => findBlob(reader, repository, base));
    return blob?.isDamaged === true ? null : blob;
  }

  async function* readRange(range: ByteRange): AsyncGenerator<Uint8Array> {
    const part = await upstream.getBlob(digest, { range, signal });
    if (!part.ok) throw new IoError("refused", part.error.message);
    yield* carry(part.value);
  }

  const route: DeltaRoute = {
    source: upstream.deltas,
    link,
    signal,
    hasBase: async (base) => (await findBase(base)) !== null,
    // `carry` has a timing of its own.
    probe: () => Array.fromAsync(readRange({ start: 0, end: linkProbeBytes })),
  };

  async function rebuild(pair: DeltaPair): Promise<Scratch | null> {
    const base = await findBase(pair.base);
    const delta = base && (await openDelta(route, pair));
    if (!delta) return null;
    const waitMs = Math.max(link.savedMs(pair.size, delta.bytes), 0);
    const request = { base, delta: carry(delta), digest, size: pair.size, waitMs, signal };
    const rebuilt = await deltas.rebuild(request).finally(() => delta.discard());
    if (rebuilt !== null) download.onSaved(pair.size - delta.bytes);
    return rebuilt;
  }

  async function* assemble(pair: DeltaPair): AsyncGenerator<Uint8Array> {
    const rebuilding = orWholeBlob(rebuild(pair), signal).then((blob) => ({ blob }));
    let start = 0;
    try {
      while ((await waitAtMost(env, keepAliveMs, rebuilding)) === null) {
        const end = Math.min(start + keepAliveBytes, pair.size - 1);
        if (end > start) yield* readRange({ start, end });
        start = end;
      }
      const { blob } = await rebuilding;
      yield* blob?.read(start) ?? readRange({ start, end: pair.size });
    } finally {
      rebuilding.then(({ blob }) => blob?.[Symbol.dispose]()).catch(() => {});
    }
  }

  async function* verified(pair: DeltaPair): AsyncGenerator<Uint8Array> {
    const digester = createDigester(digestAlgorithm(digest));
    let bytes = 0;
    for await (const chunk of assemble(pair)) {
      digester.update(chunk);
      bytes += chunk.length;
      yield chunk;
    }
    if (digester.finish() !== digest || bytes !== pair.size)
      throw new IoError("corrupt", `digest mismatch: the upstream's content is not ${digest}`);
  }

  const pair = await orWholeBlob(chooseDelta(route, digest, download.size), signal);
  if (pair === null || (download.size ?? pair.size) !== pair.size) return null;
  return { bytes: pair.size, stream: verified(pair) };
}
