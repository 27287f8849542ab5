// The RawKV API: independent requests without transactions. Any number of clients may write; only
// `compareAndSwap` checks the value that it replaces.

import type { KvPair } from "../../proto/kvrpcpb.ts";
import type { WireRange } from "../key-space.ts";
import { type Bytes, bytesOf, type KeyRange, keyAfter, nameOf, rangeOf } from "../keys.ts";
import { type CallerOptions, checkedPairs, type RawRequests, refuse } from "./raw-requests.ts";
import { scanRawRegion } from "./raw-scan.ts";

export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
}

export interface WriteOptions extends CallerOptions {
  /** Must be set on keys that are also written with `compareAndSwap` (TiKV's atomic mode). */
  readonly forCompareAndSwap?: boolean;
}

export interface PutOptions extends WriteOptions {
  /** The value expires after this many seconds. Requires API V1TTL or V2. */
  readonly ttlSeconds?: number;
}

export interface RawScanOptions extends CallerOptions {
  readonly reverse?: boolean;
  /** Returns empty values. */
  readonly keysOnly?: boolean;
  /** Entries per page, from 1 to 10,240. The default is 256. Pages of large values are shorter. */
  readonly pageEntries?: number;
}

export interface Swap {
  /** Null means that the key must not exist. */
  readonly expected: Bytes | null;
  readonly value: Bytes;
  readonly ttlSeconds?: number;
}

export type SwapOutcome =
  | { readonly swapped: true }
  /** `found` is the current value, or null if the key does not exist. */
  | { readonly swapped: false; readonly found: Buffer | null };

export interface Checksum {
  /** The XOR of the CRC-64 of each entry. */
  readonly crc64Xor: bigint;
  readonly entries: bigint;
  readonly bytes: bigint;
}

const noBytes = Buffer.alloc(0);

export class RawClient {
  readonly #requests: RawRequests;

  /** Use `client.raw` to get an instance. */
  constructor(requests: RawRequests) {
    this.#requests = requests;
  }

  /** Returns null if the key does not exist. An empty value is returned as an empty buffer. */
  async get(key: Bytes, options: CallerOptions = {}): Promise<Buffer | null> {
    const wireKey = this.#key(key);
    const command = { type: "rawGet", value: { key: wireKey } } as const;
    const { value, notFound } = await this.#requests.send(wireKey, command, options);
    return notFound ? null : Buffer.from(value);
  }

  /** Returns the values in the order of `keys`. */
  async batchGet(keys: readonly Bytes[], options: CallerOptions = {}): Promise<(Buffer | null)[]> {
    const items = keys.map((key) => this.#key(key));
    const wanted = {
      ...keyBatches,
      items,
      requestOf: (each: readonly Uint8Array[]) => ({ keys: each }),
    };
    const answers = await this.#requests.sendAll("rawBatchGet", wanted, options);
    const found = new Map<string, Buffer>();
    for (const { pairs } of answers) {
      for (const { key, value } of checkedPairs(pairs)) found.set(nameOf(key), Buffer.from(value));
    }
    return items.map((key) => found.get(nameOf(key)) ?? null);
  }

  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<void> {
    const { ttlSeconds = 0, forCompareAndSwap: forCas = false } = options;
    const wireKey = this.#key(key);
    const request = { key: wireKey, value: bytesOf(value), ttl: BigInt(ttlSeconds), forCas };
    await this.#requests.send(wireKey, { type: "rawPut", value: request }, options);
  }

  /** Not atomic: after a failure, some entries may have been written. */
  async batchPut(
    entries: Iterable<readonly [key: Bytes, value: Bytes]>,
    options: PutOptions = {},
  ): Promise<void> {
    const { ttlSeconds, forCompareAndSwap: forCas = false } = options;
    const ttls = ttlSeconds === undefined ? [] : [BigInt(ttlSeconds)];
    const items = Array.from(entries, ([key, value]) => {
      return { key: this.#key(key), value: bytesOf(value) };
    });
    const wanted = {
      items,
      keyOf: ({ key }: (typeof items)[number]) => key,
      bytesOf: ({ key, value }: (typeof items)[number]) => key.length + value.length,
      requestOf: (pairs: readonly (typeof items)[number][]) => ({
        pairs,
        ttls,
        ttl: ttls[0],
        forCas,
      }),
    };
    await this.#requests.sendAll("rawBatchPut", wanted, options);
  }

  async delete(key: Bytes, options: WriteOptions = {}): Promise<void> {
    const wireKey = this.#key(key);
    const value = { key: wireKey, forCas: options.forCompareAndSwap ?? false };
    await this.#requests.send(wireKey, { type: "rawDelete", value }, options);
  }

  /** Not atomic: after a failure, some keys may have been deleted. */
  async batchDelete(keys: Iterable<Bytes>, options: WriteOptions = {}): Promise<void> {
    const forCas = options.forCompareAndSwap ?? false;
    const items = Array.from(keys, (key) => this.#key(key));
    const requestOf = (each: readonly Uint8Array[]) => ({ keys: each, forCas });
    await this.#requests.sendAll("rawBatchDelete", { ...keyBatches, items, requestOf }, options);
  }

  /** Deletes all keys in the range. Not atomic: after a failure, some may have been deleted. */
  async deleteRange(range: KeyRange, options: CallerOptions = {}): Promise<void> {
    const { cluster, space } = this.#requests.scope;
    const walk = { range: space.rangeToWire(rangeOf(range)) };
    await this.#requests.walk(walk, options, async ({ region, start, end }, backoffer) => {
      const value = { startKey: start, endKey: end ?? noBytes };
      const command = { type: "rawDeleteRange", value } as const;
      const answer = await cluster.command(space, region, command, backoffer);
      refuse(answer?.error);
      return answer === null ? "again" : "next-region";
    });
  }

  /**
   * Yields entries in key order. Each page is a separate read, so concurrent writes may or may not
   * be included.
   */
  async *scan(range: KeyRange, options: RawScanOptions = {}): AsyncGenerator<Entry, void, void> {
    const { reverse = false } = options;
    const { space } = this.#requests.scope;
    let rest = space.rangeToWire(rangeOf(range));
    for (;;) {
      const { page, isLast } = await this.#page(rest, options);
      for (const { key, value } of page) {
        yield { key: space.fromWire(key), value: Buffer.from(value) };
      }
      const last = page.at(-1)?.key;
      if (last === undefined || isLast) return;
      rest = reverse ? { ...rest, end: last } : { ...rest, start: keyAfter(last) };
    }
  }

  /**
   * Atomically writes `value` if the current value is `expected`. Fails with the `IoError`
   * `undetermined` if the connection is lost; read the key to find the outcome.
   */
  async compareAndSwap(key: Bytes, swap: Swap, options: CallerOptions = {}): Promise<SwapOutcome> {
    const { expected, value, ttlSeconds = 0 } = swap;
    const wireKey = this.#key(key);
    const request = {
      key: wireKey,
      value: bytesOf(value),
      previousNotExist: expected === null,
      previousValue: bytesOf(expected ?? ""),
      ttl: BigInt(ttlSeconds),
    };
    const once = { ...options, isOnce: true };
    const answer = await this.#requests.call(wireKey, once, (store, context, call) =>
      store.RawCompareAndSwap({ ...request, context }, call),
    );
    if (answer.succeed) return { swapped: true };
    const { previousNotExist, previousValue } = answer;
    return { swapped: false, found: previousNotExist ? null : Buffer.from(previousValue) };
  }

