// Health, system information, statistics, search and the job queues.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { sumBlobBytes } from "../../content/index.ts";
import { createStorageTotal } from "../storage/storage-total.api.ts";
import { jobServiceRoutes } from "./job-service.api.ts";
import { overviewRoutes } from "./overview.api.ts";
import { type SystemDeps, systemRoutes } from "./system.api.ts";

export function createSystemFeature(
  env: Env,
  { store, blobs, rootCertificate }: SystemDeps & { readonly store: Store },
): Feature {
  const storageTotal = createStorageTotal(env, () => sumBlobBytes(env, store));
  return {
    routes: [
      ...withDeps({ blobs, rootCertificate }, systemRoutes),
      ...withDeps({ storageTotal }, overviewRoutes),
      ...jobServiceRoutes,
    ],
  };
}
