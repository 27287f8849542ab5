// Makes the large caches on the heap follow the memory that the process may use. Like the heap's own limit,
// the factor belongs to the process. Only a server sets it, so simulations do not depend on the host.

let factor = 1;

/** Call it before `createRegistry`. */
export function scaleCaches(by: number): void {
  factor = by;
}

/** `usual` is the cache's limit in a process without a memory limit. */
export function cacheLimit(usual: number): number {
  return Math.ceil(usual * factor);
}
