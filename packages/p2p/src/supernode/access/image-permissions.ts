// Which private images each login may pull, so that the registry is asked once for an image and not
// for each of its blobs. A manifest can name any digest, so this alone grants no blob:
// requests/blobs.ts also requires that the repository has it.
//
// A permission is dated from the request to the registry. Neither a cache, another supernode nor the
// records for an outage can make it younger.

import { createHmac } from "node:crypto";
import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted, waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { computeDigest, type Digest, parseDigest } from "@sampan/oci/model";
import type { Signer } from "../../identity/identity.ts";
import { imageBlobsOf } from "../../source/image-blobs.ts";
import { type Upstream, upstreamHost } from "../../source/registry-location.ts";
import type { Caller, FoundManifest, Source } from "../../source/source.ts";
import { nameBytesMax } from "../../wire/forms.ts";
import type { Allowed } from "../../wire/image-messages.ts";
import type { Link } from "../../wire/link.ts";
import type { Message } from "../../wire/messages.ts";
import { blobAllowedMs, type Dated, manifestAllowedMs } from "./permissions.ts";
import type { Siblings } from "./siblings.ts";

export interface ImagePermissionsDeps {
  readonly source: Pick<Source, "find" | "epochOf">;
  readonly signer: Pick<Signer, "keyedHash">;
  readonly siblings: Pick<Siblings, "accept" | "rank" | "send">;
  readonly upstreams: readonly Upstream[];
}

export interface Image {
  /** The digest of the manifest. */
  readonly digest: Digest;
  readonly config: Digest;
  readonly layers: readonly Digest[];
}

/** An image whose manifest the registry has served to a login. */
interface Pull {
  readonly digest: Digest;
  /** Monotonic time of the last request that allowed the image's blobs. */
  askedAt: number;
  /** Resolves when the check in flight has ended or is late. */
  checking: Promise<unknown> | null;
}

type Login = Pick<Allowed, "registry" | "login">;

/** Beyond these limits, the least recently used entries are dropped, and each blob is checked. */
const loginsMax = 32_768;
const pullsPerLoginMax = 8;
const layersMax = 65_536;
/** A client waits this long for the check of an image, and then has its blob checked instead. */
const checkMs = 5_000;
/** A permission expires on all supernodes at once. They take turns, so that the first one renews it. */
const turnMs = 100;
const turnsMax = 4;
/** Many artifacts have one of these configurations, so access to it does not renew a permission. */
const emptyConfigs = ["", "{}"].map((content) => computeDigest(Buffer.from(content)));

