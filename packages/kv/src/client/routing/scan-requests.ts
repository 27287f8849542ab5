// The bounds and the limit of one scan request.

import type { KvPair } from "../../proto/kvrpcpb.ts";
import type { WireRange } from "../key-space.ts";

const noBytes = Buffer.alloc(0);
/** Greater than every key that TiKV accepts: its default `max-key-size` is 8 KiB. */
const afterAllKeys = Buffer.alloc(8 * 1024 + 1, 0xff);

/**
 * A reverse scan starts below its start key. TiKV reads an empty start key as the least key, not as
 * "no bound", and would return nothing.
 */
export function scanBounds(
  { start, end }: WireRange,
  reverse: boolean,
): { readonly startKey: Uint8Array; readonly endKey: Uint8Array } {
  if (reverse) return { startKey: end ?? afterAllKeys, endKey: start };
  return { startKey: start, endKey: end ?? noBytes };
}

const responseBytesTarget = 8 * 2 ** 20;
/** The limit until the size of entries is known. */
const firstEntries = 4;

/**
 * The protocol limits a scan only by its number of entries, so the client derives that number from
 * the size of the entries that it received last.
 */
export class ScanSizer {
  #entries = firstEntries;

  limit(wanted: number, keysOnly: boolean): number {
    return keysOnly ? wanted : Math.min(wanted, this.#entries);
  }

  observe(pairs: readonly KvPair[], keysOnly: boolean): void {
    if (keysOnly || pairs.length === 0) return;
    let bytes = 1;
    for (const { key, value } of pairs) bytes += key.length + value.length;
    this.#entries = Math.ceil((responseBytesTarget * pairs.length) / bytes);
  }

  /** Lowers the limit after a store rejected a response as too large. Returns false if it cannot. */
  shrink(limit: number, keysOnly: boolean): boolean {
    if (keysOnly || limit <= 1) return false;
    this.#entries = Math.ceil(limit / 16);
    return true;
  }
}
