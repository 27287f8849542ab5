// The cache of an agent or supernode: its pieces, its records for outages, its unsent reports of
// pulls, and the task that carries out the operator's removals.

import { type Env, errorMessage } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { RemoveCached } from "@sampan/p2p/agent";
import { type LoadCodec, openFilePieces, type PieceStore } from "@sampan/p2p/pieces";
import {
  openPrivateRecords,
  openPublicRecords,
  PrivateContent,
  PublicContent,
  type UnsentPulls,
} from "@sampan/p2p/source";
import { isOrDeltaOf } from "@sampan/p2p/wire";
import type { Closers } from "../closers.ts";
import type { OriginConfig } from "../config/origin-settings.ts";
import { lazyDeltaCodec } from "./delta-codec.ts";
import { finishRemoval, pendingRemovals, prepareRemovals, requestRemoval } from "./removals.ts";
import { defaultReserve } from "./reserve.ts";
import { openUnsentPulls } from "./unsent-pulls.ts";

export interface NodeCache {
  readonly pieces: PieceStore;
  readonly publicContent: PublicContent;
  readonly privateContent: PrivateContent;
  readonly unsentPulls: UnsentPulls;
  /** Undefined if the process has too little memory for deltas. */
  readonly loadCodec: LoadCodec | undefined;
  /** Deletes the records at once, and requests the removal of the blobs as `cache remove` does. */
  readonly removeCached: RemoveCached;
  /** Runs until the signal aborts. */
  followRemovals(node: CacheUser, signal: AbortSignal): Promise<void>;
}

export interface CacheUser {
  /** Stops sharing an item. Returns false if that must wait for a download to end. */
  release(digest: Digest): boolean;
}

export interface NodeCacheOptions {
  /** It is created if missing. */
  readonly directory: string;
  readonly bytesMax: number;
  readonly config: OriginConfig;
}

const pollMs = 1_000;

/** Registers its resources with `closers`. Throws if the directory is unusable. */
export async function openNodeCache(
  env: Env,
  { bytesMax, config, directory }: NodeCacheOptions,
  closers: Closers,
): Promise<NodeCache> {
  const reserve = config.diskReserve ?? defaultReserve();
  const pieces = await openFilePieces(env, { directory, bytesMax, reserve });
  closers.add("piece cache", () => pieces.close());
  const records = await openPublicRecords(env.log, directory);
  closers.add("records of public images", () => records.flush());
  const publicContent = new PublicContent(env.clock, records, {
    maxAgeMs: config.offlineMaxAge,
    tagMaxAgeMs: config.offlineTagMaxAge,
  });
  const privateFiles = await openPrivateRecords(env.log, directory);
  closers.add("records of private images", () => privateFiles.records.flush());
  closers.add("grants of logins", () => privateFiles.verdicts.flush());
  const privateContent = new PrivateContent(env, privateFiles, {
    maxAgeMs: config.offlineLoginMaxAge,
    digestMaxAgeMs: config.offlineMaxAge,
  });
  const unsentPulls = await openUnsentPulls(env.log, directory);
  closers.add("unsent reports of pulls", () => unsentPulls.flush());

  /** Returns false if the item is still in use. */
  const forget = async (node: CacheUser, digest: Digest): Promise<boolean> => {
    const held = await pieces.find(digest);
    const isReleased = node.release(digest);
    if (isReleased) held?.forget();
    held?.release();
    return isReleased;
  };

  const removeRecords = async (digests: ReadonlySet<Digest>): Promise<void> => {
    publicContent.remove(digests);
    privateContent.remove(digests);
    await Promise.all([records.flush(), privateFiles.records.flush()]);
  };

  const remove = async (node: CacheUser, digest: Digest): Promise<void> => {
    const held = pieces.list().map((item) => item.digest);
    for (const id of new Set([...held.filter(isOrDeltaOf([digest])), digest]))
      if (!(await forget(node, id))) return;
    await removeRecords(new Set([digest]));
    // The store runs its operations in order, so this one waits for the deletion.
    (await pieces.find(digest))?.release();
    await finishRemoval(directory, digest);
    env.log.info("removed an item from the cache", { digest });
  };

  // A node must also start on a full disk. `followRemovals` reports a missing directory.
  await prepareRemovals(directory).catch(() => undefined);

  return {
    pieces,
    publicContent,
    privateContent,
    unsentPulls,
    loadCodec: lazyDeltaCodec(env, { directory, reserve }, closers),
    async removeCached(digests) {
      await removeRecords(new Set(digests));
      const held = pieces.list().map(({ digest }) => digest);
      for (const id of held.filter(isOrDeltaOf(digests))) await requestRemoval(directory, id);
    },
    async followRemovals(node, signal) {
      let lastFailure = "";
      while (!signal.aborted) {
        try {
          for (const digest of await pendingRemovals(directory)) await remove(node, digest);
        } catch (error) {
          const reason = errorMessage(error);
          if (reason !== lastFailure) env.log.warn("cannot remove cached items", { reason });
          lastFailure = reason;
        }
        await env.clock.sleep(pollMs, signal).catch(() => undefined);
      }
    },
  };
}
