// A raw client that works like the official ones. It routes each request by its region cache, and
// refreshes the cache after a region error.

import assert from "node:assert/strict";
import { decodeRegionKey, encodeRegionKey, keyCoding, type Region } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type {
  Context,
  RawBatchPutRequest,
  RawDeleteRangeResponse,
  RawScanRequest,
} from "../../proto/kvrpcpb.ts";
import {
  call,
  contextOf,
  type MethodName,
  type Request,
  type Response,
  type StoreWorld,
} from "./store-world.ts";

export type Pairs = Readonly<Record<string, string>>;

export class RawClient {
  readonly #world: StoreWorld;
  #regions: readonly Region[] = [];

  constructor(world: StoreWorld) {
    this.#world = world;
    this.reload();
  }

  reload(): void {
    this.#regions = this.#world.regions();
  }

  async put(pairs: Pairs, more: Draft<RawBatchPutRequest> = {}): Promise<string> {
    const drafts = Object.entries(pairs).map(([key, value]) => ({
      key: Buffer.from(key),
      value: Buffer.from(value),
    }));
    const [first] = drafts;
    assert.ok(first);
    const request = { ...more, pairs: drafts };
    return (await this.send("RawBatchPut", first.key, request)).error;
  }

  async get(key: string): Promise<string | null> {
    const answer = await this.send("RawGet", key, { key: Buffer.from(key) });
    assert.equal(answer.error, "");
    return answer.notFound ? null : text(answer.value);
  }

  async remove(key: string): Promise<void> {
    const answer = await this.send("RawDelete", key, { key: Buffer.from(key) });
    assert.equal(answer.error, "");
  }

  /** Scans across regions, forwards from `start` or backwards from `end`. */
  async scan(
    { start, end }: { readonly start: string; readonly end: string },
    more: Draft<RawScanRequest> & { readonly limit: number },
  ): Promise<string[]> {
    const found: string[] = [];
    const reverse = more.reverse === true;
    let from: Uint8Array = Buffer.from(reverse ? end : start);
    const endKey = Buffer.from(reverse ? start : end);
    for (;;) {
      const limit = more.limit - found.length;
      const asked = { ...more, startKey: from, endKey, limit };
      const region = this.#find(from, reverse);
      const answer = await call(this.#world.store, "RawScan", {
        ...asked,
        context: this.#context(region),
      });
      if (answer.regionError !== null) {
        this.reload();
        continue;
      }
      found.push(...answer.kvs.map(({ key, value }) => `${text(key)}=${text(value)}`));
      const next = this.#userKey(reverse ? region.startKey : region.endKey);
      if (found.length === more.limit || next === null) return found;
      from = next;
    }
  }

  /** Deletes the range in every region that it overlaps. */
  async removeRange(start: string, end: string): Promise<void> {
    const endKey = Buffer.from(end);
    let startKey: Uint8Array | null = Buffer.from(start);
    while (startKey !== null && Buffer.compare(startKey, endKey) < 0) {
      const region: Region = this.#find(startKey, false);
      const next = this.#userKey(region.endKey);
      const until = next !== null && Buffer.compare(next, endKey) < 0 ? next : endKey;
      const request = { context: this.#context(region), startKey, endKey: until };
      const answer: RawDeleteRangeResponse = await call(
        this.#world.store,
        "RawDeleteRange",
        request,
      );
      assert.equal(answer.error, "");
      if (answer.regionError === null) startKey = next;
      else this.reload();
    }
  }

  async split(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      const splitKeys = [Buffer.from(key)];
      await this.send("SplitRegion", key, { splitKeys, isRawKv: true });
    }
  }

  async send<Name extends MethodName>(
    name: Name,
    key: string | Uint8Array,
    request: Draft<Request<Name>>,
  ): Promise<Response<Name>> {
    for (;;) {
      const context = this.#context(this.#find(Buffer.from(key), false));
      const draft = { ...(request as object), context } as Draft<Request<Name>>;
      const answer = await call(this.#world.store, name, draft);
      const { regionError } = answer as { readonly regionError: RegionError | null };
      if (regionError === null) return answer;
      // A split is reported only after its last write, which needs simulated time.
      await this.#world.world.env.clock.sleep(1);
      this.reload();
    }
  }

  #context(region: Region): Draft<Context> {
    return contextOf(region, this.#world.apiVersion);
  }

  /** Decodes a region boundary. Returns null for either end of the key space. */
  #userKey(boundary: Uint8Array | null): Uint8Array | null {
    if (boundary === null || boundary.length === 0) return null;
    const key = decodeRegionKey(keyCoding(this.#world.apiVersion, "raw"), boundary);
    assert.ok(key.ok);
    return key.value;
  }

  /**
   * With `before`, finds the region just before the key; an empty key then means the last region.
   */
  #find(key: Uint8Array, before: boolean): Region {
    const regionKey = encodeRegionKey(keyCoding(this.#world.apiVersion, "raw"), key);
    const isAbove = (bound: Uint8Array) => {
      if (before && key.length === 0) return true;
      const order = Buffer.compare(regionKey, bound);
      return before ? order > 0 : order >= 0;
    };
    const region = this.#regions.find(
      ({ startKey, endKey }) => isAbove(startKey) && (endKey === null || !isAbove(endKey)),
    );
    assert.ok(region, "no region has the key");
    return region;
  }
}

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
