// Computes the piece hashes of stored blobs, once for each blob: after the push of an image that is
// meant for lazy pulls, or else at the first request.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { Semaphore, SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import {
  type Descriptor,
  type Digest,
  digestAlgorithm,
  digestHex,
  type Manifest,
  pieceHashBytes,
  pieceHashesBytes,
  pieceRange,
} from "@sampan/oci/model";
import type { BlobStore } from "../blobs/blobs.ts";
import { streamBlobBody } from "../blobs/body-stream.ts";
import { type FoundBlob, locateBlob } from "../content/blobs/blob-links.ts";
import {
  findPieceHashes,
  hasPieceHashes,
  storePieceHashes,
} from "../content/blobs/piece-hashes.ts";
import { isReadOnly } from "../features/configuration/configuration.store.ts";
import { reportSuspect } from "../features/storage/verification.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { copyInto, newBuffer } from "./buffer-pool.ts";
import type { HashPool, StreamHash } from "./uploads/hash-pool.ts";

/** Blobs that are read at once. Pushes get only one of these turns, so that requests need not wait. */
const readsMax = 2;
/** Further blobs are hashed at a later request. */
const queuedMax = 256;
/** Without a worker thread, the main thread hashes this much at a time. */
const stepBytes = 512 * 1024;
/** Limit on the hashes that could not be stored, as in read-only mode. */
const unstoredBytesMax = 16 * 1024 * 1024;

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
}

export class PieceHashing {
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

  constructor(env: Env, deps: PieceHashingDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /** Returns the hashes if no blob has to be read for them. */
  async find(digest: Digest): Promise<Uint8Array | null> {
    const stored = await withSnapshot(this.#deps.store, (reader) =>
      findPieceHashes(reader, digest),
    );
    return stored ?? this.#unstored.get(digest) ?? null;
  }

  /** Returns null if the blob has no hashes, or is missing, damaged or unreadable. Never rejects. */
  get(digest: Digest, turn: "request" | "background"): Promise<Uint8Array | null> {
    const { signal } = this.#closing;
    const options = turn === "background" ? { key: turn, signal } : { signal };
    return this.#flights.run(digest, () =>
      this.#reads
        .run(1, () => this.#compute(digest), options)
        .catch((error: unknown) => {
          const fields = { digest, error: errorMessage(error) };
          if (!signal.aborted) this.#env.log.warn("cannot hash the pieces of a blob", fields);
          return null;
        }),
    );
  }

  /** Starts hashing the layers that clients will read in parts. Other images cost nothing. */
  prepare(manifest: Manifest): void {
    if (manifest.type !== "image") return;
    for (const { annotations, digest, size } of manifest.layers) {
      const isLazy = isLazyLayer({ annotations });
      const hasRoom = this.#reads.waiting < queuedMax / 2;
      if (isLazy && hasRoom && hasPieceHashes(size)) void this.get(digest, "background");
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#flights.settled();
  }

  async #compute(digest: Digest): Promise<Uint8Array | null> {
    const { store } = this.#deps;
    const known = await this.find(digest);
    if (known !== null) return known;
    const blob = await withSnapshot(store, (reader) => locateBlob(reader, digest));
    if (blob === null || !hasPieceHashes(blob.bytes) || blob.isDamaged === true) {
      return null;
    }
    const hashes = await this.#hash(digest, blob).catch(async (error: unknown) => {
      if (!this.#closing.signal.aborted) await reportSuspect(this.#env, this.#deps, digest, "size");
      throw error;
    });
    if (hashes === null) {
      this.#env.log.error("a blob in the blob store does not match its digest", { digest });
      await reportSuspect(this.#env, this.#deps, digest);
      return null;
    }
    this.#unstored.set(digest, hashes);
    if (await isReadOnly(store)) return hashes;
    if (await storePieceHashes(store, { digest, bytes: blob.bytes }, hashes)) {
      this.#unstored.delete(digest);
    }
    return hashes;
  }

  /** Hashes the pieces and the whole in one pass. Returns null if the digest does not match. */
  async #hash(digest: Digest, { bytes, location }: FoundBlob): Promise<Uint8Array | null> {
    const { blobs, hashes: pool } = this.#deps;
    const hashes = Buffer.alloc(pieceHashesBytes(bytes));
    const buffer = newBuffer(stepBytes);
    const whole = pool.start(digestAlgorithm(digest));
    let piece = { index: 0, hash: pool.start("sha256") };
    let filled = 0;
    try {
      for await (const chunk of streamBlobBody(blobs.body(location, { start: 0, end: bytes }))) {
        for (let at = 0; at < chunk.length && whole.bytes < bytes; ) {
          this.#closing.signal.throwIfAborted();
          const { end } = pieceRange(bytes, piece.index);
          const step = Math.min(stepBytes, end - whole.bytes);
          const part = chunk.subarray(at, at + step - filled);
          copyInto(buffer.bytes, part, filled);
          at += part.length;
          filled += part.length;
          if (filled < step) break;
          await Promise.all([whole.update(buffer, step), piece.hash.update(buffer, step)]);
          filled = 0;
          if (whole.bytes < end) continue;
          hashes.write(await finish(piece.hash), piece.index * pieceHashBytes, "hex");
          piece = { index: piece.index + 1, hash: pool.start("sha256") };
        }
      }
      return (await finish(whole)) === digestHex(digest) ? hashes : null;
    } finally {
      whole.abandon();
      piece.hash.abandon();
    }
  }
}

async function finish(hash: StreamHash): Promise<string> {
  const hex = await hash.finish();
  if (hex === null) throw new IoError("io", "the hashing worker has exited");
  return hex;
}
