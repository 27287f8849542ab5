// What the rules say to keep in one repository. The model sees only the users' requests, in their
// order, and never a registry's records.
//
// Retention may run at any moment. So the model gives up a tag as soon as the rules allow its
// deletion, and only a new push brings it back. It releases what a request may delete before the
// request is sent, and keeps what the request adds after it is acknowledged.

import type { Clock } from "@sampan/env";
import type { Image, Signature } from "./images.ts";
import {
  promotedPrefix,
  pulledRepository,
  pulledWithinDays,
  type Repository,
  rules,
  type SiteName,
  siteNames,
} from "./rules.ts";

/** A tag or a signature at one site. */
export interface Entry {
  /** The site at which a user pushed it. */
  readonly origin: SiteName;
  /** False until the checker has seen the copy that replication makes. */
  hasArrived: boolean;
}

interface TagEntry extends Entry {
  /** The position of its push among all pushes. */
  readonly order: number;
}

/** What a site must keep of an image. It need not keep an image that has no tags here. */
export interface Kept {
  readonly image: Image;
  readonly tags: Map<string, TagEntry>;
  readonly signatures: Map<Signature, Entry>;
}

interface Copy extends Kept {
  /** The position of the last push that could have made the image the newest at this site. */
  lastOrder: number;
  pulledMs: number;
}

export type Reason = "immutable" | "promoted" | "pushed recently" | "pulled recently";

const hourMs = 3_600_000;
/** A cache reports use at intervals, so a registry's pull time may be this much too early. */
const reportIntervalMs = 2 * hourMs;
const pulledWithinMs = pulledWithinDays * 24 * hourMs - reportIntervalMs;

export class Model {
  readonly repository: Repository;
  readonly #clock: Clock;
  readonly #copies = { build: new Map<Image, Copy>(), production: new Map<Image, Copy>() };
  #pushes = 0;

  constructor(clock: Clock, repository: Repository) {
    this.#clock = clock;
    this.repository = repository;
  }

  kept(site: SiteName): Kept[] {
    this.#applyRules();
    return [...this.#copies[site].values()].filter(({ tags }) => tags.size > 0);
  }

  /** Returns the first rule that keeps the image, going by the tags that have arrived. */
  reasonFor(site: SiteName, image: Image): Reason | null {
    const copy = this.#copy(site, image);
    return this.#reason(site, copy, arrivedTags(copy));
  }

  /** The tag is about to leave its old image, and `image` to become the newest. */
  startPush(origin: SiteName, image: Image, tag: string): void {
    this.#pushes += 1;
    for (const site of sitesReachedFrom(origin)) {
      for (const { tags } of this.#copies[site].values()) tags.delete(tag);
      this.#copy(site, image).lastOrder = this.#pushes;
    }
    this.#applyRules();
  }

  finishPush(origin: SiteName, image: Image, tag: string): void {
    this.#applyRules();
    for (const site of sitesReachedFrom(origin)) {
      const entry = { origin, hasArrived: site === origin, order: this.#pushes };
      this.#copy(site, image).tags.set(tag, entry);
    }
  }

  finishSigning(origin: SiteName, image: Image, signature: Signature): void {
    this.#copy(origin, image).signatures.set(signature, { origin, hasArrived: true });
  }

  /** A user is about to delete one tag at `build`, or the whole image if `tag` is null. */
  startDeletion(image: Image, tag: string | null): void {
    const { tags } = this.#copy("build", image);
    const names = tag === null ? [...tags.keys()] : [tag];
    if (names.some((name) => isImmutable("build", name))) return;
    for (const name of names) tags.delete(name);
    this.#applyRules();
  }

  /** `atMs` is on the monotonic clock. */
  pulled(site: SiteName, image: Image, atMs: number): void {
    this.#applyRules();
    const copy = this.#copy(site, image);
    copy.pulledMs = Math.max(copy.pulledMs, atMs);
  }

  #applyRules(): void {
    for (const source of this.#copies.build.values()) {
      const replica = this.#copy("production", source.image);
      this.#applyRetention("build", source);
      // Replication deletes what has left the source, unless it is immutable at the destination.
      for (const [name, { origin, hasArrived }] of replica.tags) {
        const isSafe = origin === "production" || (hasArrived && isImmutable("production", name));
        if (!isSafe && !source.tags.has(name)) replica.tags.delete(name);
      }
      this.#applyRetention("production", replica);
      // An image travels with its signatures, and keeps those that have arrived.
      for (const [signature, { hasArrived }] of replica.signatures) {
        if (!hasArrived) replica.signatures.delete(signature);
      }
      for (const signature of source.signatures.keys()) {
        if (replica.signatures.has(signature)) continue;
        replica.signatures.set(signature, { origin: "build", hasArrived: false });
      }
    }
  }

  /** Tags arrive in any order, so a tag cannot rely on another one that is still on its way. */
  #applyRetention(site: SiteName, copy: Copy): void {
    const arrived = arrivedTags(copy);
    for (const tag of copy.tags) {
      if (this.#reason(site, copy, [tag, ...arrived]) === null) copy.tags.delete(tag[0]);
    }
    if (arrivedTags(copy).length > 0) return;
    // The site may delete the image now, and with it the signatures and the pull time.
    copy.signatures.clear();
    copy.pulledMs = Number.NEGATIVE_INFINITY;
  }

  #reason(site: SiteName, copy: Copy, tags: readonly [string, TagEntry][]): Reason | null {
    if (tags.length === 0) return null;
    if (tags.some(([name]) => isImmutable(site, name))) return "immutable";
    if (tags.some(([name]) => name.startsWith(promotedPrefix))) return "promoted";
    const order = Math.max(...tags.map(([, entry]) => entry.order));
    const others = [...this.#copies[site].values()].filter((other) => other !== copy);
    const newer = others.filter(({ lastOrder }) => lastOrder > order);
    if (newer.length < rules[site].lastPushed) return "pushed recently";
    const isInUse = this.#clock.monotonic() - copy.pulledMs < pulledWithinMs;
    return isInUse && this.repository === pulledRepository ? "pulled recently" : null;
  }

  #copy(site: SiteName, image: Image): Copy {
    const copy = this.#copies[site].get(image) ?? {
      image,
      tags: new Map(),
      signatures: new Map(),
      lastOrder: 0,
      pulledMs: Number.NEGATIVE_INFINITY,
    };
    this.#copies[site].set(image, copy);
    return copy;
  }
}

/** Returns the tags that are known to be at the site. */
export function arrivedTags<Tag extends Entry>(kept: {
  readonly tags: ReadonlyMap<string, Tag>;
}): [string, Tag][] {
  return [...kept.tags].filter(([, { hasArrived }]) => hasArrived);
}

function sitesReachedFrom(origin: SiteName): readonly SiteName[] {
  return origin === "build" ? siteNames : [origin];
}

function isImmutable(site: SiteName, tag: string): boolean {
  return tag.startsWith(rules[site].immutablePrefix);
}
