// The users of one repository. Developers push, sign, tag and delete, one request after the other, so
// their pushes have an order. Deployments each pull one image once a day, always by the same route.

import type { Env } from "@sampan/env";
import type { Count } from "../count.ts";
import { pick } from "../workloads/artifacts/manifests.ts";
import { Client, type Route } from "./client.ts";
import type { Image, Images } from "./images.ts";
import { arrivedTags, type Kept, type Model } from "./model.ts";
import { promotedPrefix, pulledRepository, rules, type SiteName } from "./rules.ts";
import type { Topology } from "./topology.ts";

export interface WorkloadParts {
  readonly model: Model;
  readonly images: Images;
  readonly topology: Pick<Topology, "direct" | "routes" | "swarmMayHaveLost">;
  readonly operations: Count;
}

interface Deployment {
  readonly client: Client;
  readonly image: Image;
  readonly by: "tag" | "digest" | "platform";
}

interface CachedPull {
  readonly route: Route;
  readonly image: Image;
  readonly atMs: number;
  readonly endMs: number;
  readonly cacheBoots: number;
}

const movingTag = "latest";
/** Developers sign, tag and delete only this many of their newest images. */
const recentImages = 6;

export class Workload {
  readonly #env: Env;
  readonly #parts: WorkloadParts;
  readonly #pushed: Image[] = [];
  readonly #cosignTags = new Set<string>();
  #latest: Image | null = null;
  #deployments: Deployment[] = [];
  /** Today's pulls through a cache, which the site may not have heard of yet. */
  #unreported: CachedPull[] = [];

  constructor(env: Env, parts: WorkloadParts) {
    this.#env = env;
    this.#parts = parts;
  }

