// The size of a repository, which the registry returns in parts.

import type { XStatic } from "typebox/schema";

export const repositorySizeSchema = {
  type: "object",
  required: ["size"],
  properties: {
    /** Bytes of the manifests and blobs, each once. The next two add up to it, if the caller gets them. */
    size: { type: "integer" },
    /** What no other repository uses, and a deletion therefore frees. */
    reclaimable_size: { type: "integer" },
    /** What other repositories also use. */
    shared_size: { type: "integer" },
    /** The part of `reclaimable_size` that earlier entries of a recycle bin keep until they expire. */
    trash_size: { type: "integer" },
    /** Present if there is another part. Pass it as `cursor`, and add the sizes. */
    next: { type: "string" },
  },
} as const;
export type ApiRepositorySize = XStatic<typeof repositorySizeSchema>;

/** Adds up at most `partsMax` parts. The sum has `next` if it is incomplete. */
export async function sumRepositorySize(
  readPart: (cursor?: string) => Promise<ApiRepositorySize>,
  partsMax = 10_000,
): Promise<ApiRepositorySize> {
  let sum = await readPart();
  for (let parts = 1; sum.next !== undefined && parts < partsMax; parts += 1) {
    const part = { ...(await readPart(sum.next)) };
    for (const field of ["size", "reclaimable_size", "shared_size", "trash_size"] as const) {
      if (part[field] !== undefined) part[field] += sum[field] ?? 0;
    }
    sum = part;
  }
  return sum;
}
