// Lists the clocks of the stores, which a registry compares with its own.

import type { ReferenceClock } from "@sampan/registry";
import type { BlobStoreState } from "./blob-store.ts";
import type { Records } from "./records.ts";

export function listReferenceClocks(
  { database }: Records,
  { name, readClock, isInCloud = false }: BlobStoreState,
): ReferenceClock[] {
  return [
    ...(database ? [{ name: database.address, isSeparate: false, read: database.readClock }] : []),
    ...(readClock ? [{ name, isSeparate: isInCloud, read: async () => readClock() }] : []),
  ];
}
