// Finds out which stored manifests are AI models. The link shows it, except for Ollama's format, which
// needs the manifest itself. Nothing is stored for this, so it holds for what any release has pushed.

import { BoundedCache } from "@sampan/env/cache";
import type { Reader } from "@sampan/kv/txn";
import { type Digest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { cacheLimit, formatOfType, type ModelFormat, modelFormatOf } from "../../base/index.ts";
import { readContents } from "./batch-lookups.ts";
import type { ManifestRecord } from "./manifest-records.ts";
import { manifestInlineBytesMax } from "./manifests.ts";

export type LinkedManifest = Pick<ManifestRecord, "mediaType" | "bytes" | "artifactType"> & {
  readonly digest: Digest;
};

/** Returns true if `readModelFormats` reads the manifest. It never reads from the blob store. */
export function mayBeOllamaModel({ artifactType, bytes }: LinkedManifest): boolean {
  return artifactType === mediaTypes.dockerConfig && bytes <= manifestInlineBytesMax;
}

/** The total size of the manifests in one read. */
const readBytesMax = 4 * 1024 * 1024;

/** Whether a manifest is Ollama's. It spares a walk over many Docker images reading them again. */
export type FormatCache = BoundedCache<Digest, boolean>;
const cachedMax = 100_000;

export function createFormatCache(): FormatCache {
  return new BoundedCache({ max: cacheLimit(cachedMax) });
}

/** Returns the formats in the order of `manifests`, with null for one that is no model or unreadable. */
export async function readModelFormats(
  reader: Reader,
  manifests: readonly LinkedManifest[],
  cache?: FormatCache,
): Promise<(ModelFormat | null)[]> {
  const ollama = new Set<Digest>();
  const unknown: LinkedManifest[] = [];
  for (const manifest of manifests.filter(mayBeOllamaModel)) {
    const isOllama = cache?.get(manifest.digest);
    if (isOllama === undefined) unknown.push(manifest);
    else if (isOllama) ollama.add(manifest.digest);
  }
  for (const batch of batchesOf(unknown)) {
    const digests = batch.map(({ digest }) => digest);
    const contents = await readContents(reader, digests);
    for (const [index, { digest, mediaType }] of batch.entries()) {
      const content = contents[index];
      if (content?.type !== "inline") continue;
      if (isOllamaModel(content.bytes, mediaType)) ollama.add(digest);
      cache?.set(digest, ollama.has(digest));
    }
  }
  return manifests.map(({ digest, artifactType }) =>
    ollama.has(digest) ? "ollama" : formatOfType(artifactType),
  );
}

function* batchesOf(manifests: readonly LinkedManifest[]): Generator<readonly LinkedManifest[]> {
  let batch: LinkedManifest[] = [];
  let bytes = 0;
  for (const manifest of manifests) {
    batch.push(manifest);
    bytes += manifest.bytes;
    if (bytes < readBytesMax) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

function isOllamaModel(bytes: Uint8Array, mediaType: string): boolean {
  // Nearly all candidates are images, which this spares the parser. An escape could hide the word.
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (!text.includes("ollama") && !text.includes("\\u")) return false;
  const parsed = parseManifest(bytes, mediaType);
  return parsed.ok && modelFormatOf(parsed.value) === "ollama";
}
