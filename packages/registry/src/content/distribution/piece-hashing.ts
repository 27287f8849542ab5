// Computes the piece hashes of stored blobs, once for each blob: after the push of an image that is
// meant for lazy pulls, after any push while a swarm is in use (pushed-layers.ts), or else on request.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { Semaphore, SingleFlight, waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { Descriptor, Digest, Manifest } from "@sampan/oci/model";
import { type BlobStore, isReadOnly, withSnapshot } from "../../base/index.ts";
import { locateBlob } from "../blobs/blob-links.ts";
import {
  findPieceHashes,
  hasPieceHashes,
  type SizedBlob,
  storePieceHashes,
} from "../blobs/piece-hashes.ts";
import type { Depth } from "../damage/verification.ts";
import type { DamageChecks } from "./damage-checks.ts";
import { hashBody } from "./piece-pass.ts";
import { PushedLayers } from "./pushed-layers.ts";
import type { HashPool } from "./uploads/hash-pool.ts";

/**
 * Blobs that are read at once, besides the one that is hashed ahead. Pushes get only one of these turns, so
 * that requests need not wait.
 */
const readsMax = 2;
/** Further blobs are hashed at a later request. */
const queuedMax = 256;
/** Limit on the hashes that could not be stored, as in read-only mode. */
const unstoredBytesMax = 16 * 1024 * 1024;
/** Beyond this, the oldest suspicion is forgotten. */
const suspectsMax = 10_000;
/** A longer verification goes on without its caller. */
const verifyWaitMs = 5_000;

/** The annotations of eStargz and zstd:chunked layers. */
const lazyAnnotations = [
  "containerd.io/snapshot/stargz/toc.digest",
  "io.github.containers.zstd-chunked.manifest-position",
];

export function isLazyLayer({ annotations }: Pick<Descriptor, "annotations">): boolean {
  return lazyAnnotations.some((name) => annotations[name] !== undefined);
}

export interface PieceHashingDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly hashes: HashPool;
  readonly damage: Pick<DamageChecks, "report">;
}

/** What a supernode in the registry's process needs. Only `find` can reject. */
export interface PieceLists {
  /** Returns the hashes if no blob has to be read for them. */
  find(digest: Digest): Promise<Uint8Array | null>;
  /** Keeps the hashes of bytes that have matched the digest. */
  add(blob: SizedBlob, hashes: Uint8Array): Promise<void>;
  /**
   * Has a blob checked, and marked if it is damaged. With `digest`, it becomes a suspect at once. Its
   * hashes are kept, because they are what stops readers from accepting the damaged pieces.
   */
  reportDamage(digest: Digest, depth: Depth): Promise<void>;
  /** Returns true if the blob has seemed wrong, and has not been found intact or marked since. */
  isSuspect(digest: Digest): boolean;
  /** Reads a suspect again, and waits a few seconds for the result. A match also corrects its hashes. */
  verify(digest: Digest): Promise<void>;
  /** Hashes the layers that were pushed recently, and those of the next hour. */
  expectPulls(): void;
  /** Leaves the hashing of a pushed layer to the caller, unless it has begun. */
  dequeue(digest: Digest): void;
}

/** `ahead` is for a layer that nobody may need, and has lower priority than uploads. */
type Turn = "request" | "background" | "ahead";

