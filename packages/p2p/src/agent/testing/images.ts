// Images for tests and simulations.

import type { MemorySource } from "../../source/memory-source.ts";

/** Stores an image with these gzipped layers in the registry. */
export function putImage(
  source: MemorySource,
  { repository, tag }: { readonly repository: string; readonly tag: string },
  layers: readonly Uint8Array[],
): void {
  const put = (type: string, content: Uint8Array) => ({
    mediaType: `application/vnd.oci.image.${type}`,
    digest: source.putBlob(repository, content),
    size: content.length,
  });
  const manifest = {
    schemaVersion: 2,
    mediaType: "application/vnd.oci.image.manifest.v1+json",
    config: put("config.v1+json", Buffer.from(JSON.stringify({ tag }))),
    layers: layers.map((layer) => put("layer.v1.tar+gzip", layer)),
  };
  source.putManifest(repository, tag, Buffer.from(JSON.stringify(manifest)));
}
