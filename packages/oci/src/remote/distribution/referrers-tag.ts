// Maintains the referrers tag. If a registry has no referrers API, the pushing client must do this
// (OCI distribution-spec, "Pushing Manifests with Subject").

import { ok, type Result } from "@sampan/env";
import { type Descriptor, type Digest, mediaTypes } from "../../model/index.ts";
import type { RemoteRepository } from "../remote.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { type Referrers, referrersTag } from "./referrers.ts";

/** Adds `descriptors` to the subject's referrers tag. Does nothing if the registry has the API. */
export async function updateReferrersTag(
  repository: RemoteRepository,
  subject: Digest,
  descriptors: readonly Descriptor[],
  signal: AbortSignal | undefined,
): Promise<Result<Pick<Referrers, "api">, RemoteFailure>> {
  const listed = await repository.listReferrers(subject, signal === undefined ? {} : { signal });
  if (!listed.ok) return listed;
  const { api } = listed.value;
  if (api) return ok({ api });
  const all = new Map(
    [...listed.value.descriptors, ...descriptors].map((item) => [item.digest, item]),
  );
  const known = new Set(listed.value.descriptors.map((item) => item.digest));
  if (descriptors.every((item) => known.has(item.digest))) return ok({ api });
  const tag = referrersTag(subject);
  const content = { mediaType: mediaTypes.ociIndex, bytes: indexOf([...all.values()]) };
  const put = await repository.putManifest({ type: "tag", tag }, content, signal);
  return put.ok ? ok({ api }) : put;
}

function indexOf(descriptors: readonly Descriptor[]): Uint8Array {
  const manifests = descriptors.map(({ mediaType, digest, size, artifactType, annotations }) => ({
    mediaType,
    digest,
    size,
    ...(artifactType === null ? {} : { artifactType }),
    ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
  }));
  const index = { schemaVersion: 2, mediaType: mediaTypes.ociIndex, manifests };
  return Buffer.from(JSON.stringify(index));
}
