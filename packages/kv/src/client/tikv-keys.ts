// Finds out which kinds of keys a TiKV holds, by reading some. TiKV keeps no record of that. With API V1
// it also serves both kinds of request, so a request that succeeds proves nothing.

import { formOfRow, type KeyMode } from "../core/index.ts";
import type { KvPair } from "../proto/kvrpcpb.ts";
import { keyAfter } from "./keys.ts";
import type { CallerOptions, RawRequests } from "./raw/raw-requests.ts";
import { scanRawRegion } from "./raw/raw-scan.ts";

export interface FoundKinds {
  /** Empty if there are no keys, or only rows that either kind could have left. */
  readonly modes: readonly KeyMode[];
  /** False if the search ended at its limit, so that it may have missed keys of another kind. */
  readonly isComplete: boolean;
}

export interface SearchOptions extends CallerOptions {
  /** Searches without a limit. */
  readonly isThorough?: boolean;
}

/**
 * The limit of a search that is not thorough. A step takes up to three requests, and covers one region or
 * one page of the keys in `default`.
 */
const stepsMax = 256;
const pageKeys = 1_024;
const dataPrefix = Buffer.from("z");

/** Searches a cluster with API V1 and no TTL, where raw scans also list the rows of transactions. */
export async function searchStoredRows(
  raw: RawRequests,
  { isThorough = false, ...options }: SearchOptions = {},
): Promise<FoundKinds> {
  const modes = new Set<KeyMode>();
  let steps = 0;
  let isComplete = true;
  await raw.walk({ range: raw.scope.space.all }, options, async (slice, backoffer) => {
    isComplete = isThorough || steps < stepsMax;
    if (!isComplete || modes.size === 2) return "stop";
    let next: Uint8Array | null = null;
    for (const cf of ["write", "lock", "default"] as const) {
      // A long value of a transaction is in `default`, and only its key has a known form. A raw key
      // can be anywhere among those, so all of them are read.
      const keyOnly = cf === "default";
      if (modes.has(keyOnly ? "raw" : "transactional")) continue;
      const wanted = keyOnly ? pageKeys : 1;
      const found = await scanRawRegion(raw.scope, { slice, wanted, keyOnly, cf }, backoffer);
      if (found === null) return "again";
      for (const pair of found.pairs) {
        const form = formOf(cf, pair);
        if (form !== "either") modes.add(form);
      }
      const last = found.pairs.at(-1);
      if (keyOnly && !modes.has("raw") && !found.isComplete && last) next = keyAfter(last.key);
    }
    steps += 1;
    return next ?? "next-region";
  });
  return { modes: [...modes].sort(), isComplete };
}

/** Judges a pair of a raw scan. The value of a row in `default` proves nothing. */
export function formOf(
  family: string,
  { key, value }: Pick<KvPair, "key" | "value">,
): KeyMode | "either" {
  const record = family === "default" ? null : Buffer.from(value);
  return formOfRow(family, Buffer.concat([dataPrefix, key]), record);
}
