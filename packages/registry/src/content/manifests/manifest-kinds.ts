// Classifies a manifest for pull policies. The pusher chooses the subject, tags, annotations and media
// types, and runtimes ignore some of them: podman unpacks a layer of any media type, and containerd
// parses a config of any media type. A manifest therefore counts as runnable unless the bytes of its
// config or of all its layers show that no runtime could start it.

import { IoError } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader } from "@sampan/kv/txn";
import type { Descriptor, Digest, ImageManifest, Manifest } from "@sampan/oci/model";
import { bareMediaType, mediaTypes, parseManifest } from "@sampan/oci/model";
import { type BlobStore, cacheLimit, readBlobBody } from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { mayBeArchive, mayBeImageConfig, tarBlockBytes } from "../blobs/runnable.core.ts";
import { readContents } from "./batch-lookups.ts";
import type { ManifestStat } from "./manifests.ts";

export type ManifestKind =
  /** With `isBuildCache` it claims to list only the blobs of BuildKit's cache. */
  | { readonly type: "index"; readonly children: readonly Digest[]; readonly isBuildCache: boolean }
  /** A container runtime may be able to start it, whatever it claims to be. */
  | { readonly type: "runnable" }
  /** A signature, attestation, SBOM or other referrer that cannot be run. */
  | { readonly type: "accessory" }
  /** BuildKit's cache as an image manifest. Its config lists no root filesystem. */
  | { readonly type: "build-cache" }
  /** Any other manifest that cannot be run, such as a Helm chart. */
  | { readonly type: "artifact" };

export interface ManifestKinds {
  /** The reader must see the manifest's link. The result is cached, since content is immutable. */
  of(reader: Reader, manifest: ManifestStat): Promise<ManifestKind>;
}

/** The cache holds this many digests, counting the children of indexes. */
const cachedDigestsMax = 50_000;
/** A larger config is not read, and counts as an image config. */
const configBytesMax = 4 * 1024 * 1024;

const imageConfigs: readonly string[] = [mediaTypes.ociConfig, mediaTypes.dockerConfig];
const filesystemLayer = /^application\/vnd\.(?:oci\.image\.layer|docker\.image\.rootfs)\.|erofs/;
/** Layers of accessories that are attached by a tag or an index instead of a subject. */
const accessoryLayer =
  /^(?:application|text)\/(?:vnd\.(?:dev\.cosign|dsse|in-toto|cyclonedx|syft)|spdx)/;

export function hasAccessoryLayers(manifest: Manifest): boolean {
  const layers = manifest.type === "image" ? manifest.layers : [];
  return layers.length > 0 && layers.every(({ mediaType }) => accessoryLayer.test(mediaType));
}

const cacheConfig = "application/vnd.buildkit.cacheconfig.v0";
const cacheLayer =
  /^application\/vnd\.(?:oci\.image\.layer\.v1|docker\.image\.rootfs\.diff)\.tar(?:[+.](?:gzip|zstd))?$/;

/** Any other media type could make Helm, a Wasm runtime or a model server accept the manifest. */
function looksLikeBuildCache(manifest: Manifest): boolean {
  if (manifest.subject !== null || manifest.artifactType !== null) return false;
  const parts =
    manifest.type === "index" ? manifest.children : [manifest.config, ...manifest.layers];
  const [config, ...others] = parts.filter(({ mediaType }) => !cacheLayer.test(mediaType));
  if (manifest.type === "image" && config !== manifest.config) return false;
  return config?.mediaType === cacheConfig && others.length === 0;
}

interface Stored {
  readonly reader: Reader;
  readonly blobs: BlobStore;
}

/** Returns up to `bytesMax` leading bytes, or null if the registry does not store the blob. */
async function readStart({ reader, blobs }: Stored, { digest }: Descriptor, bytesMax: number) {
  // An unreadable record throws, because the answer decides whether a pull policy applies.
  const stored = await blobRecords.get(reader, digest);
  if (stored === null) return null;
  const end = Math.min(stored.bytes, bytesMax);
  if (end === 0) return new Uint8Array();
  return readBlobBody(blobs.body(stored.location, { start: 0, end }));
}

async function hasImageConfig(stored: Stored, manifest: ImageManifest): Promise<boolean> {
  const { mediaType, config } = manifest;
  if (mediaType === mediaTypes.dockerManifest) return true;
  if (imageConfigs.includes(bareMediaType(config.mediaType))) return true;
  const bytes = await readStart(stored, config, configBytesMax + 1);
  return bytes === null || bytes.length > configBytesMax || mayBeImageConfig(bytes);
}

/**
 * Yields the layers that a runtime might unpack and run, in no particular order. Those that show it
 * in their media type come first, so the first result for an ordinary image takes no read.
 */
export async function* runnableLayersOf(
  stored: Stored,
  manifest: ImageManifest,
): AsyncGenerator<Descriptor> {
  if (!(await hasImageConfig(stored, manifest))) return;
  const isDeclared = ({ mediaType }: Descriptor) => filesystemLayer.test(bareMediaType(mediaType));
  yield* manifest.layers.filter(isDeclared);
  for (const layer of manifest.layers.filter((each) => !isDeclared(each))) {
    const start = await readStart(stored, layer, tarBlockBytes);
    if (start === null || mayBeArchive(start)) yield layer;
  }
}

export function createManifestKinds({ blobs }: { readonly blobs: BlobStore }): ManifestKinds {
  const cache = new BoundedCache<string, ManifestKind>({
    max: cacheLimit(cachedDigestsMax),
    sizeOf: (kind) => 1 + (kind.type === "index" ? kind.children.length : 0),
  });

  async function classify(reader: Reader, stat: ManifestStat): Promise<ManifestKind> {
    const manifest = await readStoredManifest(reader, blobs, stat);
    if (manifest === null) return { type: "runnable" };
    if (manifest.type === "index") {
      const children = [...new Set(manifest.children.map((c) => c.digest))];
      return { type: "index", children, isBuildCache: looksLikeBuildCache(manifest) };
    }
    if (looksLikeBuildCache(manifest) && !(await hasImageConfig({ reader, blobs }, manifest))) {
      return { type: "build-cache" };
    }
    const first = await runnableLayersOf({ reader, blobs }, manifest).next();
    if (first.done !== true) return { type: "runnable" };
    const isAccessory = manifest.subject !== null || hasAccessoryLayers(manifest);
    return { type: isAccessory ? "accessory" : "artifact" };
  }

  return {
    async of(reader, stat) {
      const cached = cache.get(stat.digest);
      if (cached !== undefined) return cached;
      const kind = await classify(reader, stat);
      cache.set(stat.digest, kind);
      return kind;
    },
  };
}

/** Returns null if the manifest cannot be parsed. */
export async function readStoredManifest(
  reader: Reader,
  blobs: Pick<BlobStore, "body">,
  stat: ManifestStat,
): Promise<Manifest | null> {
  const [content = null] = await readContents(reader, [stat.digest]);
  if (content === null) {
    throw new IoError("corrupt", `the content of manifest ${stat.digest} is missing`);
  }
  const bytes =
    content.type === "inline"
      ? content.bytes
      : await readBlobBody(blobs.body(content.location, { start: 0, end: stat.bytes }));
  const parsed = parseManifest(bytes, stat.mediaType);
  return parsed.ok ? parsed.value : null;
}
