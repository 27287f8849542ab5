// Which projects and artifacts can have eStargz copies.

import { mediaTypes } from "@sampan/oci/model";
import { noCopiesInProxy } from "../../base/index.ts";

export const conversionJobName = "ESTARGZ_CONVERSION";

/** The conversions of a whole repository or project have their own queue, so that pushes do not wait. */
export const bulkJobName = "ESTARGZ_BULK_CONVERSION";

export const tagCleanupJobName = "ESTARGZ_TAG_CLEANUP";

/** Names the original in each copy, so that the copies of two originals differ. It grants nothing. */
export const originalAnnotation = "io.sampan.estargz.original";

export const noCopiesInVirtual =
  "a virtual project stores nothing, and serves the copies of its members";

/** Returns null if the project can have copies. */
export function whyNoCopiesIn(project: {
  readonly registryId?: number;
  readonly virtualOf?: unknown;
}): string | null {
  if (project.registryId !== undefined) return noCopiesInProxy;
  return project.virtualOf === undefined ? null : noCopiesInVirtual;
}

/** An index of images has no artifact type. */
const imageTypes: readonly (string | null)[] = [
  null,
  mediaTypes.ociConfig,
  mediaTypes.dockerConfig,
];

export function mayBeImage({ artifactType }: { readonly artifactType: string | null }): boolean {
  return imageTypes.includes(artifactType);
}
