// The state of one image's pull on this node, inferred from the requests for its blobs. A container runtime
// announces neither the end of a pull nor the layers that it already has. Times are monotonic.

import type { Digest } from "@sampan/oci/model";
import type { ImageBlobs } from "../../source/image-blobs.ts";
import { inlineBytesMax } from "../../wire/messages.ts";
import {
  type PullCause,
  type PulledImage,
  type PullProgress,
  type PullState,
  pullManifestsMax,
} from "../../wire/roll-out-messages.ts";
import type { SavedPull } from "./saved-pulls.ts";

/** `tool` is any other client of the mirror, which may only be inspecting the image. */
export type PullClient = "runtime" | "tool" | "preheat";

export interface BlobRead {
  readonly digest: Digest;
  readonly client: PullClient;
  /** True for closed ranges. */
  readonly isPart: boolean;
  sentBytes(): number;
}

interface Blob {
  readonly bytes: number;
  state: "unrequested" | "requested" | "partial" | "complete";
  /** The cause if its latest request has failed. */
  failure: PullCause | null;
  /** By the requests that have ended. */
  sentBytes: number;
  receivedBytes: number;
}

/** The image for one platform. */
interface Platform {
  readonly config: Digest;
  /** The lowest first. */
  readonly layers: readonly Digest[];
  isUsed: boolean;
}

/** A pull has ended if it has no request for this long. */
const quietMs = 3_000;
/** The same if the top layers were never requested, which a runtime that goes on would need. */
const abandonedMs = 30_000;
/** A finished pull continues if a layer that it had skipped is requested within this time. */
const continuesMs = 60_000;
const stalledMs = 10_000;
/** A manifest may declare any size, and the sum must fit in a message. */
const blobBytesMax = 2 ** 38;

export class Pull {
  image: PulledImage;
  /** Null until a client requests a blob. */
  state: PullState | null = null;
  /** Once it is set, this object follows no further request. */
  isWithdrawn = false;
  readonly bytes = { fromPeers: 0, fromSupernode: 0, fromSource: 0 };
  /** The bytes that deltas have saved. */
  savedBytes = 0;
  readonly reads = new Set<BlobRead>();
  readonly #platforms = new Map<Digest, Platform>();
  readonly #blobs = new Map<Digest, Blob>();
  /** How often the pull was found waiting for each cause. */
  readonly #waits = new Map<PullCause, number>();
  #cause: PullCause = "none";
  #isPreheat = false;
  /** A container runtime keeps its own copy of what it pulls. */
  #hasRuntime = false;
  /** True if the manifest was served again after the pull had ended. */
  #isRenewed = false;
  #startedAt = 0;
  #activeAt = 0;
  #moved = { bytes: 0, at: 0 };

  constructor(image: PulledImage) {
    this.image = image;
  }

  /** Its traffic is not restored, because a supernode has counted that. `nowMs` is on the wall clock. */
  static restore(saved: SavedPull, now: number, nowMs: number): Pull {
    const pull = new Pull(saved.image);
    for (const { config, digest, layers } of saved.platforms)
      pull.#platforms.set(digest, { config, layers, isUsed: true });
    for (const { bytes, digest, isRequested } of saved.blobs) {
      const isWhole = saved.cause !== "lazy";
      const state = isRequested ? (isWhole ? "complete" : "partial") : "unrequested";
      pull.#blobs.set(digest, { ...newBlob(bytes), state });
    }
    pull.#startedAt = now - Math.max(nowMs - saved.startedMs, saved.durationMs);
    pull.#activeAt = pull.#startedAt + saved.durationMs;
    pull.#hasRuntime = saved.hasRuntime;
    pull.#isPreheat = saved.cause === "preheated";
    pull.#end("done", saved.cause);
    return pull;
  }

