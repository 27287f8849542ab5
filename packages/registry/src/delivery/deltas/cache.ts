// Makes each delta once, and caches it in a temporary file. Nothing in the metadata store or the blob
// store refers to a delta, so it takes no quota, is in no backup and keeps no blob alive.

import type { Scratch } from "@sampan/delta";
import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import { type BlobPair, findBlob } from "../../content/index.ts";
import type { Coder } from "./coder.ts";

interface Entry {
  readonly pair: BlobPair;
  readonly delta: Scratch;
}

interface Making {
  readonly looksRelated: Promise<boolean>;
  readonly done: Promise<void>;
}

const cacheBytesMax = 4 * 2 ** 30;
/** Each entry is an open file, so it counts as at least this share of the cache. */
const entryBytesMin = cacheBytesMax / 256;
/** Further deltas are not made until the queue is shorter. */
const makingMax = 32;
const uselessMax = 10_000;
const sweepMs = 60_000;

const keyOf = ({ repository, base, target }: BlobPair): string =>
  `${repository} ${base.digest} ${target.digest}`;

function fieldsOf({ repository, base, target }: BlobPair): Record<string, string> {
  return { repository, digest: target.digest, base: base.digest };
}

export class DeltaCache {
  readonly #env: Env;
  readonly #store: Store;
  readonly #coder: Coder;
  readonly #entries = new BoundedCache<string, Entry>({
    max: cacheBytesMax,
    sizeOf: ({ delta }) => Math.max(delta.size, entryBytesMin),
    // A download in progress then fails, and its client fetches the whole blob.
    onEvict: ({ delta }) => delta[Symbol.dispose](),
  });
  /** The pairs whose delta saves too little. */
  readonly #useless = new BoundedCache<string, true>({ max: uselessMax });
  readonly #making = new Map<string, Making>();
  #sweep: { cancel(): void } | null = null;
  #isClosed = false;

  constructor(env: Env, store: Store, coder: Coder) {
    this.#env = env;
    this.#store = store;
    this.#coder = coder;
  }

  /** The caller does not wait for blobs that look unrelated, but their delta is still tried. */
  async get(pair: BlobPair, waitMs: number): Promise<Result<Scratch | "pending", string>> {
    const key = keyOf(pair);
    const making = this.start(pair);
    if (making !== null) {
      const settled = making.looksRelated.then((isRelated) =>
        isRelated ? making.done : undefined,
      );
      const outcome = await waitAtMost(this.#env, waitMs, Promise.race([settled, making.done]));
      if (outcome === null) return ok("pending");
    }
    const entry = this.#entries.get(key);
    if (entry !== undefined) return ok(entry.delta);
    if (this.#useless.has(key)) return err("these blobs have no useful delta");
    if (this.#making.has(key)) return err("the starts of these blobs have nothing in common");
    return err("the registry cannot make the delta now; its log has the reason");
  }

  /** Returns null if there is nothing to wait for. */
  start(pair: BlobPair): Making | null {
    const key = keyOf(pair);
    const running = this.#making.get(key);
    if (running !== undefined) return running;
    if (this.#entries.has(key) || this.#useless.has(key)) return null;
    if (this.#isClosed) return null;
    if (this.#making.size >= makingMax) {
      this.#noteSkipped(pair, `${makingMax} other deltas are waiting to be made`);
      return null;
    }
    const looksRelated = this.#coder.looksRelated(pair).catch(() => false);
    const done = looksRelated.then(() => this.#make(key, pair));
    this.#making.set(key, { looksRelated, done });
    return { looksRelated, done };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#making.values(), ({ done }) => done));
    this.#sweep?.cancel();
    for (const [key] of this.#entries.entries()) this.#drop(key);
  }

  async #make(key: string, pair: BlobPair): Promise<void> {
    const { clock, log } = this.#env;
    const startMs = clock.monotonic();
    try {
      const made = await this.#coder.make(pair);
      if (!made.ok) {
        if (made.error.code !== "unavailable") this.#useless.set(key, true);
        this.#noteSkipped(pair, made.error.message);
      } else if (made.value.size > cacheBytesMax) {
        made.value[Symbol.dispose]();
        this.#useless.set(key, true);
        this.#noteSkipped(pair, "the delta is larger than the cache");
      } else {
        this.#entries.set(key, { pair, delta: made.value });
        this.#planSweep();
        const sizes = { bytes: pair.target.bytes, deltaBytes: made.value.size };
        const durationMs = Math.round(clock.monotonic() - startMs);
        log.info("made a delta", { ...fieldsOf(pair), ...sizes, durationMs });
      }
    } catch (error) {
      if (!this.#isClosed)
        log.warn("cannot make a delta", { ...fieldsOf(pair), error: errorMessage(error) });
    } finally {
      this.#making.delete(key);
    }
  }

  #noteSkipped(pair: BlobPair, reason: string): void {
    this.#env.log.info("made no delta", { ...fieldsOf(pair), reason });
  }

  #drop(key: string): void {
    this.#entries.peek(key)?.delta[Symbol.dispose]();
    this.#entries.delete(key);
  }

  /** An empty cache has no timer. */
  #planSweep(): void {
    if (this.#isClosed || this.#entries.size === 0) return;
    this.#sweep ??= this.#env.clock.timer(sweepMs, async () => {
      await this.#dropDeleted().catch((error: unknown) =>
        this.#env.log.debug("cannot check the cached deltas", { error: errorMessage(error) }),
      );
      this.#sweep = null;
      this.#planSweep();
    });
  }

  /** Every request checks both blobs, so this only frees the space and the bytes. */
  #dropDeleted(): Promise<unknown> {
    return withSnapshot(this.#store, (reader) =>
      Promise.all(
        this.#entries.entries().map(async ([key, { pair }]) => {
          const blobs = [pair.base, pair.target];
          const found = blobs.map(({ digest }) => findBlob(reader, pair.repository, digest));
          if ((await Promise.all(found)).includes(null)) this.#drop(key);
        }),
      ),
    );
  }
}
