// The checks that every raw request passes before it touches a key: admission, column family, key
// prefix and region.

import type { ApiVersion } from "../../core/index.ts";
import type { Family, Maybe, WriteBatch } from "../../engine/engine.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import type { Admission } from "../admission.ts";
import type { Rejected } from "../commands.ts";
import type { KeyUse } from "../key-mode/store-mode.ts";
import { type KeyRange, keyOutside, type RegionGuard } from "../regions/region-guard.ts";

/** In API V2, clients prefix every raw key with `r`, which separates it from transactional keys. */
const rawSpace: KeyRange = { start: Buffer.from("r"), end: Buffer.from("s") };
const foreignKey = "a raw key in API V2 begins with r and the keyspace ID";

export interface RawRequest {
  readonly context: Context | null;
  readonly cf: string;
}

export class RawRequests {
  readonly #admission: Admission;
  readonly #regions: RegionGuard;
  readonly #version: ApiVersion;
  readonly #use: KeyUse;

  constructor(
    parts: { readonly admission: Admission; readonly regions: RegionGuard },
    version: ApiVersion,
    access: "read" | "write",
  ) {
    this.#use = { mode: "raw", isWrite: access === "write" };
    this.#admission = parts.admission;
    this.#regions = parts.regions;
    this.#version = version;
  }

  /** Calls `run` if the store serves raw requests and the region contains all the keys. */
  onKeys<Reply>(
    request: RawRequest,
    keys: readonly Uint8Array[],
    refuse: (reason: string) => Reply,
    run: (family: Family) => Maybe<Reply | Rejected>,
  ): Maybe<Reply | Rejected> {
    return this.#admit(request, refuse, (family) => {
      const isForeign = (key: Uint8Array) => key[0] !== rawSpace.start[0];
      if (this.#version === "v2" && keys.some(isForeign)) return refuse(foreignKey);
      return this.misplaced(request, keys) ?? run(family);
    });
  }

  /** Calls `run` with the part of the range that is inside the region, and the region's range. */
  onRange<Reply>(
    request: RawRequest,
    { range, from }: { readonly range: KeyRange; readonly from: Uint8Array },
    refuse: (reason: string) => Reply,
    run: (family: Family, range: KeyRange, region: KeyRange) => Maybe<Reply | Rejected>,
  ): Maybe<Reply | Rejected> {
    return this.#admit(request, refuse, (family) => {
      const region = this.#regions.range(request.context, "raw", from);
      if (!("start" in region)) return { regionError: region };
      return run(family, commonRange(this.#rawPart(range), region), region);
    });
  }

  /** Returns null if the region contains every raw key of the range, and otherwise a rejection. */
  beyondRegion(request: RawRequest, range: KeyRange, region: KeyRange): Rejected | null {
    const outside = keyOutside(region, this.#rawPart(range));
    return outside && this.misplaced(request, [outside]);
  }

  /** Checks the request's region again. Returns null if it is current and contains the keys. */
  misplaced(request: RawRequest, keys: readonly Uint8Array[]): Rejected | null {
    const regionError = this.#regions.check(request.context, "raw", keys);
    return regionError === null ? null : { regionError };
  }

  /** See `RegionGuard.watch`. */
  watch({ context }: RawRequest): () => Rejected | null {
    const othersWrote = this.#regions.watch(context);
    return () => {
      const regionError = othersWrote();
      return regionError === null ? null : { regionError };
    };
  }

  /** Accounts for the batch. Returns a rejection if it is too large or the disk is full. */
  grow({ context }: RawRequest, { count: rows, bytes }: WriteBatch): Rejected | null {
    const regionError = this.#regions.grow(context, { rows, bytes, hasValues: true });
    return regionError === null ? null : { regionError };
  }

  #rawPart(range: KeyRange): KeyRange {
    return this.#version === "v2" ? commonRange(range, rawSpace) : range;
  }

  #admit<Reply>(
    { context, cf }: RawRequest,
    refuse: (reason: string) => Reply,
    run: (family: Family) => Maybe<Reply | Rejected>,
  ): Maybe<Reply | Rejected> {
    const family = familyOf(this.#version, cf);
    return this.#admission.admit<Reply | Rejected>(this.#use, context, refuse, () => {
      return family === null ? refuse(`unknown column family ${cf}`) : run(family);
    });
  }
}

/** API V2 has a single column family for raw data (TiKV's rawkv_cf in src/storage/mod.rs). */
function familyOf(version: ApiVersion, name: string): Family | null {
  if (name === "" || name === "default") return "default";
  if (version !== "v2" && (name === "lock" || name === "write")) return name;
  return null;
}

function commonRange(a: KeyRange, b: KeyRange): KeyRange {
  const start = Buffer.compare(a.start, b.start) < 0 ? b.start : a.start;
  if (a.end === null || b.end === null) return { start, end: a.end ?? b.end };
  return { start, end: Buffer.compare(a.end, b.end) < 0 ? a.end : b.end };
}