  /** Returns null unless the pull is done. */
  toSaved(now: number, nowMs: number): SavedPull | null {
    if (this.state !== "done") return null;
    return {
      image: this.image,
      cause: this.#cause,
      hasRuntime: this.#hasRuntime,
      startedMs: Math.round(nowMs - (now - this.#startedAt)),
      durationMs: Math.round(this.#activeAt - this.#startedAt),
      platforms: [...this.#platforms].flatMap(([digest, { config, isUsed, layers }]) =>
        isUsed ? { digest, config, layers } : [],
      ),
      blobs: [...this.#blobs].map(([digest, { bytes, state }]) => {
        return { digest, bytes, isRequested: state !== "unrequested" };
      }),
    };
  }

  get manifests(): Digest[] {
    return [...this.#platforms].flatMap(([digest, { isUsed }]) => (isUsed ? digest : []));
  }

  get size(): number {
    return Math.max(0, ...this.#used().map((platform) => this.#sizeOf(platform)));
  }

  /** True if a container runtime has the image, and not only the agent's cache. */
  get isPulled(): boolean {
    return this.state === "done" && !this.#isPreheat;
  }

  /** True if only the agent's cache has the image. */
  get isOnlyCached(): boolean {
    return this.state === "done" && this.#isPreheat && !this.#hasRuntime;
  }

  addManifest(digest: Digest, { config, layers }: ImageBlobs, client: PullClient): void {
    this.#isRenewed = this.state !== "pulling" && !(client === "preheat" && this.isPulled);
    if (this.#platforms.has(digest) || this.#platforms.size >= pullManifestsMax) return;
    const digests = layers.map((layer) => layer.digest);
    this.#platforms.set(digest, { config: config.digest, layers: digests, isUsed: false });
    for (const { digest: blob, size } of [config, ...layers]) {
      if (!this.#blobs.has(blob)) this.#blobs.set(blob, newBlob(Math.min(size, blobBytesMax)));
    }
  }

  /** Ends this pull at once, because the runtime has the same image under another name. */
  copy(other: Pull, now: number): void {
    for (const [digest, platform] of other.#platforms) this.#platforms.set(digest, { ...platform });
    for (const [digest, { bytes }] of other.#blobs) this.#blobs.set(digest, newBlob(bytes));
    this.#startedAt = this.#activeAt = now;
    this.#hasRuntime = true;
    this.#end("done", "had-layers");
  }

  /** Undoes a preheat if the cache has lost one of its layers. Small blobs are not stored there. */
  withdrawUnlessIn(cached: ReadonlySet<Digest>): void {
    const isLost = ([digest, { bytes, state }]: [Digest, Blob]): boolean =>
      state !== "unrequested" && bytes > inlineBytesMax && !cached.has(digest);
    if (!this.isOnlyCached || ![...this.#blobs].some(isLost)) return;
    this.state = null;
    this.isWithdrawn = true;
    this.#blobs.clear();
  }

  lists(digest: Digest): boolean {
    return this.#blobs.has(digest);
  }

  hasServed(digest: Digest): boolean {
    return this.#blobs.get(digest)?.state === "complete";
  }

  /** Adds a request for a listed blob. Returns the blobs of its platform, if the pull of that begins now. */
  begin(read: BlobRead, now: number): Digest[] {
    const { client, digest } = read;
    this.reads.add(read);
    const listing = [...this.#platforms.values()].filter(
      ({ config, layers }) => config === digest || layers.includes(digest),
    );
    const isConfig = listing.some(({ config }) => config === digest);
    if (this.state !== "pulling") {
      if (!this.#isResumedBy(read, isConfig, now)) return [];
      if (this.#isRenewed) this.#reset(now);
      this.state = "pulling";
      this.#cause = "none";
      this.#moved.at = now;
      this.#isPreheat = true;
    }
    this.#isPreheat &&= client === "preheat";
    this.#hasRuntime ||= client === "runtime";
    this.#activeAt = now;
    const blob = this.#blobs.get(digest);
    if (blob?.state === "unrequested") blob.state = "requested";
    const platform = listing.find(({ isUsed }) => isUsed) ?? listing[0];
    if (platform === undefined || platform.isUsed) return [];
    platform.isUsed = true;
    return [platform.config, ...platform.layers];
  }

  /** `failure` is null if the client got all that it had requested. */
  finish(read: BlobRead, failure: PullCause | null, now: number): void {
    this.reads.delete(read);
    const blob = this.#blobs.get(read.digest);
    if (this.state !== "pulling" || blob === undefined) return;
    this.#activeAt = now;
    if (blob.state === "complete") return;
    blob.failure = failure;
    blob.sentBytes += read.sentBytes();
    if (blob.failure !== null) return;
    blob.state = !read.isPart || blob.sentBytes >= blob.bytes ? "complete" : "partial";
    const isWhole = this.#used().every(({ layers }) => layers.every((one) => this.hasServed(one)));
    if (isWhole && this.reads.size === 0) this.#end("done", this.#mainWait());
  }

  received(digest: Digest, from: keyof Pull["bytes"], bytes: number): void {
    this.bytes[from] += bytes;
    const blob = this.#blobs.get(digest);
    if (blob !== undefined) blob.receivedBytes += bytes;
  }

  /**
   * Advances a running pull, once a second. `waits` has what each open request is waiting for. `isServed` is
   * true for a layer that the runtime got with any image.
   */
  tick(waits: readonly PullCause[], isServed: (layer: Digest) => boolean, now: number): void {
    const bytes = this.#movedBytes();
    if (bytes !== this.#moved.bytes) this.#moved = { bytes, at: now };
    for (const wait of waits) this.#waits.set(wait, (this.#waits.get(wait) ?? 0) + 1);
    if (this.reads.size > 0) {
      const isStalled = now - this.#moved.at >= stalledMs;
      const known = waits.find((wait) => wait === "waiting-for-origin" || wait === "client");
      this.#cause = isStalled ? (known ?? "stalled") : this.#mainWait();
    } else if (now - this.#activeAt >= quietMs) this.#conclude(isServed, now);
  }

  progress(now: number): PullProgress | null {
    if (this.state === null) return null;
    const movedBytes = this.#movedBytes();
    const share = (movedBytes + this.#skippedBytes()) / Math.max(this.#totalBytes(), 1);
    const endedAt = this.state === "pulling" ? now : this.#activeAt;
    return {
      state: this.state,
      cause: this.#cause,
      percent: this.state === "done" ? 100 : Math.min(Math.floor(100 * share), 99),
      movedBytes,
      durationMs: Math.round(endedAt - this.#startedAt),
      startedAgoMs: Math.round(now - this.#startedAt),
    };
  }

  #isResumedBy({ client, digest, isPart }: BlobRead, isConfig: boolean, now: number): boolean {
    // Tools read the configuration without pulling, and some runtimes do so whenever they check a tag.
    if (isConfig) return client !== "tool" && this.#isRenewed && !this.isPulled;
    if (this.#isRenewed || this.state === "failed") return true;
    const isSkipped = this.#blobs.get(digest)?.state === "unrequested";
    return isSkipped && !isPart && client !== "preheat" && now - this.#activeAt < continuesMs;
  }

  #reset(now: number): void {
    for (const [digest, { bytes }] of this.#blobs) this.#blobs.set(digest, newBlob(bytes));
    for (const platform of this.#platforms.values()) platform.isUsed = false;
    this.#waits.clear();
    this.#isRenewed = false;
    this.#startedAt = now;
  }

  #conclude(isServed: (layer: Digest) => boolean, now: number): void {
    const blobs = [...this.#blobs.values()];
    const failure = blobs.find((blob) => blob.failure !== null)?.failure ?? null;
    const isNeeded = (layer: Digest): boolean =>
      (this.#blobs.get(layer)?.bytes ?? 0) > inlineBytesMax && !isServed(layer);
    const begun = this.#used().filter((platform) => this.#topRequested(platform) >= 0);
    const lacksTop = begun.some((one) =>
      one.layers.slice(this.#topRequested(one) + 1).some(isNeeded),
    );
    if (failure !== null) this.#end("failed", failure);
    else if (blobs.some(({ state }) => state === "partial")) this.#end("done", "lazy");
    else if (begun.length === 0) this.#end("done", "had-layers");
    else if (!lacksTop) this.#end("done", this.#mainWait());
    else if (now - this.#activeAt >= abandonedMs) this.#end("failed", "client-stopped");
  }

  #end(state: PullState, cause: PullCause): void {
    this.state = state;
    this.#cause = cause;
    if (!this.#isPreheat) return;
    if (state === "done") this.#cause = "preheated";
    else if (cause === "client-stopped") this.#cause = "preheat-stopped";
  }

  #mainWait(): PullCause {
    const [main] = [...this.#waits].sort((a, b) => b[1] - a[1]);
    return (
      main?.[0] ?? (this.bytes.fromSource > this.#totalBytes() / 2 ? "reading-origin" : "none")
    );
  }

  #used(): Platform[] {
    return [...this.#platforms.values()].filter(({ isUsed }) => isUsed);
  }

  /** Returns the position of the highest layer that was requested, or -1. */
  #topRequested({ layers }: Platform): number {
    return layers.findLastIndex((layer) => this.#blobs.get(layer)?.state !== "unrequested");
  }

  #sizeOf({ config, layers }: Platform): number {
    return this.#sum([config, ...layers]);
  }

  #totalBytes(): number {
    return this.#used().reduce((sum, platform) => sum + this.#sizeOf(platform), 0);
  }

  /** A runtime requests layers in order, so it has those that it has skipped. */
  #skippedBytes(): number {
    const below = this.#used().flatMap((one) => one.layers.slice(0, this.#topRequested(one) + 1));
    return this.#sum(below.filter((layer) => this.#blobs.get(layer)?.state === "unrequested"));
  }

  #sum(blobs: readonly Digest[]): number {
    return blobs.reduce((sum, blob) => sum + (this.#blobs.get(blob)?.bytes ?? 0), 0);
  }

  /** Pieces arrive out of order, so a node may have received more of a blob than it has sent. */
  #movedBytes(): number {
    const sending = new Map<Digest, number>();
    for (const { digest, sentBytes } of this.reads)
      sending.set(digest, (sending.get(digest) ?? 0) + sentBytes());
    let moved = 0;
    for (const [digest, { bytes, receivedBytes, sentBytes, state }] of this.#blobs) {
      const known = Math.max(sentBytes + (sending.get(digest) ?? 0), receivedBytes);
      moved += state === "complete" ? bytes : Math.min(known, bytes);
    }
    return Math.min(moved, 2 ** 47);
  }
}

function newBlob(bytes: number): Blob {
  return { bytes, state: "unrequested", failure: null, sentBytes: 0, receivedBytes: 0 };
}
