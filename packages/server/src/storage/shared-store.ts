// The startup steps that TiKV and PostgreSQL have in common: wait for the store, and check that it
// is the one that the data directory belongs to.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { ServerChangedError, type Store } from "@sampan/kv/txn";
import { isInstalled } from "@sampan/registry/meta";
import {
  type DataDirectory,
  type DataDirectoryOptions,
  isSharedBlobDirectory,
  rebuildAdvice,
} from "../data-directory/data-directory.ts";
import {
  type ClusterNote,
  holdsAnything,
  readClusterNote,
  writeClusterNote,
} from "./cluster-note.ts";

export type SharedStoreKind = "cluster" | "database";

const attemptPauseMs = 250;
const awaited = {
  cluster: "the metadata cluster",
  database: "the metadata database",
  bucket: "S3",
  container: "Azure Blob Storage",
  stores: "the metadata store or the blob store",
};

export interface StoreWait {
  readonly kind: keyof typeof awaited;
  /** Returns true for an `unavailable` error that waiting is unlikely to end. */
  readonly isLasting?: (error: unknown) => boolean;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Repeats `call` while it fails with `unavailable`, for up to `waitMs`. */
export async function retryUntilUp<T>(
  env: Env,
  wait: StoreWait,
  call: () => Promise<T>,
): Promise<T> {
  const deadlineMs = env.clock.monotonic() + wait.waitMs;
  for (let isLogged = false; ; isLogged = true) {
    try {
      return await call();
    } catch (error) {
      const isOver = wait.signal?.aborted === true || env.clock.monotonic() >= deadlineMs;
      if (isOver || errorCode(error) !== "unavailable" || wait.isLasting?.(error)) throw error;
      // Only the check for lost commits can accept another server.
      if (error instanceof ServerChangedError) throw error;
      const reason = errorMessage(error);
      if (!isLogged) env.log.warn(`waiting for ${awaited[wait.kind]}`, { reason });
      await env.clock.sleep(attemptPauseMs);
    }
  }
}

/** Records the store in the directory. Throws if the directory's metadata is elsewhere. */
export async function recordSharedStore(
  env: Env,
  directory: DataDirectory,
  { kind, place, cluster }: Omit<ClusterNote, "instance"> & { readonly kind: SharedStoreKind },
  { data, store }: { readonly data: DataDirectoryOptions; readonly store: Store },
): Promise<ClusterNote> {
  const installed = data.isRecovering === true ? await isInstalled(store) : null;
  const replacesLostStore = installed?.ok === true && !installed.value;
  const known = await readClusterNote(directory);
  if (known === null && (await holdsAnything(directory.kv))) {
    const move =
      kind === "cluster"
        ? `convert it to a cluster with sampan kv adopt ${directory.path}`
        : "move it with sampan backup create and sampan backup restore";
    throw new IoError(
      "refused",
      `the metadata of ${directory.path} is in ${directory.kv}; start without --store, or ${move}`,
    );
  }
  // `openBlobStore` checks who owns a claimed directory.
  const isClaimed = await isSharedBlobDirectory(directory.blobs);
  if (
    known === null &&
    !isClaimed &&
    !replacesLostStore &&
    (await holdsAnything(directory.blobs))
  ) {
    // Metadata that does not reference these blobs would get them deleted.
    const otherwise =
      kind === "cluster"
        ? "rerun sampan kv adopt if it was interrupted"
        : "choose another directory with --data";
    throw new IoError(
      "refused",
      `${directory.blobs} contains blobs, but their metadata is missing; mount its disk, ` +
        `or ${otherwise}${rebuildAdvice(directory.path)}`,
    );
  }
  if (known !== null && known.cluster !== cluster && !replacesLostStore) {
    const other = known.place.startsWith("tikv:") ? "cluster" : "database";
    throw new IoError(
      "refused",
      `the metadata of ${directory.path} is in another ${other}, last seen at ${known.place}; ` +
        `correct --store, or choose another directory with --data${rebuildAdvice(directory.path)}`,
    );
  }
  const note = { place, cluster, instance: known?.instance ?? env.random.uuid() };
  if (known?.place !== place || known.cluster !== cluster) await writeClusterNote(directory, note);
  return note;
}
