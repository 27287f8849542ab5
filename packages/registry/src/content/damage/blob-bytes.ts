// Sums the sizes of all distinct blobs. It takes time proportional to their number.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { snapshotPerRead } from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";

/** Each page has its own snapshot, so that a long sum does not hold back the store's GC. */
export async function sumBlobBytes(env: Env, store: Store, signal?: AbortSignal): Promise<number> {
  const read = snapshotPerRead(store);
  let total = 0;
  for await (const page of blobRecords.readable.pages(read, blobRecords.range(), {
    limit: 1_000,
  })) {
    for (const { value } of page) total += value.bytes;
    // Yield to requests between two pages.
    await env.clock.sleep(0, signal);
  }
  return total;
}
