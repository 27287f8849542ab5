// Decides whether a restore may write to an installation.

import { type Env, errorCode, IoError } from "@sampan/env";
import type { BlobStore } from "@sampan/registry/blobs";
import { isSameRestore, type RestoreMarker, type RestoreTarget } from "@sampan/registry/restore";
import { peekBlobStore } from "../storage/blob-store.ts";

/**
 * Returns the marker of the restore to resume, or null if the store is empty. Throws `IoError` with
 * a message for the operator if it holds anything else.
 */
export function markerToResume(
  target: RestoreTarget,
  wanted: RestoreMarker,
  { isShared }: { readonly isShared: boolean },
): RestoreMarker | null {
  if (target.type === "empty") return null;
  const store = isShared ? "the metadata store" : wanted.directory;
  const startOver = isShared
    ? "choose an empty database or keyspace with --store and a new directory with --data"
    : wanted.keepsBlobs
      ? "move its folder kv elsewhere first"
      : "choose a new directory with --data";
  if (target.type === "occupied") {
    const why =
      target.restoredFrom === wanted.backup
        ? `the backup ${wanted.backup} was already restored there; start the registry, or`
        : "it holds a registry (one that was started only once counts too); keep it, and";
    throw new IoError("refused", `${store} is not empty: ${why} ${startOver}`);
  }
  const { marker } = target;
  const isSameMode = Boolean(marker.keepsBlobs) === Boolean(wanted.keepsBlobs);
  if (isSameRestore(marker, wanted) && isSameMode) return marker;
  const mode = isSameMode ? "" : ` and ${marker.keepsBlobs ? "with" : "without"} --metadata-only`;
  const resume =
    marker.instance === wanted.instance
      ? `resume it with --backup ${marker.backup}${mode}`
      : `let it finish or resume it with its data directory, ${marker.directory}`;
  throw new IoError(
    "refused",
    `${store} holds an unfinished restore of the backup ${marker.backup}; ${resume}, or ${startOver}`,
  );
}

/** Throws `IoError` if the blob store has no room for `bytes`. */
export async function checkSpace(blobs: BlobStore, bytes: number): Promise<void> {
  const space = await blobs.space();
  if (space === null || space.freeBytes >= bytes) return;
  throw new IoError(
    "disk-full",
    `the blobs need ${bytes} bytes, but the data directory has only ${space.freeBytes} free; ` +
      "free some space, or choose another disk with --data",
  );
}

/** Throws `IoError` if the blob store is empty, as with a wrong prefix or a volume that is not mounted. */
export async function checkHasBlobs(
  env: Env,
  where: Parameters<typeof peekBlobStore>[1],
): Promise<void> {
  const opened = await peekBlobStore(env, where);
  if (!opened.ok) throw new IoError("refused", opened.error);
  try {
    if ((await opened.value.blobs.list(null, 1)).length > 0) return;
  } catch (error) {
    if (errorCode(error) !== "not-found") throw error;
  } finally {
    opened.value.close();
  }
  throw new IoError(
    "refused",
    "the blob store is empty; check --data, --blobs and the mounts, or leave out --metadata-only",
  );
}
