// Gets a blob from an upstream Sampan as a delta against one that the cache has.

import type { Scratch } from "@sampan/delta";
import { type Env, err, errorMessage, IoError, withAnySignal } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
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
  type Attempt,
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

  const onWhole = (reason: string): void =>
    env.log.info("a layer travels whole", { repository, digest, reason });

  async function* readRange(range: ByteRange, until = signal): AsyncGenerator<Uint8Array> {
    const part = await upstream.getBlob(digest, { range, signal: until });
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

  async function rebuild(pair: DeltaPair): Attempt<Scratch> {
    const base = await findBase(pair.base);
    if (base === null) return err("the base has left the cache");
    const opened = await openDelta(route, pair);
    if (!opened.ok) return opened;
    const delta = opened.value;
    const waitMs = Math.max(link.savedMs(pair.size, delta.bytes), 0);
    const request = { base, delta: carry(delta), digest, size: pair.size, waitMs, signal };
    const rebuilt = await deltas.rebuild(request).finally(() => delta.discard());
    if (rebuilt.ok) download.onSaved(pair.size - delta.bytes);
    return rebuilt;
  }

  /** Yields the start of the blob slowly until `over` aborts. A read that fails is tried again later. */
  async function* trickle(size: number, over: AbortSignal): AsyncGenerator<Uint8Array> {
    let start = 0;
    for (;;) {
      await sleepUnlessAborted(env.clock, keepAliveMs, over);
      const end = Math.min(start + keepAliveBytes, size - 1);
      if (over.aborted || end === start) return;
      const chunks = await withAnySignal([signal, over], (until) =>
        Array.fromAsync(readRange({ start, end }, until)),
      ).catch((error: unknown) => {
        env.log.debug("cannot read the start of a blob", { digest, error: errorMessage(error) });
        return [];
      });
      for (const chunk of chunks) start += chunk.length;
      yield* chunks;
    }
  }

  async function* assemble(pair: DeltaPair): AsyncGenerator<Uint8Array> {
    const over = new AbortController();
    const rebuilding = orWholeBlob(rebuild(pair), signal, onWhole);
    const end = (): void => over.abort();
    rebuilding.then(end, end);
    let start = 0;
    async function* counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) {
        start += chunk.length;
        yield chunk;
      }
    }
    try {
      yield* counted(trickle(pair.size, over.signal));
      const blob = await rebuilding;
      try {
        if (blob !== null) yield* counted(blob.read(start));
      } catch (error) {
        onWhole(`cannot read the rebuilt blob: ${errorMessage(error)}`);
      }
      if (start < pair.size) yield* readRange({ start, end: pair.size });
    } finally {
      rebuilding.then((blob) => blob?.[Symbol.dispose]()).catch(() => {});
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

  const pair = await orWholeBlob(chooseDelta(route, digest, download.size), signal, onWhole);
  return pair && { bytes: pair.size, stream: verified(pair) };
}
