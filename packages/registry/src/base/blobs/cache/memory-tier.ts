// Small blobs in memory. A miss reads and verifies the whole blob before it answers.

import { ownBytes } from "@sampan/env";
import { Semaphore, SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { ByteRange, Digest } from "@sampan/oci/model";
import type { FetchBlocks, ReadBlock, StoredBlob } from "./blocks.ts";
import type { CacheMetrics } from "./metrics.ts";
import { RangeTotals } from "./range-totals.ts";

/** What the key and the objects of an entry take. */
const entryBytes = 500;
const tier = { tier: "memory" };

interface Entry {
  readonly bytes: number;
  readonly blocks: readonly Uint8Array[];
}

export class MemoryTier {
  readonly #fetch: FetchBlocks;
  readonly #metrics: CacheMetrics;
  readonly #entries: BoundedCache<Digest, Entry>;
  readonly #fills = new SingleFlight<Digest, void>();
  /** The bytes of the misses in progress. A miss that does not fit bypasses the cache. */
  readonly #filling: Semaphore;
  readonly #ranges = new RangeTotals();
  #usedBytes = 0;

  constructor(
    deps: { readonly fetch: FetchBlocks; readonly metrics: CacheMetrics },
    bytesMax: number,
  ) {
    this.#fetch = deps.fetch;
    this.#metrics = deps.metrics;
    this.#filling = new Semaphore(bytesMax / 2);
    this.#entries = new BoundedCache({
      max: bytesMax,
      sizeOf: ({ bytes }) => bytes + entryBytes,
      onEvict: ({ bytes }) => {
        this.#usedBytes -= bytes;
        this.#metrics.evictions.add(1, tier);
      },
    });
    this.#metrics.limitBytes.set(bytesMax, tier);
    this.#metrics.usedBytes.set(0, tier);
  }

  /** Returns the bytes of a cached blob that has only one block. */
  single({ digest, bytes }: StoredBlob): Uint8Array | null {
    const first = this.#entries.get(digest)?.blocks[0];
    if (first?.length !== bytes) return null;
    this.#metrics.reads.add(1, { result: "hit" });
    return first;
  }

  /** Returns null if the read must bypass the cache. */
  open(blob: StoredBlob, range: ByteRange): ReadBlock | null {
    const { digest } = blob;
    const isCached = this.#entries.get(digest) !== undefined;
    const isShared = this.#fills.get(digest) !== undefined;
    if (!isCached && !isShared) {
      if (!this.#ranges.add(blob, range) || !this.#filling.hasRoom(blob.bytes)) return null;
      this.#ranges.reset(digest);
    }
    this.#metrics.reads.add(1, { result: isCached ? "hit" : isShared ? "shared" : "miss" });
    const filled = isCached
      ? null
      : this.#fills.run(digest, () => this.#filling.run(blob.bytes, () => this.#fill(blob)));
    return async (index) => {
      await filled;
      const entry = this.#entries.peek(digest);
      return entry?.bytes === blob.bytes ? (entry.blocks[index] ?? null) : null;
    };
  }

  async #fill(blob: StoredBlob): Promise<void> {
    const blocks = await Array.fromAsync(this.#fetch(blob), ownBytes);
    this.#entries.set(blob.digest, { bytes: blob.bytes, blocks });
    if (this.#entries.has(blob.digest)) this.#usedBytes += blob.bytes;
    this.#metrics.usedBytes.set(this.#usedBytes, tier);
  }
}
