// Reads a range of keys of any length, a page at a time.

import type { Entry, Range, ScanOptions } from "@sampan/kv/txn";
import { keyAfter } from "./keys.ts";
import type { Read } from "./snapshot.ts";

export interface PageOptions extends ScanOptions {
  /** Once it is aborted, the scan ends before the next page. It does not throw. */
  readonly signal?: AbortSignal;
}

/**
 * Yields the entries of the range in pages of up to `limit`. No page is empty.
 *
 * `read` is the snapshot policy. With `oneSnapshot`, all pages show the same moment. With
 * `snapshotPerRead`, no snapshot is open while the caller works on a page, so the scan may take any
 * time, but it may miss a key that is written meanwhile.
 */
export async function* scanPages(
  read: Read,
  range: Range,
  { signal, ...options }: PageOptions,
): AsyncGenerator<Entry[]> {
  for (let rest = range; !signal?.aborted;) {
    const page = await read((reader) => reader.scan(rest, options));
    const last = page[options.limit - 1];
    if (page.length > 0) yield page;
    if (last === undefined) return;
    rest = options.reverse ? { ...range, end: last.key } : { ...range, start: keyAfter(last.key) };
  }
}
