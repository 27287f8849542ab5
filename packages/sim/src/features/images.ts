// Builds the images and signatures that the users push.

import type { Random } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import {
  buildCosignAccessory,
  buildImage,
  buildIndex,
  buildReferrer,
  cosignForms,
  type Manifest,
} from "../workloads/artifacts/manifests.ts";

export interface Artifact {
  readonly digest: Digest;
  readonly root: Manifest;
  /** The platforms of an index. */
  readonly children: readonly Manifest[];
}

export interface Image extends Artifact {
  /** The tag of its first push. */
  readonly name: string;
}

export interface Signature extends Artifact {
  /** The image, or one of its platforms. */
  readonly subject: Digest;
  /** The tag that cosign gives it, or null for a referrer. */
  readonly tag: string | null;
}

export class Images {
  readonly #random: Random;
  #serial = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** One in three is a multi-platform index. */
  image(tagPrefix: string): Image {
    const children = this.#random.int(3) === 0 ? [this.#platform(), this.#platform()] : [];
    const root = children.length === 0 ? this.#platform() : buildIndex(children, this.#serial);
    return { name: `${tagPrefix}${this.#serial}`, digest: root.content.digest, root, children };
  }

  signature(signed: Manifest, form: "cosign tag" | "referrer"): Signature {
    this.#serial += 1;
    const [{ suffix, layerType }] = cosignForms;
    const subject = signed.content.digest;
    const isReferrer = form === "referrer";
    const root = isReferrer
      ? buildReferrer(signed, this.#serial, "application/vnd.cncf.notary.signature")
      : buildCosignAccessory(layerType, this.#serial);
    const tag = isReferrer ? null : `${subject.replace(":", "-")}.${suffix}`;
    return { digest: root.content.digest, root, children: [], subject, tag };
  }

  #platform(): Manifest {
    for (;;) {
      this.#serial += 1;
      const built = buildImage(this.#random, this.#serial);
      if (built.foreign === null) return built;
    }
  }
}
