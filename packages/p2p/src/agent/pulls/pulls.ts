// Follows the pulls of this node: it joins a tag, an index, a manifest and the requests for blobs into one
// pull, and samples once a second what each open request is waiting for. Between pulls, it only checks that
// the cache still has the preheated images.

import { type Clock, errorCode, type Timer } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { type Digest, parseDigest, parseManifest } from "@sampan/oci/model";
import type { Membership } from "../../exchange/exchange.ts";
import { isCacheFull } from "../../pieces/disk-room.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { imageBlobsOf } from "../../source/image-blobs.ts";
import type { RecordStore } from "../../source/record-files.ts";
import type { FoundManifest, ManifestRequest } from "../../source/source.ts";
import type { Link } from "../../wire/link.ts";
import type { Message } from "../../wire/messages.ts";
import { imageKey, type PullCause, type PulledImage } from "../../wire/roll-out-messages.ts";
import type { Download } from "../downloads/download.ts";
import { type BlobRead, Pull, type PullClient } from "./pull.ts";
import { PullReporter } from "./pull-reporter.ts";
import type { SavedPull } from "./saved-pulls.ts";

export interface PullsDeps {
  readonly links: () => readonly Link[];
  readonly findDownload: (digest: Digest) => Download | undefined;
  readonly store: Pick<PieceStore, "list" | "usage">;
  readonly savedPulls?: RecordStore<SavedPull> | undefined;
}

type Repository = Pick<ManifestRequest, "registry" | "repository">;

/** Ends a request, with the cause if it has failed. */
export type EndRead = (failure: PullCause | null) => void;

/** The pull that was used least recently is dropped first. */
const pullsMax = 32;
const namesMax = 512;
/** The requests that follow a tag or an index within this time belong to it. */
const nameMs = 120_000;
const childrenMax = 64;
const tickMs = 1_000;
const cacheCheckMs = 10_000;
/** A supernode repeats within this time that it is waiting for the origin. */
const sourceWaitMs = 3_000;
const runtimes = /^(containerd|docker|cri-o|libpod|podman|containers|ollama)\//i;

export function clientOf(userAgent = ""): PullClient {
  return runtimes.test(userAgent) ? "runtime" : "tool";
}

export function failureOf(error: unknown, signal: AbortSignal): PullCause {
  if (signal.aborted) return "client-stopped";
  const code = errorCode(error);
  if (code === "digest-mismatch" || code === "corrupt") return "corrupt";
  if (code === "disk-full") return "cache-full";
  return code === "refused" ? "refused" : "unavailable";
}

export class Pulls {
  readonly #clock: Clock;
  readonly #deps: PullsDeps;
  readonly #reporter: PullReporter;
  /** By `imageKey`, the most recent last. */
  readonly #pulls = new Map<string, Pull>();
  /** The image that a manifest's digest has lately stood for, by `nameOf`. */
  readonly #names: BoundedCache<string, PulledImage>;
  /** The pulls that are running, have open requests, or have a change to report. */
  readonly #active = new Set<Pull>();
  /** The traffic of each download that is already counted. */
  readonly #counted = new WeakMap<Membership, { peer: number; supernode: number }>();
  /** The blobs that were read from a registry since the last tick. */
  readonly #direct = new Set<Digest>();
  #timer: Timer | null = null;
  #cacheTimer: Timer | null = null;
  /** The state and cause with which each pull was last saved. */
  readonly #saved = new WeakMap<Pull, string>();
  #isStopped = false;

  constructor(clock: Clock, deps: PullsDeps) {
    this.#clock = clock;
    this.#deps = deps;
    this.#reporter = new PullReporter(clock, deps.links);
    this.#names = new BoundedCache({ clock, max: namesMax, ttlMs: nameMs });
    const loaded = [...(deps.savedPulls?.loaded ?? [])].sort((a, b) => a.startedMs - b.startedMs);
    for (const { image } of loaded.splice(0, Math.max(loaded.length - pullsMax, 0)))
      deps.savedPulls?.save(imageKey(image), null);
    for (const saved of loaded) {
      const pull = Pull.restore(saved, clock.monotonic(), clock.now());
      this.#pulls.set(imageKey(saved.image), pull);
      this.#saved.set(pull, `done ${saved.cause}`);
    }
  }

  /** Handles a message. Returns false if it is not the tag of a preheat. */
  take(link: Link, message: Message): boolean {
    if (message.type !== "preheat-tag" || link.role !== "supernode") return false;
    this.#names.set(nameOf(message.image, message.image.digest), message.image);
    return true;
  }

