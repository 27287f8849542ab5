// Implements `RegionGuard` over the regions of this store.

import {
  type ApiVersion,
  checkEpoch,
  checkKey,
  decodeRegionKey,
  encodedEnd,
  encodeRegionKey,
  type HeldRegions,
  type KeyCoding,
  keyCoding,
  locatePeer,
  type Region,
  type RegionError,
  type RegionId,
  type RequestKind,
  type StoreId,
} from "../core/index.ts";
import type { Draft } from "../proto/codec.ts";
import type * as errorpb from "../proto/errorpb.ts";
import type { Context } from "../proto/kvrpcpb.ts";
import { regionIdOf } from "./regions/propose.ts";
import { RegionGrowth } from "./regions/region-growth.ts";
import type { KeyMode, KeyRange, RegionGuard } from "./regions/region-guard.ts";
import { regionErrorToWire, regionRequest } from "./regions/region-message.ts";
import { checkWriteLimits, type Growth, type WriteLimits } from "./write-limits.ts";

export interface StoreRegionsOptions extends WriteLimits {
  readonly storeId: StoreId;
  readonly apiVersion: ApiVersion;
}

export interface StoreRegionsDeps {
  readonly held: HeldRegions;
  /** Like `RegionGuard.watch`, by region ID. */
  readonly watch: (id: RegionId) => () => Draft<errorpb.RegionError> | null;
}

const reason = "a region boundary falls inside a key; the placement driver is merging it away";
const badBoundary: Draft<errorpb.RegionError> = { message: reason, serverIsBusy: { reason } };

export class StoreRegions implements RegionGuard {
  readonly held: HeldRegions;
  readonly growth: RegionGrowth;
  /** The regions whose start is not an encoded key. */
  readonly #undecodable = new Set<RegionId>();
  readonly #watch: StoreRegionsDeps["watch"];
  readonly #options: StoreRegionsOptions;

  constructor({ held, watch }: StoreRegionsDeps, options: StoreRegionsOptions) {
    this.held = held;
    this.#watch = watch;
    this.#options = options;
    this.growth = new RegionGrowth(held);
    const checkStart = (id: RegionId): void => {
      const start = held.byId(id)?.startKey;
      if (start !== undefined && userKey("memcomparable", start) === undefined)
        this.#undecodable.add(id);
      else this.#undecodable.delete(id);
    };
    for (const { id } of held.values()) checkStart(id);
    held.onChange(checkStart);
  }

  get storeId(): StoreId {
    return this.#options.storeId;
  }

  coding(mode: KeyMode): KeyCoding {
    return keyCoding(this.#options.apiVersion, mode);
  }

  check(
    context: Context | null,
    mode: KeyMode,
    keys: Iterable<Uint8Array>,
  ): Draft<errorpb.RegionError> | null {
    const region = this.locate(context, "data");
    if ("code" in region) return regionErrorToWire(region);
    const coding = this.coding(mode);
    if (coding !== "plain" && endsInsideKey(region)) return badBoundary;
    for (const key of keys) {
      const error = checkKey(region, encodeRegionKey(coding, key));
      if (error !== null) return regionErrorToWire(error);
    }
    return null;
  }

  range(
    context: Context | null,
    mode: KeyMode,
    from: Uint8Array,
  ): Draft<errorpb.RegionError> | KeyRange {
    const region = this.locate(context, "data");
    if ("code" in region) return regionErrorToWire(region);
    const coding = this.coding(mode);
    const key = encodeRegionKey(coding, from);
    const isEnd = region.endKey !== null && Buffer.compare(key, region.endKey) === 0;
    const error = from.length === 0 || isEnd ? null : checkKey(region, key);
    if (error !== null) return regionErrorToWire(error);
    const start = userKey(coding, region.startKey);
    const end = region.endKey === null ? null : userKey(coding, region.endKey);
    return start === undefined || end === undefined ? badBoundary : { start, end };
  }

  watch(context: Context | null): () => Draft<errorpb.RegionError> | null {
    return this.#watch(regionIdOf(context));
  }

  grow(context: Context | null, growth: Growth): Draft<errorpb.RegionError> | null {
    const regionId = context?.regionId ?? 0n;
    const error = checkWriteLimits(this.#options, regionId, growth);
    if (error === null) this.growth.add(Number(regionId), growth.rows, growth.bytes);
    return error;
  }

  /** Returns whether all region boundaries decode in this mode. Raw boundaries may be any bytes. */
  areReadableAs(mode: KeyMode): boolean {
    return this.coding(mode) === "plain" || this.#undecodable.size === 0;
  }

  /**
   * Returns the request's region, or an error if the request's store, peer or epoch does not match.
   */
  locate(context: Context | null, kind: RequestKind): Region | RegionError {
    const request = regionRequest(context);
    const located = locatePeer(this.held, this.#options.storeId, request);
    if (!located.ok) return located.error;
    const { region } = located.value;
    // The target of a frozen region may already serve its keys. Clients back off and ask PD again.
    if (region.mergingInto !== undefined) return { code: "region-not-found", regionId: region.id };
    return checkEpoch(this.held, region, request.epoch, kind) ?? region;
  }
}

/** Returns whether some versions of the region's last key would belong to the next region. */
function endsInsideKey({ endKey }: Region): boolean {
  return endKey !== null && (encodedEnd(endKey, 0) ?? endKey.length) < endKey.length;
}

/** Decodes a region boundary, if it can. The first region's start is empty and is not encoded. */
function userKey(coding: KeyCoding, boundary: Uint8Array): Uint8Array | undefined {
  if (boundary.length === 0) return boundary;
  const key = decodeRegionKey(coding, boundary);
  return key.ok ? key.value : undefined;
}
