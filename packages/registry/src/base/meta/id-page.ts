// Finds one page of a table's rows, without reading the others.

import type { Range, Snapshot } from "@sampan/kv/txn";

export interface PageWindow {
  readonly skip: number;
  readonly limit: number;
  /** Counts from the end of the range, and returns the IDs in descending order. */
  readonly reverse?: boolean;
}

/** Returns the IDs of the page, and the number of rows in the range, including damaged ones. */
export async function idPage<Id>(
  snapshot: Snapshot,
  { idOf }: { idOf(key: Uint8Array): Id },
  range: Range,
  { skip, limit, reverse = false }: PageWindow,
): Promise<{ ids: Id[]; total: number }> {
  if (!reverse) {
    const { total, keys } = await snapshot.count(range, { skip, limit });
    return { ids: keys.map(idOf), total };
  }
  const { total } = await snapshot.count(range, { skip: 0, limit: 0 });
  const end = total - skip;
  if (end <= 0) return { ids: [], total };
  const start = Math.max(0, end - limit);
  const { keys } = await snapshot.count(range, { skip: start, limit: end - start });
  return { ids: keys.map(idOf).reverse(), total };
}
