// Finds the sealed secrets that a rotation would miss, and so make unreadable.

import type { Store } from "@sampan/kv/txn";
import { under } from "../../../base/meta/keys.ts";
import { decodeVersionedJson, readable } from "../../../base/meta/record-bytes.ts";
import { scanPages } from "../../../base/meta/scan-pages.ts";
import { snapshotPerRead } from "../../../base/meta/snapshot.ts";
import {
  hasSealedSecret,
  mapSecrets,
  searchedPrefixes,
} from "../../../operation/keys/resealing.ts";

/** Returns the keys of their records. */
export async function findMisplacedSecrets(store: Store): Promise<string[]> {
  const misplaced: string[] = [];
  for await (const page of scanPages(snapshotPerRead(store), under("S"), { limit: 5_000 })) {
    for (const { key, value } of page.filter((entry) => hasSealedSecret(entry.value))) {
      const name = Buffer.from(key).toString("latin1");
      const isSearched = searchedPrefixes.some((prefix) => name.startsWith(prefix));
      if (isSearched && isDamagedJson(value)) continue;
      if (!isSearched || hasSealedSecret(mapSecrets(value, () => ""))) misplaced.push(name);
    }
  }
  return misplaced;
}

function isDamagedJson(value: Uint8Array): boolean {
  const record = readable(value, (each) => decodeVersionedJson(each, Number.MAX_SAFE_INTEGER));
  return record === null && Buffer.from(value).includes('":');
}
