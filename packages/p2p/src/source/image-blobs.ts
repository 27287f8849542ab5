// The blobs that a client requests from a registry after an image's manifest.

import { type Descriptor, parseManifest } from "@sampan/oci/model";
import { imageLayersMax } from "../wire/messages.ts";
import type { FoundManifest } from "./source.ts";

export interface ImageBlobs {
  readonly config: Descriptor;
  /** The lowest first, without foreign layers. */
  readonly layers: readonly Descriptor[];
}

/** Returns null for an index, and if the content is missing or invalid. */
export function imageBlobsOf({ content, mediaType }: FoundManifest): ImageBlobs | null {
  const parsed = content === null ? null : parseManifest(content, mediaType);
  if (!parsed?.ok || parsed.value.type === "index") return null;
  const { config, layers } = parsed.value;
  return {
    config,
    layers: layers.filter(({ urls }) => urls.length === 0).slice(0, imageLayersMax),
  };
}
