// Stores a document as an accessory of an image. It takes the same path as a client's push, so the
// quota, the audit log and garbage collection treat it alike.

import { assert, type Env, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { computeDigest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import type { BlobStore } from "../../blobs/blobs.ts";
import { commitBlob } from "../../content/blobs/blob-links.ts";
import { putManifest } from "../../content/manifests/manifest-push.ts";
import type { ManifestStat } from "../../content/manifests/manifests.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { sbomBytesMax, sbomTypes } from "./sbom.core.ts";

export interface AccessoryDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export interface SbomDocument {
  readonly repository: RepositoryName;
  readonly subject: ManifestStat;
  readonly format: keyof typeof sbomTypes;
  readonly text: string;
}

/** The user name of generated pushes and deletions in the audit log. */
export const sbomActor = "system";
/** The `created-by` annotation, which tells generated accessories from those that users pushed. */
export const sbomCreator = "Sampan";

/** Returns the digest of the accessory's manifest. */
export async function pushSbom(
  env: Env,
  deps: AccessoryDeps,
  { repository, subject, format, text }: SbomDocument,
): Promise<Digest> {
  const { artifactType, mediaType, description } = sbomTypes[format];
  if (Buffer.byteLength(text) > sbomBytesMax) {
    throw new ScanError(`cannot store the ${description}: it exceeds ${sbomBytesMax} bytes`);
  }
  if ((await withSnapshot(deps.store, readConfiguration)).read_only) {
    throw new ScanError("cannot store the SBOM: the registry is in read-only mode");
  }
  // Harbor recognises its SBOMs by the media type of the config.
  const configType = format === "spdx" ? artifactType : "application/vnd.oci.empty.v1+json";
  const config = await pushBlob(env, deps, repository, Buffer.from("{}"));
  const layer = await pushBlob(env, deps, repository, Buffer.from(text));
  const nowMs = env.clock.now();
  const created = new Date(nowMs).toISOString();
  const bytes = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: mediaTypes.ociManifest,
      artifactType,
      config: { mediaType: configType, ...config },
      layers: [
        {
          mediaType,
          ...layer,
          annotations: { "org.opencontainers.image.title": `sbom.${format}.json` },
        },
      ],
      subject: { mediaType: subject.mediaType, digest: subject.digest, size: subject.bytes },
      annotations: {
        created,
        "created-by": sbomCreator,
        "org.opencontainers.image.created": created,
        "org.opencontainers.artifact.description": description,
      },
    }),
  );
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
    nowMs,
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
): Promise<{ digest: Digest; size: number }> {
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
  return { digest, size: bytes.length };
}

function pushError(code: string): Error {
  if (code === "quota-exceeded") {
    return new ScanError("cannot store the SBOM: it would exceed the project's storage quota");
  }
  return new IoError("unavailable", `cannot store the SBOM: ${code}`);
}
