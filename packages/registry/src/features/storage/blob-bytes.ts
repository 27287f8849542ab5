// Sums the sizes of all distinct blobs. It takes time proportional to their number.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { oneSnapshot, withSnapshot } from "../../meta/snapshot.ts";

export async function sumBlobBytes(env: Env, store: Store, signal?: AbortSignal): Promise<number> {
  return withSnapshot(store, async (snapshot) => {
    let total = 0;
    for await (const page of blobRecords.readable.pages(
      oneSnapshot(snapshot),
      blobRecords.range(),
      { limit: 1_000 },
    )) {
      for (const { value } of page) total += value.bytes;
      // Yield to requests between two pages.
      await env.clock.sleep(0, signal);
    }
    return total;
  });
}
