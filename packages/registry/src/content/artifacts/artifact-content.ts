// Reads the content of artifacts from the blob store, and reports what it finds damaged.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { StoreError } from "@sampan/kv/txn";
import type { Descriptor, Digest } from "@sampan/oci/model";
import { computeDigest, parseManifest } from "@sampan/oci/model";
import { readBlobBody } from "../../base/index.ts";
import type { FoundBlob } from "../blobs/blob-links.ts";
import { reportSuspect, type VerificationDeps } from "../damage/verification.ts";
import { locateBlobs, readContents } from "../manifests/batch-lookups.ts";
import { runnableLayersOf } from "../manifests/manifest-kinds.ts";
import type { ArtifactContent } from "./artifact-content.store.ts";

const statsTogetherMax = 16;

export function createArtifactContent(
  env: Env,
  { store, blobs }: Pick<VerificationDeps, "store" | "blobs">,
): ArtifactContent {
  async function readVerified(digest: Digest, stored: FoundBlob): Promise<Uint8Array | null> {
    const warn = (error: string) =>
      env.log.warn("cannot read the content of an artifact", { digest, error });
    try {
      const bytes = await readBlobBody(
        blobs.body(stored.location, { start: 0, end: stored.bytes }),
      );
      const algorithm = digest.startsWith("sha512:") ? "sha512" : "sha256";
      if (computeDigest(bytes, algorithm) === digest) return bytes;
      warn("digest mismatch");
    } catch (error) {
      if (errorCode(error) !== "not-found") warn(errorMessage(error));
    }
    if (stored.isDamaged !== true) await reportSuspect(env, { store, blobs }, digest);
    return null;
  }

  return {
    async manifest(reader, { digest, bytes: size, mediaType }, pick) {
      const [content = null] = await readContents(reader, [digest]);
      if (content === null) return null;
      const bytes =
        content.type === "inline"
          ? content.bytes
          : await readVerified(digest, { location: content.location, bytes: size });
      const manifest = bytes === null ? null : parseManifest(bytes, mediaType);
      return manifest?.ok === true ? pick(manifest.value) : null;
    },
    async blob(reader, { digest, size }) {
      const [stored = null] = await locateBlobs(reader, [digest]);
      return stored === null || stored.bytes > size ? null : readVerified(digest, stored);
    },
    async runnableLayers(reader, manifest) {
      const found = new Set<Descriptor>();
      try {
        for await (const layer of runnableLayersOf({ reader, blobs }, manifest)) found.add(layer);
      } catch (error) {
        if (error instanceof StoreError) throw error;
        env.log.warn("cannot read the content of an artifact", { error: errorMessage(error) });
        return null;
      }
      return manifest.layers.filter((layer) => found.has(layer));
    },
    async missingBlobs(reader, digests) {
      const missing: Digest[] = [];
      for (let start = 0; start < digests.length; start += statsTogetherMax) {
        const some = digests.slice(start, start + statsTogetherMax);
        const areStored = await Promise.all(
          (await locateBlobs(reader, some)).map(
            async (stored) =>
              stored !== null &&
              !stored.isDamaged &&
              (await blobs.stat(stored.location))?.bytes === stored.bytes,
          ),
        );
        missing.push(...some.filter((_, index) => !areStored[index]));
      }
      return missing;
    },
  };
}