export class PieceHashing implements PieceLists {
  readonly pushed: PushedLayers;
  readonly #env: Env;
  readonly #deps: PieceHashingDeps;
  readonly #flights = new SingleFlight<Digest, Uint8Array | null>();
  readonly #reads = new Semaphore(readsMax, {
    perKeyMax: 1,
    queue: { max: queuedMax, error: () => new IoError("busy", "too many blobs are waiting") },
  });
  readonly #unstored = new BoundedCache<Digest, Uint8Array>({
    max: unstoredBytesMax,
    sizeOf: ({ length }) => length,
  });
  readonly #closing = new AbortController();
  readonly #suspects = new BoundedCache<Digest, true>({ max: suspectsMax });
  readonly #verifications = new SingleFlight<Digest, unknown>();
  /** The blobs whose hashes somebody needs. Hashing them does not wait for uploads. */
  readonly #urgent = new Set<Digest>();

  constructor(env: Env, deps: PieceHashingDeps) {
    this.#env = env;
    this.#deps = deps;
    const hash = (digest: Digest): Promise<unknown> => this.get(digest, "ahead");
    this.pushed = new PushedLayers(env.clock, hash, this.#closing.signal);
  }

  async find(digest: Digest): Promise<Uint8Array | null> {
    const stored = await withSnapshot(this.#deps.store, (reader) =>
      findPieceHashes(reader, digest),
    );
    return this.#unstored.get(digest) ?? stored;
  }

  async add(blob: SizedBlob, hashes: Uint8Array): Promise<void> {
    const { store } = this.#deps;
    const { bytes, digest } = blob;
    if (!hasPieceHashes(bytes)) return;
    this.#unstored.set(digest, hashes);
    try {
      if (await isReadOnly(store)) return;
      if (await storePieceHashes(store, blob, hashes)) this.#unstored.delete(digest);
    } catch (error) {
      this.#warn("cannot store the piece hashes of a blob", digest, error);
    }
  }

  async reportDamage(digest: Digest, depth: Depth): Promise<void> {
    if (depth === "digest") this.#suspects.set(digest, true);
    await this.#deps.damage.report(digest, depth);
    void this.verify(digest);
  }

  isSuspect(digest: Digest): boolean {
    return this.#suspects.has(digest);
  }

  async verify(digest: Digest): Promise<void> {
    const { signal } = this.#closing;
    if (!this.isSuspect(digest) || signal.aborted) return;
    const pass = this.#verifications.run(digest, () =>
      this.#reads
        .run(1, () => this.#compute(digest), { key: "suspect", signal })
        .catch((error: unknown) => this.#warn("cannot verify a blob", digest, error)),
    );
    await waitAtMost(this.#env, verifyWaitMs, pass);
  }

  expectPulls(): void {
    this.pushed.expectPulls();
  }

  dequeue(digest: Digest): void {
    this.pushed.delete(digest);
  }

  /** Returns null if the blob has no hashes, or is missing, damaged or unreadable. Never rejects. */
  async get(digest: Digest, turn: Turn): Promise<Uint8Array | null> {
    const { signal } = this.#closing;
    const options = turn === "request" ? { signal } : { key: "background", signal };
    const read = async () => (await this.find(digest)) ?? (await this.#compute(digest));
    if (turn !== "ahead") this.#urgent.add(digest);
    const hashes = await this.#flights.run(digest, () =>
      // PushedLayers hashes one layer at a time. That may take minutes, so it holds no turn.
      (turn === "ahead" ? read() : this.#reads.run(1, read, options)).catch((error: unknown) => {
        this.#warn("cannot hash the pieces of a blob", digest, error);
        return null;
      }),
    );
    this.#urgent.delete(digest);
    return hashes;
  }

  /** Starts hashing the layers that clients will read in parts, and queues the others. */
  prepare(manifest: Manifest): void {
    if (manifest.type !== "image") return;
    for (const { annotations, digest, size } of manifest.layers) {
      if (!hasPieceHashes(size)) continue;
      const isLazy = isLazyLayer({ annotations });
      const hasRoom = this.#reads.waiting < queuedMax / 2;
      if (isLazy && hasRoom) void this.get(digest, "background");
      else this.pushed.add(digest, size);
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.#flights.settled(), this.#verifications.settled()]);
  }

  async #compute(digest: Digest): Promise<Uint8Array | null> {
    const { blobs, damage, store } = this.#deps;
    const blob = await withSnapshot(store, (reader) => locateBlob(reader, digest));
    if (blob === null || blob.isDamaged === true) {
      this.#suspects.delete(digest);
      return null;
    }
    const isSuspect = this.isSuspect(digest);
    if (!hasPieceHashes(blob.bytes) && !isSuspect) return null;
    const { bytes, location } = blob;
    const { signal } = this.#closing;
    const beforeStep = async (): Promise<void> => {
      if (!isSuspect && !this.#urgent.has(digest)) await this.pushed.yieldToUploads();
      signal.throwIfAborted();
    };
    const pass = {
      digest,
      bytes,
      body: blobs.body(location, { start: 0, end: bytes }),
      beforeStep,
    };
    const hashes = await hashBody(this.#deps.hashes, pass).catch(async (error: unknown) => {
      if (!signal.aborted) await damage.report(digest, "size");
      throw error;
    });
    if (hashes === null) {
      this.#env.log.error("a blob in the blob store does not match its digest", { digest });
      this.#suspects.set(digest, true);
      await damage.report(digest, "digest");
      return null;
    }
    const known = await this.find(digest);
    if (known === null || Buffer.compare(known, hashes) !== 0)
      await this.add({ digest, bytes }, hashes);
    // A pass that began before the suspicion may have read the bytes before they changed.
    if (isSuspect) this.#suspects.delete(digest);
    return hashes;
  }

  #warn(message: string, digest: Digest, error: unknown): void {
    if (!this.#closing.signal.aborted)
      this.#env.log.warn(message, { digest, error: errorMessage(error) });
  }
}
