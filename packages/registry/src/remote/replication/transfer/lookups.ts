// Reads of one reference for which "not found" is an ordinary result.

import { ok, type Result } from "@sampan/env";
import { type Digest, type Manifest, parseManifest } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import type { Found } from "../deletion/ownership.core.ts";
import { isDigest, referenceOf } from "./item.core.ts";

export type Answer<Value> = Promise<Result<Value, RemoteFailure>>;

/** Returns null if the repository does not have the reference. */
export async function lookUp(
  repository: RemoteRepository,
  reference: string,
  signal: AbortSignal,
): Answer<Found | null> {
  const head = await repository.headManifest(referenceOf(reference), signal);
  if (!head.ok) return head.error.code === "not-found" ? ok(null) : head;
  const digest = isDigest(reference) ? reference : head.value.digest;
  if (digest !== null) return ok({ ...head.value, digest });
  return await repository.getManifest(referenceOf(reference), signal);
}

/** Returns null if the manifest is missing or invalid. */
export async function readManifest(
  repository: RemoteRepository,
  digest: Digest,
  signal: AbortSignal,
): Answer<Manifest | null> {
  const content = await repository.getManifest(referenceOf(digest), signal);
  if (!content.ok) return content.error.code === "not-found" ? ok(null) : content;
  const manifest = parseManifest(content.value.bytes, content.value.mediaType);
  return ok(manifest.ok ? manifest.value : null);
}
