// Builds the images and signatures that the users push.

import { assert, type Random } from "@sampan/env";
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
  readonly #artifacts = new Map<string, Artifact>();
  readonly #signatures: Signature[] = [];
  #serial = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** One in three is a multi-platform index, and so is every image with a `shared` platform. */
  image(tagPrefix: string, shared?: Manifest): Image {
    const isIndex = shared !== undefined || this.#random.int(3) === 0;
    const children = isIndex ? [shared ?? this.#platform(), this.#platform()] : [];
    const root = isIndex ? buildIndex(children, this.#serial) : this.#platform();
    for (const child of children) this.#add(child);
    return { name: `${tagPrefix}${this.#serial}`, ...this.#add(root, children) };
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
    const signature = { ...this.#add(root), subject, tag };
    this.#signatures.push(signature);
    return signature;
  }

  /** Returns an image, a platform or a signature. */
  find(digest: string): Artifact {
    const artifact = this.#artifacts.get(digest);
    assert(artifact !== undefined, "a site has only what the users pushed");
    return artifact;
  }

  /** Includes those of the platforms. */
  signaturesOf({ root, children }: Artifact): Signature[] {
    const digests = [root, ...children].map(({ content }) => content.digest);
    return this.#signatures.filter(({ subject }) => digests.includes(subject));
  }

  #add(root: Manifest, children: readonly Manifest[] = []): Artifact {
    const artifact = { digest: root.content.digest, root, children };
    this.#artifacts.set(artifact.digest, artifact);
    return artifact;
  }

  #platform(): Manifest {
    for (;;) {
      this.#serial += 1;
      const built = buildImage(this.#random, this.#serial);
      if (built.foreign === null) return built;
    }
  }
}
