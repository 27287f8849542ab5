// Repair by pushing again. When a client sends content that is stored already, the stored copy is
// verified, and replaced only if it is damaged. The new copy is durable before one transaction switches
// the record to it, and the old copy is deleted last. The sweep removes what a crash leaves in between.

import { errorCode } from "@sampan/env";
import { type Digest, digestAlgorithm } from "@sampan/oci/model";
import { type BlobLocation, withSnapshot } from "../../../base/index.ts";
import type { FoundBlob } from "../../blobs/blob-links.ts";
import {
  isSameCopy,
  markDamage,
  readStoredManifest,
  replaceManifestContent,
} from "../../damage/damage.store.ts";
import type { ManifestContent } from "../../manifests/content-records.ts";
import type { DistributionContext } from "../context.ts";
import { hashStored } from "./stored-hash.ts";

/**
 * Verifies the copy of a blob that existed before it was uploaded to `own`, and returns `isStored` for
 * `commitBlob`. It never calls the blob store, which can take longer than a transaction may: a copy at
 * any other location has just been stored and verified by another push.
 */
export async function verifyExistingBlob(
  context: DistributionContext,
  { digest, existing }: { readonly digest: Digest; readonly existing: FoundBlob | null },
  own: BlobLocation,
): Promise<(blob: FoundBlob) => boolean> {
  const isGood =
    existing === null ||
    existing.location === own ||
    (await isIntact(context, { ...existing, digest }));
  return (blob) => (blob.location === existing?.location ? isGood : blob.isDamaged !== true);
}

export interface PushedContent {
  readonly digest: Digest;
  /** What the push has stored. If an older copy was kept, this location is deleted by now. */
  readonly content: ManifestContent;
}

/**
 * Call after a manifest was pushed, with its verified bytes. Replaces the stored copy if it is damaged.
 * Returns false if the store could not commit the repair; the client should then retry the push.
 */
export async function repairManifest(
  context: DistributionContext,
  { digest, content: pushed }: PushedContent,
  bytes: Uint8Array,
): Promise<boolean> {
  const { store, blobs } = context;
  const stored = await withSnapshot(store, (reader) => readStoredManifest(reader, digest));
  if (stored === null) return true;
  const { content: old } = stored;
  const isGood =
    isSameCopy(old, pushed) ||
    (old.type === "location" &&
      (await isIntact(context, { digest, location: old.location, bytes: bytes.byteLength })));
  if (isGood) {
    if (!stored.isDamaged) return true;
    return (await markDamage(store, { kind: "manifest", digest, content: old }, false)).ok;
  }
  const content = pushed.type === "inline" ? pushed : await storeCopy(context, bytes);
  const replaced = await replaceManifestContent(store, { digest, damaged: old, content });
  if (replaced.ok && replaced.value !== null) await blobs.delete(replaced.value);
  return replaced.ok;
}

async function storeCopy(
  context: DistributionContext,
  bytes: Uint8Array,
): Promise<ManifestContent> {
  const file = await context.blobs.create();
  try {
    await file.append(bytes);
    await file.commit();
  } catch (error) {
    await context.blobs.delete(file.location);
    throw error;
  }
  return { type: "location", location: file.location };
}

/** Reads the whole copy. Throws if the blob store is unavailable, which says nothing about the copy. */
async function isIntact(
  context: DistributionContext,
  copy: { readonly digest: Digest; readonly location: BlobLocation; readonly bytes: number },
): Promise<boolean> {
  const { digest, location, bytes } = copy;
  try {
    if ((await context.blobs.stat(location))?.bytes !== bytes) return false;
    const body = context.blobs.body(location, { start: 0, end: bytes });
    return (await hashStored(context, body, digestAlgorithm(digest))) === digest;
  } catch (error) {
    if (errorCode(error) === "unavailable") throw error;
    return false;
  }
}
