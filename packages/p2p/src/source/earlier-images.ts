// Remembers the layers of the images that this node has seen, to find the earlier versions of a layer.

import { type Layer, rankBases } from "@sampan/delta/choice";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";
import { imageBlobsOf } from "./image-blobs.ts";
import type { PublicContent } from "./public-content.ts";
import { canonicalName } from "./registry-location.ts";
import type { Caller, FoundManifest } from "./source.ts";

interface Image {
  readonly digest: string;
  readonly layers: readonly Layer<Digest>[];
}

/** The oldest image of a repository is forgotten first. */
const imagesMax = 8;
/** The limit for all repositories together. The least recently used one is forgotten first. */
const layersMax = 8_192;

export class EarlierImages {
  readonly #records: Pick<PublicContent, "findManifests"> | undefined;
  /** By repository, the newest first. */
  readonly #images = new BoundedCache<string, readonly Image[]>({
    max: layersMax,
    sizeOf: (images) => images.reduce((sum, { layers }) => sum + layers.length, 1),
  });

  /** `records` has the public images from before the node's start. */
  constructor(records: Pick<PublicContent, "findManifests"> | undefined) {
    this.#records = records;
  }

  add(caller: Caller, manifest: FoundManifest): void {
    const name = canonicalName(caller);
    const known = this.#images.get(name);
    if (known?.[0]?.digest === manifest.digest) return;
    const [image] = imageOf(manifest);
    if (image === undefined) return;
    const earlier =
      known ??
      (this.#records?.findManifests(caller) ?? [])
        .slice(-2 * imagesMax)
        .reverse()
        .flatMap(imageOf);
    const others = earlier.filter(({ digest }) => digest !== image.digest);
    this.#images.set(name, [image, ...others].slice(0, imagesMax));
  }

  /** Returns the layer's size, and the layers that it has probably replaced, the likeliest first. */
  find(wanted: BlobRequest): { readonly size: number; readonly bases: Digest[] } | null {
    const images = this.#images.get(canonicalName(wanted)) ?? [];
    for (const image of images) {
      const target = image.layers.find(({ digest }) => digest === wanted.digest);
      if (target === undefined) continue;
      const earlier = images.filter((other) => other !== image).map(({ layers }) => layers);
      const bases = rankBases(target, image.layers, earlier).map(({ digest }) => digest);
      return { size: target.size, bases };
    }
    return null;
  }
}

/** Returns nothing for an index. */
function imageOf(manifest: FoundManifest): Image[] {
  const layers = imageBlobsOf(manifest)?.layers.map(({ digest, mediaType, size }) => {
    return { digest, mediaType, size };
  });
  return layers === undefined ? [] : [{ digest: manifest.digest, layers }];
}
