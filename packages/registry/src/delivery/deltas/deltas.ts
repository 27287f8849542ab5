// Joins the choice of bases, the cache and the codec. It is loaded when a client first asks for a delta.

import type { DeltaCodec } from "@sampan/delta";
import { rankBases } from "@sampan/delta/choice";
import { type Env, err, errorCode, errorMessage, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type BlobStore, withSnapshot } from "../../base/index.ts";
import { type Deltas, findBlob } from "../../content/index.ts";
import { findBases, findNeighbours } from "./bases.store.ts";
import { DeltaCache } from "./cache.ts";
import { createCoder, threadsMax } from "./coder.ts";

export interface DeltaDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export interface ClosableDeltas extends Deltas {
  close(): Promise<void>;
}

/** A repository's deltas are made in advance for this long after a client has asked for bases. */
const wantedMs = 7 * 24 * 3_600_000;
const wantedMax = 10_000;
/** Further deltas are refused, and their blobs travel whole. */
const rebuildsMax = 16;

/** `given` is either the codec itself or the directory for the temporary files of a new one. */
export async function openDeltas(
  env: Env,
  { store, blobs }: DeltaDeps,
  given: DeltaCodec | string,
): Promise<ClosableDeltas> {
  const codec =
    typeof given === "string"
      ? (await import("@sampan/delta")).createThreadedCodec(env, { directory: given, threadsMax })
      : given;
  const closed = new AbortController();
  const coder = createCoder(env, { blobs, codec }, closed.signal);
  const cache = new DeltaCache(env, store, coder);
  const { clock } = env;
  const wanted = new BoundedCache<RepositoryName, true>({ max: wantedMax, clock, ttlMs: wantedMs });
  let rebuilds = 0;

  function prepare(repository: RepositoryName, manifest: Digest): Promise<void> {
    return withSnapshot(store, async (reader) => {
      const image = await findNeighbours(reader, repository, manifest, async () => true);
      if (image === null) return;
      // A layer that another image has is not new.
      const known = new Set(image.others.flatMap((layers) => layers.map(({ digest }) => digest)));
      for (const layer of image.layers) {
        if (known.has(layer.digest)) continue;
        const [best] = rankBases(layer, image.layers, image.others);
        const base = best && (await findBlob(reader, repository, best.digest));
        const target = base && (await findBlob(reader, repository, layer.digest));
        if (!target) continue;
        cache.start({
          repository,
          base: { ...base, digest: best.digest },
          target: { ...target, digest: layer.digest },
        });
      }
    });
  }

  return {
    findBases(reader, blob, isShown) {
      wanted.set(blob.repository, true);
      return findBases(reader, blob, isShown);
    },
    get: (pair, waitMs) => cache.get(pair, waitMs),
    notePush(repository, manifest) {
      if (!wanted.has(repository)) return;
      prepare(repository, manifest).catch((error: unknown) =>
        env.log.debug("cannot prepare deltas", { repository, error: errorMessage(error) }),
      );
    },
    async rebuild(request) {
      if (rebuilds >= rebuildsMax) return err(`${rebuildsMax} other rebuilds are in progress`);
      rebuilds++;
      // `error` may name a local path, so a client is told only the code.
      const failed = (code: string, error: string): Result<never, string> => {
        env.log.warn("cannot rebuild a blob from a delta", { digest: request.digest, error });
        return err(`cannot rebuild the blob from the delta (${code})`);
      };
      try {
        const rebuilt = await coder.rebuild(request);
        return rebuilt.ok ? rebuilt : failed(rebuilt.error.code, rebuilt.error.message);
      } catch (error) {
        const code = errorCode(error);
        if (code === null || code === "aborted" || code === "stalled") throw error;
        return failed(code, errorMessage(error));
      } finally {
        rebuilds--;
      }
    },
    async close() {
      closed.abort();
      await Promise.all([codec.close(), cache.close()]);
    },
  };
}
