// Read-your-writes: overlays a transaction's buffered writes on the stored data.

import type { Entry, Key, Range, ScanOptions } from "./txn.ts";
import type { WriteBuffer } from "./write-buffer.ts";

/** Reads the stored data at the transaction's timestamp. */
export interface StoredReads {
  getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]>;
  scan(range: Range, options: ScanOptions): Promise<Entry[]>;
}

export async function getManyOver(
  stored: StoredReads,
  writes: WriteBuffer,
  keys: readonly Key[],
): Promise<(Uint8Array | null)[]> {
  if (writes.count === 0) return await stored.getMany(keys);
  const own = keys.map((key) => writes.get(key));
  const others = await stored.getMany(keys.filter((_, index) => own[index] === null));
  let next = 0;
  return own.map((mutation) => {
    if (mutation === null) return others[next++] ?? null;
    return mutation.type === "put" ? mutation.value : null;
  });
}

export async function scanOver(
  stored: StoredReads,
  writes: WriteBuffer,
  range: Range,
  options: ScanOptions,
): Promise<Entry[]> {
  if (!writes.hasAnyIn(range)) return await stored.scan(range, options);
  const limit = writes.storeLimit(range, options.limit);
  return writes.overlay(await stored.scan(range, { ...options, limit }), range, options);
}
