// Measures a region and finds keys to split it at. The engine reads the rows on its own threads, and
// returns only the sizes of spans of them. All versions of a key, and its long values in the default CF,
// count as one unit. Of the locks, only those of pipelined transactions count.

import { IoError } from "@sampan/env";
import {
  type ApiVersion,
  decodeLock,
  encodedEnd,
  type Region,
  regionRange,
  type SplitCheck,
} from "../../core/index.ts";
import type { Engine, Family, RowSpan, SpanSize } from "../../engine/engine.ts";
import { measureRange } from "../../engine/measure.ts";
import type { RegionSize } from "./region-growth.ts";

const dataFamilies: readonly Family[] = ["lock", "write", "default"];
/** A data key is "z" and a region key. */
const prefixBytes = 1;
/** In API V2, raw and transactional keys share a store, and raw keys start with this byte. */
const rawStart = "r".charCodeAt(0);
/** A span's first row decides how all its rows count, so spans stay short even for a total. */
const totalSpan: SpanSize = { bytes: 256 * 1024, rows: 4096 };

export interface CountedKeys {
  readonly apiVersion: ApiVersion;
  readonly mode: "raw" | "transactional";
  /** True if there are also rows of the other kind. */
  readonly isMixed?: boolean;
}

export interface RegionWalk {
  readonly engine: Engine;
  readonly region: Region;
  readonly kind: CountedKeys;
  readonly signal: AbortSignal;
}

/** Reads about `readBytesMax` of the region, and estimates the rest from its files. */
export async function measureRegion(
  walk: RegionWalk,
  readBytesMax: number,
): Promise<RegionSize & { readonly isExact: boolean }> {
  const total = { bytes: 0, rows: 0, isExact: true };
  const nextSpan = () => {
    total.isExact = total.bytes < readBytesMax;
    return total.isExact ? totalSpan : "estimate";
  };
  for (const family of dataFamilies) {
    for await (const { bytes, rows } of spansOf(walk, family, nextSpan)) {
      total.bytes += bytes;
      total.rows += rows;
    }
  }
  return total;
}

/**
 * Feeds keys that are about `spacing` apart to the split check, each with the size up to the next, until
 * it has enough or the region ends. Returns the size that was read.
 */
export async function countRegion(
  walk: RegionWalk,
  spacing: SpanSize,
  check: Pick<SplitCheck, "add">,
): Promise<RegionSize> {
  const heads: { key: Buffer; span: RowSpan; rest: AsyncIterator<RowSpan> }[] = [];
  const advance = async (rest: AsyncIterator<RowSpan>): Promise<void> => {
    const { done, value: span } = await rest.next();
    if (!done) heads.push({ key: regionKeyOf(span.first, walk.kind), span, rest });
    heads.sort((a, b) => Buffer.compare(a.key, b.key));
  };
  for (const family of dataFamilies) await advance(spansOf(walk, family, () => spacing));
  const total = { bytes: 0, rows: 0 };
  let ofKey = { bytes: 0, rows: 0 };
  for (let head = heads.shift(); head !== undefined; head = heads.shift()) {
    for (const size of [total, ofKey]) {
      size.bytes += head.span.bytes;
      size.rows += head.span.rows;
    }
    await advance(head.rest);
    if (heads[0]?.key.equals(head.key)) continue;
    if (!check.add(head.key, ofKey)) break;
    ofKey = { bytes: 0, rows: 0 };
  }
  return total;
}

/** Yields the spans that count. It holds nothing of the engine between pages. */
async function* spansOf(
  { engine, kind, region, signal }: RegionWalk,
  family: Family,
  nextSpan: () => SpanSize | "estimate",
): AsyncGenerator<RowSpan> {
  let bounds = regionRange(region);
  while (!signal.aborted) {
    const { rest, spans } = await measureRange(engine, family, bounds, nextSpan());
    for (const span of spans) {
      if (family === "write" || isRaw(span.first, kind)) yield span;
      // A long value belongs to the version that references it, so it is not counted as a row.
      else if (family === "default") yield { ...span, rows: 0 };
      else if (isPipelined(await engine.get("lock", span.first, null))) yield span;
    }
    if (rest === null) return;
    bounds = { ...bounds, lower: rest };
  }
}

function isPipelined(value: Buffer | null): boolean {
  const lock = value === null ? null : decodeLock(value);
  return lock?.ok === true && lock.value.generation > 0n;
}

function isRaw(dataKey: Buffer, { apiVersion, mode }: CountedKeys): boolean {
  return apiVersion === "v2" ? dataKey[prefixBytes] === rawStart : mode === "raw";
}

/** Removes the prefix and the timestamp. */
function regionKeyOf(dataKey: Buffer, { apiVersion, isMixed, mode }: CountedKeys): Buffer {
  const key = dataKey.subarray(prefixBytes);
  const isPlain = apiVersion !== "v2" && mode === "raw";
  const end = isPlain ? key.length : (encodedEnd(key, 0) ?? (isMixed ? key.length : null));
  if (end === null) throw new IoError("corrupt", `the key ${key.toString("hex")} is truncated`);
  return key.subarray(0, end);
}
