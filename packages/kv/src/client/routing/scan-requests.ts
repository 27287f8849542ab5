// The bounds and the limit of one scan request.

import { writtenKeyBytesMax } from "../../core/index.ts";
import type { KvPair } from "../../proto/kvrpcpb.ts";
import { StoreError } from "../../txn/txn.ts";
import type { WireRange } from "../key-space.ts";

const noBytes = Buffer.alloc(0);
/** Greater than every key that a store accepts. */
const afterAllKeys = Buffer.alloc(writtenKeyBytesMax + 1, 0xff);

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
/** TiKV allocates room for a whole limit before it scans, and exits if that fails. */
const entriesMax = 10_240;

/**
 * The protocol limits a scan only by its number of entries, so the client derives that number from
 * the size of the entries that it received last.
 */
export class ScanSizer {
  #entries = firstEntries;

  limit(wanted: number, keysOnly: boolean): number {
    const limit = Math.min(wanted, entriesMax);
    if (!Number.isInteger(limit) || limit < 1) {
      throw new StoreError(
        "limit",
        `a scan's page must have a whole number of entries above 0, not ${wanted}`,
      );
    }
    return keysOnly ? limit : Math.min(limit, this.#entries);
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
