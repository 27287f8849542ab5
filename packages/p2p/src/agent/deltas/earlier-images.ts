// Remembers the layers of the images that this node has pulled, to find the earlier versions of a layer.

import { type Layer, rankBases } from "@sampan/delta/choice";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import { imageBlobsOf } from "../../source/image-blobs.ts";
import type { PublicContent } from "../../source/public-content.ts";
import { canonicalName } from "../../source/registry-location.ts";
import type { Caller, FoundManifest } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";

interface Image {
  readonly digest: string;
  readonly layers: readonly Layer<Digest>[];
}

/** The oldest image of a repository is forgotten first. */
const imagesMax = 8;
/** The limit for all repositories together. The least recently used one is forgotten first. */
const layersMax = 8_192;

export class EarlierImages {
  readonly #records: Pick<PublicContent, "findManifests">;
  /** By repository, the newest first. */
  readonly #images = new BoundedCache<string, readonly Image[]>({
    max: layersMax,
    sizeOf: (images) => images.reduce((sum, { layers }) => sum + layers.length, 1),
  });

  /** `records` has the public images from before the agent's start. */
  constructor(records: Pick<PublicContent, "findManifests">) {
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
      this.#records
        .findManifests(caller)
        .slice(-2 * imagesMax)
        .reverse()
        .flatMap(imageOf);
    const others = earlier.filter(({ digest }) => digest !== image.digest);
    this.#images.set(name, [image, ...others].slice(0, imagesMax));
  }

  /** Returns the layers that the requested one has probably replaced, the likeliest first. */
  basesOf(wanted: BlobRequest): Digest[] {
    const images = this.#images.get(canonicalName(wanted)) ?? [];
    for (const image of images) {
      const target = image.layers.find(({ digest }) => digest === wanted.digest);
      if (target === undefined) continue;
      const earlier = images.filter((other) => other !== image).map(({ layers }) => layers);
      return rankBases(target, image.layers, earlier).map(({ digest }) => digest);
    }
    return [];
  }
}

/** Returns nothing for an index. */
function imageOf(manifest: FoundManifest): Image[] {
  const layers = imageBlobsOf(manifest)?.layers.map(({ digest, mediaType, size }) => {
    return { digest, mediaType, size };
  });
  return layers === undefined ? [] : [{ digest: manifest.digest, layers }];
}