  /** Starts its requests within `durationMs`. Their retries may take longer. */
  async work(durationMs: number): Promise<void> {
    const { clock, random } = this.#env;
    const pulls = this.#deployments.map(async (deployment) => {
      await clock.sleep(random.fraction() * durationMs);
      await this.#pull(deployment);
    });
    await Promise.all([this.#develop(durationMs), ...pulls]);
  }

  /** Pushes more mutable images than either site retains. */
  async pushSurplus(): Promise<void> {
    for (let count = 0; count <= rules.build.lastPushed; count += 1) {
      await this.#env.clock.sleep(2);
      const image = this.#parts.images.image("r");
      await this.#push("build", image, image.name);
    }
  }

  /** Ends some deployments, and starts some of images that are not deployed yet. */
  async redeploy(): Promise<void> {
    const { clock, random } = this.#env;
    const { model, topology } = this.#parts;
    this.#deployments = this.#deployments.filter(() => random.int(6) > 0);
    for (let count = 0; count < 3; count += 1) {
      const route = pick(random, topology.routes) as Route;
      const image = this.#pickKept(route.site)?.image;
      if (image === undefined || this.#deployments.some((each) => each.image === image)) continue;
      const by = pick(random, ["tag", "digest", "platform"] as const) ?? "tag";
      const deployment = { client: new Client(clock, route, model.repository), image, by };
      this.#deployments.push(deployment);
      await this.#pull(deployment);
    }
  }

  /**
   * Call it when the caches have had time to report the pulls that they served. A cache that crashes
   * loses the reports that it has not saved: a node those of its last moment, and a proxy cache also
   * those that a faulty disk has refused.
   */
  countCachedPulls(): void {
    for (const { route, image, atMs, endMs, cacheBoots } of this.#unreported) {
      if (this.#parts.topology.swarmMayHaveLost({ startMs: atMs, endMs })) continue;
      if (route.cacheBoots() === cacheBoots) this.#parts.model.pulled(route.site, image, atMs);
    }
    this.#unreported = [];
  }

  async #develop(durationMs: number): Promise<void> {
    const { clock, random } = this.#env;
    const steps = random.int(3) + (this.#parts.model.repository === pulledRepository ? 4 : 2);
    for (let step = 0; step < steps; step += 1) {
      // In a burst, replication has several changes in flight.
      const pauseMsMax = random.int(2) === 0 ? 20 : (2 * durationMs) / steps;
      await clock.sleep(2 + random.fraction() * pauseMsMax);
      const choice = random.int(12);
      if (choice < 6) await this.#release();
      else if (choice < 7) await this.#rollBack();
      else if (choice < 8) await this.#signLater();
      else if (choice < 10) await this.#promote();
      else await this.#delete();
    }
  }

  async #release(): Promise<void> {
    const { random } = this.#env;
    const { build, production } = rules;
    const prefixes = ["r", "r", "r", "r", build.immutablePrefix, production.immutablePrefix];
    const image = this.#parts.images.image(pick(random, prefixes) ?? "");
    this.#pushed.push(image);
    await this.#push("build", image, image.name);
    for (let count = random.int(3); count > 0; count -= 1) await this.#sign("build", image);
    if (random.int(2) === 0) await this.#moveLatest(image);
  }

  /** The earlier image may have been deleted, or be in the middle of its deletion. */
  async #rollBack(): Promise<void> {
    const image = pick(this.#env.random, this.#pushed.slice(-recentImages));
    if (image !== undefined && image !== this.#latest) await this.#moveLatest(image);
  }

  async #moveLatest(image: Image): Promise<void> {
    this.#latest = image;
    await this.#push("build", image, movingTag);
  }

  async #signLater(): Promise<void> {
    const kept = this.#pickKept("build");
    if (kept !== undefined) await this.#sign("build", kept.image);
  }

  /** Adds a tag, and perhaps a signature, that only the destination has. */
  async #promote(): Promise<void> {
    const image = this.#pickKept("production")?.image;
    if (image === undefined) return;
    await this.#push("production", image, `${promotedPrefix}${image.name}`);
    if (this.#env.random.int(2) === 0) await this.#sign("production", image);
  }

  /** Deletes an image or one of its tags. The site must refuse if a tag is immutable. */
  async #delete(): Promise<void> {
    const { random } = this.#env;
    const { model } = this.#parts;
    const all = model.kept("build");
    const withTwoTags = all.find(({ tags }) => tags.size > 1);
    const kept = random.int(2) === 0 ? withTwoTags : pick(random, all.slice(-recentImages));
    if (kept === undefined) return;
    const { image, tags } = kept;
    const tag = tags.size > 1 || random.int(2) === 0 ? pick(random, [...tags.keys()]) : undefined;
    const what = tag === undefined ? "an image" : tags.size > 1 ? "one of two tags" : "a last tag";
    model.startDeletion(image, tag ?? null);
    const { status } = await this.#at("build").send("DELETE", `manifests/${tag ?? image.digest}`);
    this.#record(`delete ${what} ${status}`, image, tag);
  }

  async #push(site: SiteName, image: Image, tag: string): Promise<void> {
    const { model } = this.#parts;
    model.startPush(site, image, tag);
    await this.#at(site).push(image, tag);
    model.finishPush(site, image, tag);
    this.#record(`push ${image.root.kind} to ${site}`, image, tag);
  }

  /** Signs the image or one of its platforms. A cosign tag is written once, and only at the source. */
  async #sign(site: SiteName, image: Image): Promise<void> {
    const { random } = this.#env;
    const { model, images } = this.#parts;
    const signed = pick(random, [image.root, image.root, ...image.children]) ?? image.root;
    const { digest } = signed.content;
    const isTagged = site === "build" && !this.#cosignTags.has(digest) && random.int(2) === 0;
    if (isTagged) this.#cosignTags.add(digest);
    const form = isTagged ? "cosign tag" : "referrer";
    const signature = images.signature(signed, form);
    const reference = signature.tag ?? signature.digest;
    await this.#at(site).push(signature, reference);
    model.finishSigning(site, image, signature);
    this.#record(`sign with a ${form} at ${site}`, image, reference);
  }

  /** Pulls one platform, as a container runtime does. The checker reports an image that is lost. */
  async #pull({ client, image, by }: Deployment): Promise<void> {
    const { route } = client;
    const cacheBoots = route.cacheBoots();
    const [platform] = image.children;
    const atMs = this.#env.clock.monotonic();
    let missing: string | null = null;
    if (by !== "platform" || platform === undefined) {
      missing = await client.fetch("GET", by === "tag" ? image.name : image.digest, image.root);
    }
    if (platform !== undefined) {
      missing ??= await client.fetch("GET", platform.content.digest, platform);
    }
    this.#record(`pull from ${route.name} ${missing === null ? "ok" : "not found"}`, image, by);
    if (missing !== null) return;
    const endMs = this.#env.clock.monotonic();
    if (route.isCached) this.#unreported.push({ route, image, atMs, endMs, cacheBoots });
    else this.#parts.model.pulled(route.site, image, atMs);
  }

  #pickKept(site: SiteName): Kept | undefined {
    const present = this.#parts.model.kept(site).filter((kept) => arrivedTags(kept).length > 0);
    return pick(this.#env.random, present.slice(-recentImages));
  }

  #at(site: SiteName): Client {
    const { model, topology } = this.#parts;
    return new Client(this.#env.clock, topology.direct[site], model.repository);
  }

  #record(operation: string, { name, digest }: Image, reference = ""): void {
    const { model, operations } = this.#parts;
    operations.add(operation);
    this.#env.log.info(operation, { image: `${model.repository} ${name}`, digest, reference });
  }
}
