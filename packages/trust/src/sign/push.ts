// Pushes a signature to any registry.

import type { Result } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import {
  bytesSource,
  type RemoteFailure,
  type RemoteRepository,
  updateReferrersTag,
} from "@sampan/oci/remote";
import { signatureMediaTypes } from "../verify/format.ts";
import { descriptorOf, type SignatureArtifact } from "./bundle.ts";

/** Pushes the blobs, the manifest and, if the registry has no referrers API, the referrers tag. */
export async function pushSignature(
  repository: RemoteRepository,
  subject: Digest,
  { manifest, blobs, annotations }: SignatureArtifact,
  signal: AbortSignal,
): Promise<Result<unknown, RemoteFailure>> {
  for (const blob of blobs) {
    const pushed = await repository.pushBlob(blob.digest, bytesSource(blob.bytes), { signal });
    if (!pushed.ok) return pushed;
  }
  const reference = { type: "digest", digest: manifest.digest } as const;
  const put = await repository.putManifest(reference, manifest, signal);
  if (!put.ok) return put;
  const referrer = {
    ...descriptorOf(manifest),
    artifactType: signatureMediaTypes.bundle,
    annotations,
    platform: null,
    urls: [],
  };
  return updateReferrersTag(repository, subject, [referrer], signal);
}
