// Tells a source that has lost some blobs from one whose storage is gone, and describes the loss.

import { errorCode, IoError } from "@sampan/env";
import type { BackupInfo } from "./manifest.ts";
import type { BackupSession, BlobItem } from "./source.ts";

const probesMax = 16;
const namedBlobsMax = 5;

/** Throws unless the source still supplies another blob. An unmounted volume looks like lost files. */
export async function ruleOutOutage(
  session: BackupSession,
  blobs: AsyncIterable<BlobItem>,
  lost: ReadonlyMap<string, string>,
): Promise<void> {
  let probes = 0;
  for await (const blob of blobs) {
    if (lost.has(blob.digest)) continue;
    try {
      for await (const _piece of await session.readBlob(blob)) break;
      return;
    } catch (error) {
      if (errorCode(error) !== "not-found" && errorCode(error) !== "corrupt") throw error;
    }
    probes += 1;
    if (probes === probesMax) break;
  }
  const named = some([...lost].map(([digest, cause]) => `${digest} (${cause})`));
  throw new IoError(
    "missing-blobs",
    `cannot finish the backup: the source supplies none of its blobs, such as ${named}; check that ` +
      "its blob storage is mounted and readable, or run `sampan backup create` with --allow-missing-blobs",
  );
}

/** Returns null if the backup lacks nothing. */
export function describeMissingBlobs({ id, missingBlobs }: BackupInfo): string | null {
  if (missingBlobs.length === 0) return null;
  const count = `${missingBlobs.length} lost ${missingBlobs.length === 1 ? "blob" : "blobs"}`;
  return `backup ${id} lacks ${count} (${some(missingBlobs)}); \`sampan store check\` names the images`;
}

/** Returns null if the set is empty. */
export function describeDenied(id: string, denied: ReadonlySet<string>): string | null {
  if (denied.size === 0) return null;
  return (
    `backup ${id} cannot be restored while the destination refuses to read ${some([...denied])}; ` +
    "check the permissions, the encryption key and the storage class there"
  );
}

export function some(names: readonly string[]): string {
  const more = names.length > namedBlobsMax ? ` and ${names.length - namedBlobsMax} more` : "";
  return names.slice(0, namedBlobsMax).join(", ") + more;
}
