// Finds out what a denial of an anonymous client applies to. Registries also deny an image that is missing
// or blocked, and the images of a virtual repository come from several projects.

import type { Result } from "@sampan/env";
import { manifestMediaTypes } from "@sampan/oci/model";
import type { ImageName, PublicContent, PublicImage } from "./public-content.ts";
import { isDefinite } from "./refusals.ts";
import type { Repository } from "./registry-location.ts";
import type { FoundManifest, ManifestRequest, Refusal } from "./source.ts";

export type Probe = (request: ManifestRequest) => Promise<Result<FoundManifest, Refusal>>;

/** The images that these limits leave unchecked are withdrawn. */
const probesMax = 64;
const probesWithoutSuccessMax = 8;
const accept = [...manifestMediaTypes, "*/*;q=0.5"].join(", ");

/** A HEAD request spends no pull limit. */
export function probeOf(image: ImageName): ManifestRequest {
  const { digest: reference, isBlob, registry, repository } = image;
  const flags = { head: true, isPreheat: true, isProbe: true, isBlob };
  return { registry, repository, reference, accept, credential: "", ...flags };
}

/**
 * Hides the repository's records, and keeps only the images that the registry still serves. `wasPublic` is
 * false if the denied content had no record. One success then shows that it was just a miss. Never rejects.
 */
export function recheck(
  content: PublicContent,
  probe: Probe,
  of: Repository,
  wasPublic: boolean,
): Promise<void> {
  const check = async (): Promise<void> => {
    const images = content.images(of);
    const served = new Set<PublicImage>();
    for (const [at, image] of images.entries()) {
      if (at >= (served.size === 0 ? probesWithoutSuccessMax : probesMax)) break;
      const answer = await probe(probeOf(image)).catch(() => null);
      if (answer?.ok && at === 0 && !wasPublic) return;
      if (answer?.ok) served.add(image);
      else if (answer === null || !isDefinite(answer.error)) break;
    }
    if (served.size === 0) content.removeRepository(of);
    else for (const image of images) if (!served.has(image)) content.removeImage(image);
  };
  return content.whileHidden(of, check, wasPublic ? "wait" : "skip");
}
