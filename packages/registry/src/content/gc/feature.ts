// Garbage collection: a loop that frees unreferenced content, and Harbor's GC job and schedule.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import type { BlobStore } from "../../base/index.ts";
import { type CollectorOptions, createCollector } from "./collect.job.ts";
import { createGarbageCollection } from "./garbage-collection.job.ts";
import { gcRoutes } from "./gc.api.ts";
import { gcChecks } from "./gc.health.ts";

export function createGcFeature(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
  options: CollectorOptions,
): Feature {
  const collector = createCollector(env, deps, options);
  return {
    routes: gcRoutes,
    jobKinds: [createGarbageCollection({ store: deps.store, collector }, options)],
    loops: [collector.loop],
    healthChecks: bindChecks({ store: deps.store, graceMs: options.graceMs }, gcChecks),
  };
}
