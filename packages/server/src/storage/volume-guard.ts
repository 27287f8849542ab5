// Notices that the volume of the blobs was unmounted while the registry runs. A blob written to the
// directory beneath it would vanish with the next mount. If it had replaced a blob that seemed lost, the
// sweep would then delete the original too.

import { stat } from "node:fs/promises";
import { IoError } from "@sampan/env";
import type { BlobStore, ClaimList } from "@sampan/registry/blobs";

export interface Volume {
  readonly directory: string;
  /** The directory's device when the claim was written. */
  readonly device: bigint;
  readonly claims: ClaimList;
}

/** Returns the methods that replace those of `blobs`. */
export function guardVolume(
  blobs: BlobStore,
  { directory, device, claims }: Volume,
): Pick<BlobStore, "create" | "isDetached"> {
  const isDetached = async () => (await claims.list()).length === 0;
  return {
    isDetached,
    async create() {
      // A directory that was only emptied keeps its device, and pushes may fill it again.
      const now = await stat(directory, { bigint: true }).catch(() => null);
      if (now !== null && now.dev !== device && (await isDetached())) {
        throw new IoError("unavailable", `the volume of ${directory} is not mounted`);
      }
      return await blobs.create();
    },
  };
}
