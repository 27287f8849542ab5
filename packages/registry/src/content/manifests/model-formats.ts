// Finds out which stored manifests are AI models. The link shows it, except for Ollama's format, which
// needs the manifest itself. Nothing is stored for this, so it holds for what any release has pushed.

import type { Reader } from "@sampan/kv/txn";
import { type Digest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { formatOfType, type ModelFormat, modelFormatOf } from "../../core/model-format.ts";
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

/** Returns the formats in the order of `manifests`, with null for one that is no model or unreadable. */
export async function readModelFormats(
  reader: Reader,
  manifests: readonly LinkedManifest[],
): Promise<(ModelFormat | null)[]> {
  const ollama = new Set<Digest>();
  for (const batch of batchesOf(manifests.filter(mayBeOllamaModel))) {
    const digests = batch.map(({ digest }) => digest);
    const contents = await readContents(reader, digests);
    for (const [index, { digest, mediaType }] of batch.entries()) {
      const content = contents[index];
      if (content?.type === "inline" && isOllamaModel(content.bytes, mediaType)) ollama.add(digest);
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