  /** Notes a manifest that a client has got. One that no supernode has served cannot be reported. */
  manifest(wanted: ManifestRequest, found: FoundManifest, client: PullClient): void {
    const { reference, registry, repository } = wanted;
    const parsed = parseDigest(found.digest);
    if (!parsed.ok) return;
    const { receipt } = found;
    const digest = parsed.value;
    const tag = parseDigest(reference).ok ? "" : reference;
    const own = receipt && { registry, repository, tag, digest, receipt };
    const image = tag === "" ? (this.#names.get(nameOf(wanted, digest)) ?? own) : own;
    if (image === undefined) return;
    if (tag !== "") this.#names.set(nameOf(wanted, digest), image);
    if (found.content === null) {
      if (client === "runtime") this.#resolved(image);
      return;
    }
    const blobs = imageBlobsOf(found);
    if (blobs !== null) this.#use(image).addManifest(digest, blobs, client);
    const index = blobs === null ? parseManifest(found.content, found.mediaType) : null;
    if (!index?.ok || index.value.type !== "index") return;
    for (const child of index.value.children.slice(0, childrenMax))
      this.#names.set(nameOf(wanted, child.digest), image);
  }

  /** Notes a request for a blob in one of these repositories. */
  read(repositories: readonly Repository[], read: BlobRead): EndRead {
    const { digest } = read;
    const listing = this.#listing(digest);
    const own = listing.find(({ image }) => repositories.some((one) => isSame(one, image)));
    if (own === undefined) return () => undefined;
    // A runtime requests a layer once for all the images that it is pulling.
    const pulls = listing.filter((pull) => pull === own || pull.state === "pulling");
    // What a cached layer has cost belongs to an earlier pull.
    const membership = this.#deps.findDownload(digest)?.membership;
    if (membership && !this.#counted.has(membership))
      this.#counted.set(membership, { ...membership.traffic });
    for (const pull of pulls) {
      const blobs = pull.begin(read, this.#clock.monotonic());
      if (blobs.length > 0) this.#reporter.begun(pull, blobs);
      this.#activate(pull);
    }
    return (failure) => {
      this.#countSwarmBytes(own, digest);
      for (const pull of pulls) {
        const before = pull.state;
        pull.finish(read, failure, this.#clock.monotonic());
        if (pull.state !== before) this.#report(pull);
      }
    };
  }

  /** Counts bytes that the agent has read from a registry. */
  readDirectly(digest: Digest, bytes: number): void {
    const pull = this.#payerOf(digest);
    if (pull === undefined) return;
    pull.received(digest, "fromSource", bytes);
    this.#direct.add(digest);
    this.#activate(pull);
  }

  /** Counts the traffic of the delta from which a layer was rebuilt, and the bytes that it has saved. */
  rebuilt(layer: Digest, delta: Digest, savedBytes: number): void {
    const pull = this.#payerOf(layer);
    if (pull === undefined) return;
    this.#countSwarmBytes(pull, delta);
    pull.savedBytes += savedBytes;
    this.#activate(pull);
  }

  /** Reports to the supernodes that lack a pull. Call it when the links have changed. */
  announce(): void {
    this.#checkCache();
    for (const pull of this.#pulls.values()) this.#report(pull);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#cacheTimer?.cancel();
  }

  /** Saves a change of the outcome, and reports the pull. Returns false if a report is left for later. */
  #report(pull: Pull): boolean {
    const now = this.#clock.monotonic();
    const outcome = pull.state === "done" ? `done ${pull.progress(now)?.cause}` : "";
    const key = imageKey(pull.image);
    if (outcome !== (this.#saved.get(pull) ?? "") && this.#pulls.get(key) === pull) {
      this.#saved.set(pull, outcome);
      this.#deps.savedPulls?.save(key, pull.toSaved(now, this.#clock.now()));
    }
    if (pull.isOnlyCached) this.#checkCacheLater();
    return this.#reporter.report(pull);
  }

  /** The cache may have evicted a layer, or an operator may have removed one. */
  #checkCache(): void {
    const preheats = [...this.#pulls.values()].filter((pull) => pull.isOnlyCached);
    if (preheats.length === 0) return;
    const cached = new Set(this.#deps.store.list().map(({ digest }) => digest));
    for (const pull of preheats) {
      pull.withdrawUnlessIn(cached);
      if (pull.isWithdrawn) this.#report(pull);
      else this.#checkCacheLater();
    }
  }

  #checkCacheLater(): void {
    if (this.#isStopped) return;
    this.#cacheTimer ??= this.#clock.timer(cacheCheckMs, () => {
      this.#cacheTimer = null;
      this.#checkCache();
    });
  }

  /** A runtime that has an image only resolves its tag, which may be a new one. */
  #resolved(image: PulledImage): void {
    if (this.#pulls.get(imageKey(image))?.isWithdrawn === false) return void this.#use(image);
    const same = [...this.#pulls.values()].find(
      (pull) => pull.isPulled && pull.image.digest === image.digest,
    );
    if (same === undefined) return;
    const pull = this.#use(image);
    pull.copy(same, this.#clock.monotonic());
    this.#report(pull);
  }

  #use(image: PulledImage): Pull {
    const key = imageKey(image);
    const known = this.#pulls.get(key);
    const pull = known === undefined || known.isWithdrawn ? new Pull(image) : known;
    pull.image = image;
    this.#pulls.delete(key);
    if (this.#pulls.size >= pullsMax) {
      // A tool that inspects many images must not displace real pulls.
      const all = [...this.#pulls];
      const unused = all.filter(([, { state }]) => state === null);
      const ended = all.filter(([, { state }]) => state !== "pulling");
      const [oldest] = unused.length > pullsMax / 4 ? unused : [...ended, ...all];
      if (oldest !== undefined) {
        this.#pulls.delete(oldest[0]);
        if (this.#saved.get(oldest[1])) this.#deps.savedPulls?.save(oldest[0], null);
      }
    }
    this.#pulls.set(key, pull);
    return pull;
  }

  /** Returns the pulls whose manifests list the blob, the most recent first. */
  #listing(digest: Digest): Pull[] {
    return [...this.#pulls.values()].filter((pull) => pull.lists(digest)).reverse();
  }

  /** Returns the pull to which the traffic for a blob belongs. */
  #payerOf(digest: Digest): Pull | undefined {
    const listing = this.#listing(digest).filter(({ state }) => state !== null);
    return listing.find(({ state }) => state === "pulling") ?? listing[0];
  }

  #activate(pull: Pull): void {
    this.#active.add(pull);
    if (!this.#isStopped) this.#timer ??= this.#clock.timer(tickMs, () => this.#tick());
  }

  #tick(): void {
    this.#timer = null;
    const isServed = (layer: Digest) => this.#listing(layer).some((pull) => pull.hasServed(layer));
    for (const pull of [...this.#active]) {
      const digests = [...new Set([...pull.reads].map(({ digest }) => digest))];
      for (const digest of digests) this.#countSwarmBytes(pull, digest);
      if (pull.state === "pulling") {
        const waits = digests.map((digest) => this.#waitOf(digest));
        pull.tick(waits, isServed, this.#clock.monotonic());
      }
      const isCurrent = this.#report(pull);
      if (isCurrent && pull.state !== "pulling" && pull.reads.size === 0) this.#active.delete(pull);
      else this.#activate(pull);
    }
    this.#direct.clear();
  }

  #countSwarmBytes(pull: Pull, digest: Digest): void {
    const membership = this.#deps.findDownload(digest)?.membership;
    if (membership === undefined) return;
    const { peer, supernode } = membership.traffic;
    const before = this.#counted.get(membership) ?? { peer: 0, supernode: 0 };
    this.#counted.set(membership, { peer, supernode });
    pull.received(digest, "fromPeers", peer - before.peer);
    pull.received(digest, "fromSupernode", supernode - before.supernode);
  }

  #waitOf(digest: Digest): PullCause {
    if (this.#direct.has(digest))
      return isCacheFull(this.#deps.store.usage) ? "cache-full" : "reading-origin";
    const download = this.#deps.findDownload(digest);
    if (download === undefined) return "network";
    const [awaited] = download.awaited;
    if (awaited === undefined) return "client";
    if (this.#clock.monotonic() - download.sourceWaitAt > sourceWaitMs) return "network";
    // A node that is behind its neighbours is not held up by the origin.
    for (const { have, link } of download.membership.neighbours()) {
      if (link.role === "agent" && have.has(awaited.first)) return "network";
    }
    return "waiting-for-origin";
  }
}

function nameOf({ registry, repository }: Repository, digest: Digest): string {
  return `${registry}/${repository}@${digest}`;
}

function isSame(a: Repository, b: Repository): boolean {
  return a.registry === b.registry && a.repository === b.repository;
}
