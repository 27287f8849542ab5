// A cache in memory with a limit. At the limit it evicts the entries that were used least recently.

import { LRUCache } from "lru-cache";
import type { Clock } from "./env.ts";
import { assert } from "./errors.ts";

export interface CacheOptions<Key, Value> {
  /** The largest number of entries, or with `sizeOf` the largest sum of their sizes. */
  readonly max: number;
  /** Returns a whole number. An entry that is larger than `max` is not kept. */
  readonly sizeOf?: (value: Value, key: Key) => number;
  /** Needed if entries expire. */
  readonly clock?: Clock;
  /** The lifetime of an entry that is set without one. By default, entries do not expire. */
  readonly ttlMs?: number;
  /** Called for an entry that is removed to make room. */
  readonly onEvict?: (value: Value, key: Key) => void;
}

interface Entry<Value> {
  readonly value: Value;
  readonly expiresMs: number;
}

const never = Number.POSITIVE_INFINITY;

export class BoundedCache<Key extends NonNullable<unknown>, Value> {
  readonly #entries: LRUCache<Key, Entry<Value>>;
  readonly #clock: Clock | undefined;
  readonly #ttlMs: number;

  constructor({ max, sizeOf, clock, ttlMs, onEvict }: CacheOptions<Key, Value>) {
    this.#clock = clock;
    this.#ttlMs = ttlMs ?? never;
    // The library's own `max` would allocate every slot in advance: 200 KB for 10,000 entries.
    this.#entries = new LRUCache({
      maxSize: max,
      sizeCalculation: ({ value }, key) => Math.max(sizeOf?.(value, key) ?? 1, 1),
      ...(onEvict && {
        disposeAfter: ({ value }, key, reason) => reason === "evict" && onEvict(value, key),
      }),
    });
  }

  /** The number of entries, including expired ones that have not been read since. */
  get size(): number {
    return this.#entries.size;
  }

  get(key: Key): Value | undefined {
    return this.#unexpired(key, this.#entries.get(key))?.value;
  }

  /** Unlike `get`, this does not count as a use. */
  peek(key: Key): Value | undefined {
    return this.#unexpired(key, this.#entries.peek(key))?.value;
  }

  /** This does not count as a use. */
  has(key: Key): boolean {
    return this.#unexpired(key, this.#entries.peek(key)) !== undefined;
  }

  set(key: Key, value: Value, ttlMs: number = this.#ttlMs): void {
    // Each write also frees the oldest entry if it has expired, so that secrets do not linger.
    const [oldest] = ttlMs === never ? [] : this.#entries.rkeys();
    if (oldest !== undefined) this.peek(oldest);
    this.#entries.set(key, { value, expiresMs: ttlMs === never ? never : this.#now() + ttlMs });
  }

  delete(key: Key): boolean {
    return this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }

  /** Returns the entries that have not expired, the least recently used first. */
  entries(): [Key, Value][] {
    return [...this.#entries.rentries()]
      .map((pair) => pair as [Key, Entry<Value>])
      .filter(([key, entry]) => this.#unexpired(key, entry) !== undefined)
      .map(([key, { value }]) => [key, value]);
  }

  #unexpired(key: Key, entry: Entry<Value> | undefined): Entry<Value> | undefined {
    if (entry === undefined || entry.expiresMs === never || this.#now() < entry.expiresMs) {
      return entry;
    }
    this.#entries.delete(key);
    return undefined;
  }

  #now(): number {
    assert(this.#clock !== undefined, "a cache whose entries expire has a clock");
    return this.#clock.monotonic();
  }
}