export class ImagePermissions {
  readonly #env: Env;
  readonly #deps: ImagePermissionsDeps;
  readonly #signal: AbortSignal;
  /** The same on all supernodes. */
  readonly #secret: Uint8Array;
  /** The latest pulls of each login, the newest first. */
  readonly #pulls = new BoundedCache<string, readonly Pull[]>({ max: loginsMax });
  /** The manifests to which tags have just resolved, by login and digest. */
  readonly #resolved: BoundedCache<string, Dated<FoundManifest>>;
  /** Keyed by registry and digest. */
  readonly #images = new BoundedCache<string, Image>({
    max: layersMax,
    sizeOf: ({ layers }) => layers.length + 2,
  });

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: ImagePermissionsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    this.#secret = deps.signer.keyedHash(Buffer.from("image permissions"));
    this.#resolved = new BoundedCache({ max: loginsMax, clock: env.clock });
  }

  /** Records the registry's answer to this login about a tag. The client will request the digest next. */
  async addResolved(caller: Caller, found: Dated<FoundManifest>): Promise<void> {
    const { askedAt, bytes, coversBlobs = false, mediaType, pull } = found;
    const digest = parseDigest(found.digest);
    if (!digest.ok || bytes >= 2 ** 32 || Buffer.byteLength(mediaType) > nameBytesMax) return;
    const login = this.#loginOf(caller);
    this.#keepResolved(login, found);
    const facts = {
      bytes,
      coversBlobs,
      digest: digest.value,
      isLimited: pull === "limited",
      mediaType,
    };
    await this.#deps.siblings.send({
      type: "manifest-allowed",
      ...login,
      ...facts,
      atMs: askedAt,
    });
  }

  findResolved(caller: Caller, digest: string): Dated<FoundManifest> | null {
    return this.#resolved.peek(`${this.#keyOf(this.#loginOf(caller))} ${digest}`) ?? null;
  }

  /** Records that the registry has allowed this login a manifest. Resolves once its blobs may follow. */
  async addPull(caller: Caller, found: Dated<FoundManifest>): Promise<void> {
    const image = this.#images.get(`${caller.registry} ${found.digest}`) ?? imageOf(found);
    if (image === null) return;
    const login = this.#loginOf(caller);
    const pull = this.#keepPull(login, image);
    if (found.coversBlobs) await this.#allow(login, image, found.askedAt);
    // After a HEAD request, most clients find that they have the image.
    else if (found.content !== null) await this.#refresh(caller, pull, image, 0);
  }

  /** Returns an image that names the blob and that the login may pull now, or null if none is known. */
  async find(caller: Caller, blob: Digest): Promise<Dated<Image> | null> {
    if (caller.credential === "") return null;
    for (const pull of this.#pulls.get(this.#keyOf(this.#loginOf(caller))) ?? []) {
      const image = this.#images.get(`${caller.registry} ${pull.digest}`);
      if (image === undefined || !(image.config === blob || image.layers.includes(blob))) continue;
      const delayMs = Math.min(this.#deps.siblings.rank, turnsMax) * turnMs;
      if (!emptyConfigs.includes(image.config)) await this.#refresh(caller, pull, image, delayMs);
      return this.#isFresh(pull) ? { ...image, askedAt: pull.askedAt } : null;
    }
    return null;
  }

  /** Ends the login's permissions in the repository, so that each blob is checked. */
  forget(caller: Caller): void {
    this.#pulls.delete(this.#keyOf(this.#loginOf(caller)));
  }

  /** Handles a message. Returns false if it is not another supernode's about permissions. */
  take(link: Link, message: Message): boolean {
    if (link.role !== "supernode") return false;
    if (message.type === "share-permissions") void this.#deps.siblings.accept(link);
    else if (message.type === "image-allowed") {
      const { config, digest, layers } = message;
      const pull = this.#keepPull(message, { config, digest, layers });
      pull.askedAt = Math.max(pull.askedAt, this.#askedAtOf(message));
    } else if (message.type === "manifest-allowed") {
      const { bytes, coversBlobs, digest, isLimited, mediaType } = message;
      const askedAt = this.#askedAtOf(message);
      const found = { askedAt, bytes, content: null, coversBlobs, digest, mediaType };
      this.#keepResolved(message, isLimited ? { ...found, pull: "limited" } : found);
    } else return false;
    if (message.type !== "share-permissions") link.send({ type: "permission-received" });
    return true;
  }

  async #refresh(caller: Caller, pull: Pull, image: Image, delayMs: number): Promise<void> {
    if (this.#isFresh(pull)) return;
    if (delayMs > 0) await sleepUnlessAborted(this.#env.clock, delayMs, this.#signal);
    if (this.#isFresh(pull)) return;
    if (pull.checking === null) {
      const checked = this.#check(caller, image).then(() => {
        pull.checking = null;
      });
      pull.checking = waitAtMost(this.#env, checkMs, checked);
    }
    await pull.checking;
  }

  /**
   * Requests the image's configuration with the login. Some registries, such as Amazon ECR, can allow a
   * login manifests but no blobs. A layer would not do, because other images may share it.
   */
  async #check(caller: Caller, image: Image): Promise<void> {
    const { credential, registry, repository } = caller;
    const wanted = { credential, registry, repository, digest: image.config };
    const askedAt = this.#env.clock.monotonic();
    const found = await this.#deps.source.find(wanted, this.#signal).catch((error: unknown) => {
      this.#env.log.debug("cannot authorize an image", { registry, error: errorMessage(error) });
      return null;
    });
    if (found?.ok && !found.value.isRecalled)
      await this.#allow(this.#loginOf(caller), image, askedAt);
    else this.forget(caller);
  }

  async #allow(login: Login, image: Image, askedAt: number): Promise<void> {
    // A refusal or a new epoch may have ended the pull during the check.
    const pull = this.#pulls
      .peek(this.#keyOf(login))
      ?.find(({ digest }) => digest === image.digest);
    if (pull === undefined || askedAt <= pull.askedAt) return;
    pull.askedAt = askedAt;
    await this.#deps.siblings.send({
      type: "image-allowed",
      ...login,
      ...image,
      atMs: askedAt,
    });
  }

  #keepPull(login: Login, image: Image): Pull {
    const { digest } = image;
    this.#images.set(`${login.registry} ${digest}`, image);
    const key = this.#keyOf(login);
    const pulls = this.#pulls.get(key) ?? [];
    const known = pulls.find((one) => one.digest === digest);
    const pull = known ?? { digest, askedAt: Number.NEGATIVE_INFINITY, checking: null };
    this.#pulls.set(key, [pull, ...pulls.filter((one) => one !== pull)].slice(0, pullsPerLoginMax));
    return pull;
  }

  #keepResolved(login: Login, found: Dated<FoundManifest>): void {
    const leftMs = found.askedAt + manifestAllowedMs - this.#env.clock.monotonic();
    if (leftMs > 0) this.#resolved.set(`${this.#keyOf(login)} ${found.digest}`, found, leftMs);
  }

  #isFresh({ askedAt }: Pull): boolean {
    return this.#env.clock.monotonic() - askedAt < blobAllowedMs;
  }

  #askedAtOf({ atMs }: Allowed): number {
    return Math.min(atMs, this.#env.clock.monotonic());
  }

  /** Supernodes that read a registry from different hosts get different hashes, and share nothing. */
  #loginOf({ credential, registry, repository }: Caller): Login {
    const scope = JSON.stringify([
      registry,
      upstreamHost(registry, this.#deps.upstreams),
      repository,
    ]);
    const login = createHmac("sha256", this.#secret)
      .update(scope)
      .update(credential)
      .digest("base64");
    return { registry, login };
  }

  #keyOf({ login, registry }: Login): string {
    return `${login} ${this.#deps.source.epochOf?.(registry) ?? ""}`;
  }
}

function imageOf(found: FoundManifest): Image | null {
  const blobs = imageBlobsOf(found);
  const digest = parseDigest(found.digest);
  if (blobs === null || !digest.ok) return null;
  const layers = blobs.layers.map((layer) => layer.digest);
  return { digest: digest.value, config: blobs.config.digest, layers };
}
