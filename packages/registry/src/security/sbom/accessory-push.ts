// Stores a document as an accessory of an image. It takes the same path as a client's push, so the
// quota, the audit log and garbage collection treat it alike.

import { assert, type Env, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { computeDigest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import { type BlobStore, readConfiguration, withSnapshot } from "../../base/index.ts";
import { commitBlob, putManifest } from "../../content/index.ts";
import type { Accessory } from "./accessory.ts";

export interface AccessoryDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

/** The user name of generated pushes and deletions in the audit log. */
export const sbomActor = "system";

/** Returns the digest of the accessory's manifest. */
export async function pushSbom(
  env: Env,
  deps: AccessoryDeps,
  repository: RepositoryName,
  { config, layer, manifest: bytes }: Accessory,
): Promise<Digest> {
  if ((await withSnapshot(deps.store, readConfiguration)).read_only) {
    throw new ScanError("cannot store the SBOM: the registry is in read-only mode");
  }
  await pushBlob(env, deps, repository, config);
  await pushBlob(env, deps, repository, layer);
  const manifest = parseManifest(bytes, mediaTypes.ociManifest);
  assert(manifest.ok, "the manifest of an SBOM is valid");
  const digest = computeDigest(bytes);
  const pushed = await putManifest(deps.store, {
    repository,
    tags: [],
    digest,
    manifest: manifest.value,
    bytes: bytes.length,
    content: { type: "inline", bytes },
    actor: sbomActor,
    nowMs: env.clock.now(),
  });
  if (!pushed.ok) throw pushError(pushed.error.code);
  return digest;
}

/** If this fails, the orphan sweep deletes the bytes. */
async function pushBlob(
  env: Env,
  { store, blobs }: AccessoryDeps,
  repository: RepositoryName,
  bytes: Uint8Array,
): Promise<void> {
  const upload = await blobs.create();
  try {
    await upload.append(bytes);
    await upload.commit();
  } finally {
    await upload.close();
  }
  const digest = computeDigest(bytes);
  const committed = await commitBlob(store, {
    repository,
    digest,
    location: upload.location,
    bytes: bytes.length,
    uploadId: null,
    isStored: async (blob) =>
      blob.isDamaged !== true && (await blobs.stat(blob.location))?.bytes === blob.bytes,
    nowMs: env.clock.now(),
  });
  if (!committed.ok) throw pushError(committed.error.code);
  if (committed.value.surplus !== null) await blobs.delete(committed.value.surplus);
}

function pushError(code: string): Error {
  if (code === "quota-exceeded") {
    return new ScanError("cannot store the SBOM: it would exceed the project's storage quota");
  }
  return new IoError("unavailable", `cannot store the SBOM: ${code}`);
}
