// The metrics of the blob cache.

import type { Counter, Gauge, Metrics } from "@sampan/env";

export interface CacheMetrics {
  readonly reads: Counter;
  readonly evictions: Counter;
  readonly errors: Counter;
  readonly usedBytes: Gauge;
  readonly limitBytes: Gauge;
}

export function createCacheMetrics(metrics: Metrics): CacheMetrics {
  return {
    reads: metrics.counter("sampan_registry_blob_cache_reads_total", {
      help: "Reads of blobs in S3: a hit, a miss, shared with another miss, or a bypass of the cache.",
      labels: ["result"],
    }),
    evictions: metrics.counter("sampan_registry_blob_cache_evictions_total", {
      help: "Blobs that were removed from the cache to make room, in memory or on disk.",
      labels: ["tier"],
    }),
    errors: metrics.counter("sampan_registry_blob_cache_errors_total", {
      help: "Failures of the cache's disk (full, slow, damaged, io), and objects with a wrong digest.",
      labels: ["cause"],
    }),
    usedBytes: metrics.gauge("sampan_registry_blob_cache_bytes", {
      help: "Size of the cached blobs, in memory or on disk.",
      labels: ["tier"],
    }),
    limitBytes: metrics.gauge("sampan_registry_blob_cache_limit_bytes", {
      help: "Largest size of the blob cache, in memory or on disk.",
      labels: ["tier"],
    }),
  };
}