  /**
   * Returns the remaining TTL in seconds, 0 if the key never expires, or null if it does not exist.
   * Requires API V1TTL or V2.
   */
  async getTtl(key: Bytes, options: CallerOptions = {}): Promise<number | null> {
    const ttl = await this.#requests.ttlOf(this.#key(key), "", options);
    if (ttl !== 0n) return ttl === null ? null : Number(ttl);
    // With API V2, TiKV also returns 0 for a deleted key.
    const tikv = await this.#requests.tikvKind(options);
    return tikv?.apiVersion === "v2" && (await this.get(key, options)) === null ? null : 0;
  }

  /** Returns the checksum of all entries in the range, across regions. */
  async checksum(range: KeyRange, options: CallerOptions = {}): Promise<Checksum> {
    const { cluster, space } = this.#requests.scope;
    let crc64Xor = 0n;
    let entries = 0n;
    let bytes = 0n;
    const walk = { range: space.rangeToWire(rangeOf(range)) };
    await this.#requests.walk(walk, options, async ({ region, start, end }, backoffer) => {
      const ranges = [{ startKey: start, endKey: end ?? noBytes }];
      const answer = await cluster.call(
        space,
        region,
        (store, context, call) => store.RawChecksum({ ranges, context }, call),
        backoffer,
      );
      if (answer === null) return "again";
      refuse(answer.error);
      crc64Xor ^= answer.checksum;
      entries += answer.totalKvs;
      bytes += answer.totalBytes;
      return "next-region";
    });
    return { crc64Xor, entries, bytes };
  }

  async #page(range: WireRange, options: RawScanOptions) {
    const { reverse = false, keysOnly: keyOnly = false, pageEntries = 256 } = options;
    const { scope } = this.#requests;
    const page: KvPair[] = [];
    let isLast = true;
    await this.#requests.walk({ range, reverse }, options, async (slice, backoffer) => {
      const wanted = scope.cluster.scans.limit(pageEntries, keyOnly) - page.length;
      isLast = wanted > 0;
      if (!isLast) return "stop";
      const found = await scanRawRegion(scope, { slice, wanted, reverse, keyOnly }, backoffer);
      if (found === null) return "again";
      for (const pair of found.pairs) page.push(pair);
      isLast = found.isComplete;
      return isLast ? "next-region" : "stop";
    });
    return { page, isLast };
  }

  #key(key: Bytes): Uint8Array {
    return this.#requests.scope.space.toWire(bytesOf(key));
  }
}

const keyBatches = {
  keyOf: (key: Uint8Array) => key,
  bytesOf: (key: Uint8Array) => key.length,
};
