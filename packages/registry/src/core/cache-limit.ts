// The limit of a cache that counts its entries.

/**
 * Returns options for an LRUCache of at most `entries` entries. The library's own `max` option
 * allocates every slot in advance: 200 KB for 10,000 entries, even if the cache is never used.
 */
export function atMost(entries: number): { maxSize: number; sizeCalculation: () => number } {
  return { maxSize: entries, sizeCalculation: () => 1 };
}
